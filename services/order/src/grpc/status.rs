//! App error → status with `google.rpc` details. The text of internal errors is logged, not returned.

use std::time::Duration;

use tercet_contracts::ERRORS;
use tercet_grpc_status::{Code, FieldViolations, Problem, Reason};
use tercet_order_model::archive::Tombstone;
use tercet_saga_postgres::protocol::admin::{self, Why};
use tercet_service_kit::server::{OVERLOADED, PERMISSION_DENIED, internal, unavailable};
use tonic::Status;

use crate::{
    app::App,
    domain::{OrderId, Refusal, TotalMismatch, Violation},
    error::{BulkJobError, DeadLetterError, Error, SagaError},
};

const INVALID_REQUEST: Reason = Reason::new("INVALID_REQUEST");
const ORDER_NOT_FOUND: Reason = Reason::new("ORDER_NOT_FOUND");
const DEAD_LETTER_NOT_FOUND: Reason = Reason::new("DEAD_LETTER_NOT_FOUND");
const DEAD_LETTER_TOO_OLD: Reason = Reason::new("DEAD_LETTER_TOO_OLD");
const DEAD_LETTER_STILL_POISON: Reason = Reason::new("DEAD_LETTER_STILL_POISON");
const BULK_JOB_NOT_FOUND: Reason = Reason::new("BULK_JOB_NOT_FOUND");
const BULK_JOB_ID_REUSED: Reason = Reason::new("BULK_JOB_ID_REUSED");
const BULK_JOB_NOT_STARTABLE: Reason = Reason::new("BULK_JOB_NOT_STARTABLE");
const IDEMPOTENCY_KEY_REUSED: Reason = Reason::new("IDEMPOTENCY_KEY_REUSED");
const IDEMPOTENCY_KEY_IN_FLIGHT: Reason = Reason::new("IDEMPOTENCY_KEY_IN_FLIGHT");
const ORDER_CONFIRMING: Reason = Reason::new("ORDER_CONFIRMING");
const TOO_MANY_WATCHERS: Reason = Reason::new("TOO_MANY_WATCHERS");
const WATCH_INTERRUPTED: Reason = Reason::new("WATCH_INTERRUPTED");
const TOTAL_MISMATCH: Reason = Reason::new("TOTAL_MISMATCH");
const NO_CHALLENGE: Reason = Reason::new("NO_CHALLENGE");
const ORDER_NOT_CONFIRMED: Reason = Reason::new("ORDER_NOT_CONFIRMED");
const ORDER_CLAIMED: Reason = Reason::new("ORDER_CLAIMED");
const CANCEL_TOO_LATE: Reason = Reason::new("CANCEL_TOO_LATE");
const RETURN_IN_PROGRESS: Reason = Reason::new("RETURN_IN_PROGRESS");
const NOT_ENOUGH_LEFT: Reason = Reason::new("NOT_ENOUGH_LEFT");
const TRACKING_NUMBER_REUSED: Reason = Reason::new("TRACKING_NUMBER_REUSED");
const ORDER_REPLACED: Reason = Reason::new("ORDER_REPLACED");
const PAYMENT_WITHDRAWN: Reason = Reason::new("PAYMENT_WITHDRAWN");
const SAGA_STATE: Reason = Reason::new("SAGA_STATE");
const RECOVERY_PENDING: Reason = Reason::new("RECOVERY_PENDING");

/// The reasons whose HTTP status is not that of their code.
pub(crate) const HTTP_STATUSES: &[(Reason, u16)] = &[(IDEMPOTENCY_KEY_REUSED, 422)];

/// Committing stock is one short transaction.
const RETRY_CONFIRMING: Duration = Duration::from_millis(500);
const RETRY_KEY_IN_FLIGHT: Duration = Duration::from_secs(1);
const RETRY_TOO_MANY_WATCHERS: Duration = Duration::from_secs(5);
const RETRY_WATCH: Duration = Duration::from_millis(500);
const RETRY_RETURNING: Duration = Duration::from_millis(500);
const RETRY_RESTORED: Duration = Duration::from_secs(5);

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        let problem = match error {
            Error::Invalid(violations) => return invalid(violations),
            Error::OrderNotFound(id) => order_not_found(id, "does not exist"),
            Error::TotalMismatch(mismatch) => total_mismatch(&mismatch),
            Error::NoChallenge(id) => no_challenge(id),
            Error::AfterSale(refusal) => after_sale(&refusal),
            Error::Saga(error) => saga_problem(error),
            Error::DeadLetter(error) => dead_letter_problem(&error),
            Error::BulkJob(error) => bulk_job_problem(error),
            Error::KeyReused => problem(
                Code::InvalidArgument,
                IDEMPOTENCY_KEY_REUSED,
                "the idempotency-key was used for another request",
            )
            .bad_field("idempotency-key", "was used for another request"),
            Error::KeyInFlight => problem(
                Code::Aborted,
                IDEMPOTENCY_KEY_IN_FLIGHT,
                "another call with this idempotency-key is in progress; retry",
            )
            .retry_after(RETRY_KEY_IN_FLIGHT),
            Error::Confirming(id) => problem(
                Code::Aborted,
                ORDER_CONFIRMING,
                format!("order {id} is being confirmed and cannot be cancelled now; retry"),
            )
            .with("order_id", id.to_string())
            .retry_after(RETRY_CONFIRMING),
            Error::TooManyWatchers => problem(
                Code::ResourceExhausted,
                TOO_MANY_WATCHERS,
                "too many open WatchOrder streams; retry, or call GetOrder",
            )
            .retry_after(RETRY_TOO_MANY_WATCHERS),
            Error::WatchInterrupted => problem(
                Code::Unavailable,
                WATCH_INTERRUPTED,
                "the stream was closed before the order was finished; open another one",
            )
            .retry_after(RETRY_WATCH),
            Error::Overloaded(overloaded) => problem(
                Code::ResourceExhausted,
                OVERLOADED,
                "too many orders are unfinished; retry later with the same idempotency-key",
            )
            .retry_after(overloaded.retry_after()),
            Error::Unavailable(source) => unavailable(ERRORS, &*source),
            Error::Internal(source) => internal(ERRORS, &*source),
            error @ (Error::Corrupt { .. } | Error::WrongState { .. }) => internal(ERRORS, &error),
        };
        problem.into_status()
    }
}

/// Reports an archived order as archived. Check the caller's ownership first: a tombstone has no customer, so
/// customers must not learn of it.
pub(crate) async fn or_archived<T>(app: &App, result: Result<T, Error>) -> Result<T, Status> {
    if let Err(Error::OrderNotFound(id)) = result
        && let Some(Tombstone { state, .. }) = app.find_archived(id).await?
    {
        let problem = order_not_found(id, &format!("was {state} and is archived"));
        return Err(problem.with("archived_state", state).into_status());
    }
    Ok(result?)
}

/// With the current prices, so that a shop can show them.
fn total_mismatch(mismatch: &TotalMismatch) -> Problem {
    let prices: Vec<_> = mismatch
        .lines
        .iter()
        .map(|line| format!("{}={}", line.sku, line.unit_price_minor))
        .collect();
    problem(
        Code::FailedPrecondition,
        TOTAL_MISMATCH,
        mismatch.to_string(),
    )
    .with("total_minor", mismatch.total.minor.to_string())
    .with("expected_total_minor", mismatch.expected.minor.to_string())
    .with("unit_prices_minor", prices.join(","))
    .precondition("AMOUNT", "order", "the total must be the expected one")
}

fn after_sale(refusal: &Refusal) -> Problem {
    let of = |code, reason| problem(code, reason, refusal.to_string());
    let refused = |reason| {
        of(Code::FailedPrecondition, reason).precondition(
            "STATE",
            "order",
            "its claim, parcels and returns must allow this",
        )
    };
    match refusal {
        Refusal::NotConfirmed(state) => refused(ORDER_NOT_CONFIRMED).with("state", state.as_str()),
        Refusal::Claimed => refused(ORDER_CLAIMED),
        Refusal::OtherPacker(packer) => refused(ORDER_CLAIMED).with("packer", packer),
        Refusal::ClosedReturn => refused(SAGA_STATE),
        Refusal::Replaced => refused(ORDER_REPLACED),
        Refusal::Discounted | Refusal::IsReplacement => {
            of(Code::PermissionDenied, PERMISSION_DENIED)
        }
        Refusal::TooLate(hours) => refused(CANCEL_TOO_LATE).with("hours", hours.to_string()),
        Refusal::TooMany { sku, left, .. } => refused(NOT_ENOUGH_LEFT)
            .with("sku", sku)
            .with("left", left.to_string()),
        Refusal::OtherCase { sku, .. } => {
            refused(NOT_ENOUGH_LEFT).with("sku", sku).with("left", "0")
        }
        Refusal::NothingOpen
        | Refusal::UnknownParcel
        | Refusal::NoShippingCosts
        | Refusal::Limit(_) => refused(NOT_ENOUGH_LEFT),
        Refusal::OtherLines => refused(TRACKING_NUMBER_REUSED),
        Refusal::Amount { share, .. } => of(Code::InvalidArgument, INVALID_REQUEST)
            .with("share_minor", share.minor.to_string())
            .bad_field("amount_minor", refusal.to_string()),
        Refusal::Link { field, rule } => {
            of(Code::InvalidArgument, INVALID_REQUEST).bad_field(*field, format!("must {rule}"))
        }
        Refusal::Withdrawn(minor) => {
            refused(PAYMENT_WITHDRAWN).with("withdrawn_minor", minor.to_string())
        }
        Refusal::Returning => of(Code::Aborted, RETURN_IN_PROGRESS).retry_after(RETRY_RETURNING),
        Refusal::Restored { can_override } => of(Code::Unavailable, RECOVERY_PENDING)
            .with("can_override", can_override.to_string())
            .retry_after(RETRY_RESTORED),
    }
}

fn no_challenge(id: OrderId) -> Problem {
    let message = format!("order {id} has no open challenge");
    problem(Code::FailedPrecondition, NO_CHALLENGE, message)
        .with("order_id", id.to_string())
        .precondition("STATE", format!("orders/{id}"), "must wait for a challenge")
}

fn order_not_found(id: OrderId, why: &str) -> Problem {
    problem(Code::NotFound, ORDER_NOT_FOUND, format!("order {id} {why}"))
        .with("order_id", id.to_string())
        .resource("Order", id.to_string())
}

fn saga_problem(error: SagaError) -> Problem {
    let (id, why) = match error {
        SagaError::NotFound(id) => (id, Why::NotFound),
        SagaError::OnlyCancelled(id) | SagaError::OnlyDone(id) | SagaError::AwaitsAnswer(id) => {
            (id, Why::State)
        }
        SagaError::Unrunnable(id) => (id, Why::Unrunnable),
        SagaError::Refused { saga_id, refusal } => (saga_id, Why::Refused(refusal)),
    };
    admin::problem(id, why, &error.to_string())
}

/// `InvalidArgument` with all field violations.
pub(crate) fn invalid(violations: Vec<Violation>) -> Status {
    let mut fields = FieldViolations::default();
    for violation in violations {
        fields.add(violation.field, violation.description);
    }
    fields.into_problem(ERRORS, INVALID_REQUEST).into_status()
}

/// The parsed request, or `InvalidArgument` with all field violations.
pub(crate) fn complete<T>(parsed: Option<T>, violations: FieldViolations) -> Result<T, Status> {
    let parsed = parsed.filter(|_| violations.is_empty());
    parsed.ok_or_else(|| {
        violations
            .into_problem(ERRORS, INVALID_REQUEST)
            .into_status()
    })
}

fn bulk_job_problem(error: BulkJobError) -> Problem {
    let of = |code, reason, id: String| problem(code, reason, error.to_string()).with("job_id", id);
    match error {
        BulkJobError::NotFound(id) => {
            of(Code::NotFound, BULK_JOB_NOT_FOUND, id.into()).resource("BulkJob", id)
        }
        BulkJobError::IdReused(id) => of(Code::InvalidArgument, BULK_JOB_ID_REUSED, id.into())
            .bad_field("job_id", "was used for a different bulk job"),
        BulkJobError::NotStartable(id) => of(
            Code::FailedPrecondition,
            BULK_JOB_NOT_STARTABLE,
            id.into(),
        )
        .precondition("STATE", format!("bulk_jobs/{id}"), "must be PREPARED"),
    }
}

fn dead_letter_problem(error: &DeadLetterError) -> Problem {
    let of = |code, reason, id: &i64| {
        problem(code, reason, error.to_string()).with("dead_letter_id", id.to_string())
    };
    let refused = |reason, id: &i64| {
        of(Code::FailedPrecondition, reason, id).precondition(
            reason.as_str(),
            format!("dead_letters/{id}"),
            error.to_string(),
        )
    };
    match error {
        DeadLetterError::NotFound(id) => {
            of(Code::NotFound, DEAD_LETTER_NOT_FOUND, id).resource("DeadLetter", id.to_string())
        }
        DeadLetterError::TooOld(id) => refused(DEAD_LETTER_TOO_OLD, id),
        DeadLetterError::StillPoison { id, .. } => refused(DEAD_LETTER_STILL_POISON, id),
    }
}

pub(crate) fn problem(code: Code, reason: Reason, message: impl Into<String>) -> Problem {
    Problem::new(ERRORS, code, reason, message)
}
