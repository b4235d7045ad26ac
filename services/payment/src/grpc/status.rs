//! Converts an error of a use case to a status with `google.rpc` details, without internal information.

use std::time::Duration;

use tercet_contracts::{
    ERRORS,
    command::{stale_epoch, step_already_undone},
};
use tercet_grpc_status::{Code, Problem, Reason};
use tercet_service_kit::server::{internal, unavailable};
use tonic::Status;

use crate::{
    app::Error,
    domain::{InvalidTransition, RefundRejected, RepaymentRejected},
    store::StoreError,
};

const PAYMENT_NOT_FOUND: Reason = Reason::new("PAYMENT_NOT_FOUND");
const PAYMENT_ID_REUSED: Reason = Reason::new("PAYMENT_ID_REUSED");
const PAYMENT_STATE: Reason = Reason::new("PAYMENT_STATE");
const RECOVERY_PENDING: Reason = Reason::new("RECOVERY_PENDING");
const REFUND_BEYOND_DEBT: Reason = Reason::new("REFUND_BEYOND_DEBT");
const REFUND_IN_PROGRESS: Reason = Reason::new("REFUND_IN_PROGRESS");
const REFUND_ID_REUSED: Reason = Reason::new("REFUND_ID_REUSED");
const REFUND_TOO_LARGE: Reason = Reason::new("REFUND_TOO_LARGE");
const REPAYMENT_NOT_OWED: Reason = Reason::new("REPAYMENT_NOT_OWED");

const RETRY_AFTER: Duration = Duration::from_secs(1);

pub(super) fn recovery_pending() -> Status {
    let message = "the payment database was restored, and the payment may lack refunds until tercet recover has ended";
    Problem::new(ERRORS, Code::FailedPrecondition, RECOVERY_PENDING, message).into_status()
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        problem(&error).into_status()
    }
}

fn problem(error: &Error) -> Problem {
    match error {
        Error::Store(StoreError::PaymentExists(id)) => Problem::new(
            ERRORS,
            Code::AlreadyExists,
            PAYMENT_ID_REUSED,
            "the payment_id was used by another saga",
        )
        .resource("Payment", id.to_string())
        .with("payment_id", id.to_string()),
        Error::Store(StoreError::RefundExists(_)) => Problem::new(
            ERRORS,
            Code::InvalidArgument,
            REFUND_ID_REUSED,
            "the refund_id was used for another refund",
        )
        .bad_field("refund_id", "was used for another refund"),
        Error::Store(_) | Error::Aborted(_) | Error::BatchAborted if error.is_transient() => {
            unavailable(ERRORS, error)
        }
        Error::Store(_) | Error::Aborted(_) | Error::BatchAborted => internal(ERRORS, error),
        Error::AlreadyUndone => step_already_undone(),
        Error::StaleEpoch { highest } => stale_epoch(*highest),
        Error::PaymentNotFound(id) => {
            Problem::new(ERRORS, Code::NotFound, PAYMENT_NOT_FOUND, error.to_string())
                .resource("Payment", id.to_string())
                .with("payment_id", id.to_string())
        }
        Error::RefundInProgress(_)
        | Error::RefundRejected(RefundRejected::InProgress)
        | Error::RepaymentRejected(RepaymentRejected::RefundInProgress) => {
            Problem::new(ERRORS, Code::Aborted, REFUND_IN_PROGRESS, error.to_string())
                .retry_after(RETRY_AFTER)
        }
        Error::RefundRejected(RefundRejected::NotCharged(state))
        | Error::InvalidTransition(InvalidTransition { from: state, .. }) => {
            refused(PAYMENT_STATE, error)
                .with("state", state.as_str())
                .precondition("STATE", "payment", "its state does not allow this")
        }
        Error::RepaymentRejected(_) => refused(REPAYMENT_NOT_OWED, error).precondition(
            "AMOUNT",
            "payment",
            "the customer is not owed this amount",
        ),
        Error::RefundRejected(RefundRejected::BeyondDebt { owed }) => {
            refused(REFUND_BEYOND_DEBT, error)
                .with("owed_minor", owed.minor.to_string())
                .precondition("AMOUNT", "payment", "the amount is larger than the debt")
        }
        Error::RefundRejected(RefundRejected::TooLarge { remaining }) => {
            refused(REFUND_TOO_LARGE, error)
                .with("left_minor", remaining.minor.to_string())
                .precondition(
                    "AMOUNT",
                    "payment",
                    "the amount is larger than the remainder",
                )
        }
    }
}

fn refused(reason: Reason, error: &Error) -> Problem {
    Problem::new(ERRORS, Code::FailedPrecondition, reason, error.to_string())
}
