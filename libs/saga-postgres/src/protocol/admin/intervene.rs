//! An operator's wish to change a saga, who fulfils it, and why it may be refused.

use tercet_grpc_status::{Code, FieldViolations, Problem, Reason};
use tercet_protocol::{ACCEPT_RESTORED, ERRORS, request::complete, v1 as pb};
use tercet_saga::{EndState, Failure};
use tercet_service_kit::{
    access,
    server::{internal, unavailable},
};
use tonic::{Status, metadata::MetadataMap};
use uuid::Uuid;

use super::filter::remark;
use crate::{Action, Engine, Error, Intervention, Outline, Refusal};

const SAGA_NOT_FOUND: Reason = Reason::new("SAGA_NOT_FOUND");
const SAGA_CHANGED: Reason = Reason::new("SAGA_CHANGED");
const SAGA_PAST_PIVOT: Reason = Reason::new("SAGA_PAST_PIVOT");
const SAGA_STATE: Reason = Reason::new("SAGA_STATE");
const SAGA_UNRUNNABLE: Reason = Reason::new("SAGA_UNRUNNABLE");

/// A valid request to change a saga.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Wish {
    /// The id of the saga to change.
    pub saga_id: Uuid,
    /// The change that the operator requests.
    pub operation: Operation,
    /// The operator who requests the change.
    pub actor: String,
    /// The reason that the operator gave.
    pub reason: String,
    /// The version that the operator saw. If the saga has changed since, nothing is done.
    pub expected_version: i64,
    /// Whether the operator wants the change even if a restore has paused the saga. An [`Engine`] does not demand that.
    pub accepts_restored: bool,
}

/// A change that an operator can request for a saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    /// Send the outstanding command now.
    Retry,
    /// Undo the steps.
    Compensate,
    /// End a stuck saga as done or as undone.
    Close(EndState),
    /// Leave out the stuck undo, or the stuck step after the pivot.
    Skip,
}

/// Carries out operators' requests to change sagas. An [`Engine`] does so without rules of its own.
pub trait Intervene: Send + Sync + 'static {
    /// Changes the saga, or says with a [`problem`] why not.
    fn fulfil(&self, wish: Wish) -> impl Future<Output = Result<(), Status>> + Send;

    /// Returns the saga's steps and what an operator can do now, or `None` if this program cannot say.
    fn outline(
        &self,
        _saga_id: Uuid,
    ) -> impl Future<Output = Result<Option<Outline>, Status>> + Send {
        async { Ok(None) }
    }

    /// Returns whether operators see the sagas' data and results.
    fn shows_data(&self) -> bool {
        false
    }
}

impl Intervene for Engine {
    async fn fulfil(&self, wish: Wish) -> Result<(), Status> {
        let failure = Failure::new("CANCELLED_BY_OPERATOR", "an operator has ended the saga");
        let Wish {
            saga_id,
            operation,
            actor,
            reason,
            expected_version,
            ..
        } = wish;
        let action = match operation {
            Operation::Retry => Action::Retry,
            Operation::Compensate => Action::TurnBack(failure),
            Operation::Close(end) => Action::Close { end, failure },
            Operation::Skip => {
                let skipped = self.skip(saga_id, expected_version, &actor, &reason).await;
                return skipped.map_err(|error| status(saga_id, &error));
            }
        };
        let intervention = Intervention {
            saga_id,
            expected_version,
            actor,
            reason,
            action,
        };
        (self.intervene(intervention).await).map_err(|error| status(saga_id, &error))
    }

    async fn outline(&self, saga_id: Uuid) -> Result<Option<Outline>, Status> {
        match Engine::outline(self, saga_id).await {
            Ok(outline) => Ok(Some(outline)),
            Err(error) if error.is_about_the_row() => Ok(None),
            Err(error) => Err(status(saga_id, &error)),
        }
    }

    fn shows_data(&self) -> bool {
        true
    }
}

fn status(saga_id: Uuid, error: &Error) -> Status {
    let why = match error {
        Error::Unknown { .. } => Why::NotFound,
        Error::Refused { refusal, .. } => Why::Refused(*refusal),
        _ if error.is_about_the_row() => Why::Unrunnable,
        _ if error.is_transient() => return unavailable(ERRORS, error).into(),
        _ => return internal(ERRORS, error).into(),
    };
    problem(saga_id, why, &error.to_string()).into()
}

/// Why a saga is not shown or changed. Retrying the same call helps with none of these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Why {
    /// There is no such saga.
    NotFound,
    /// The saga's row is corrupt, or has steps that this program lacks.
    Unrunnable,
    /// The engine refuses the change, for this reason.
    Refused(Refusal),
    /// A rule of the orchestrator forbids the change in the saga's current state.
    State,
}

/// Returns the gRPC error for a saga that is not shown or changed, with its reason and details.
pub fn problem(saga_id: Uuid, why: Why, message: &str) -> Problem {
    let (code, reason) = match why {
        Why::NotFound => (Code::NotFound, SAGA_NOT_FOUND),
        Why::Unrunnable => (Code::FailedPrecondition, SAGA_UNRUNNABLE),
        Why::Refused(Refusal::Changed { .. }) => (Code::Aborted, SAGA_CHANGED),
        Why::Refused(Refusal::PastPivot) => (Code::FailedPrecondition, SAGA_PAST_PIVOT),
        Why::Refused(_) | Why::State => (Code::FailedPrecondition, SAGA_STATE),
    };
    let problem = Problem::new(ERRORS, code, reason, message).with("saga_id", saga_id.to_string());
    match why {
        Why::NotFound => problem.resource("Saga", saga_id.to_string()),
        Why::Refused(Refusal::Changed { version }) => problem.with("version", version.to_string()),
        _ => problem.precondition("STATE", format!("sagas/{saga_id}"), message),
    }
}

/// A field of a request, and the rule that it breaks.
pub(super) type Violation = (&'static str, &'static str);

/// The id of a saga or of its subject.
pub(super) fn parse_id(text: &str) -> Result<Uuid, &'static str> {
    Uuid::try_parse(text).map_err(|_| "must be the UUID of a saga or of its subject")
}

/// The end of a close, from either of its two fields.
pub(super) fn parse_end(request: &pb::CloseSagaRequest) -> Result<EndState, Violation> {
    use pb::close_saga_request::{End, OrderEnd};
    let end = match End::try_from(request.end) {
        Ok(End::Unspecified) => None,
        Ok(End::Done) => Some(EndState::Done),
        Ok(End::Undone) => Some(EndState::Undone),
        _ => return Err(("end", "must be DONE or UNDONE")),
    };
    match (end, OrderEnd::try_from(request.order_end)) {
        (Some(end), Ok(OrderEnd::Unspecified)) => Ok(end),
        (None | Some(EndState::Done), Ok(OrderEnd::Confirmed)) => Ok(EndState::Done),
        (None | Some(EndState::Undone), Ok(OrderEnd::Cancelled)) => Ok(EndState::Undone),
        (Some(_), _) => Err(("order_end", "must agree with end, or not be set")),
        (None, _) => Err((
            "order_end",
            "must be CONFIRMED or CANCELLED, unless end is DONE or UNDONE",
        )),
    }
}

impl Wish {
    /// The wish, or all its invalid fields. Its `saga_id` may still be a subject's.
    pub(super) fn parse(
        metadata: &MetadataMap,
        saga_id: &str,
        wish: Option<pb::Wish>,
        operation: Result<Operation, Violation>,
    ) -> Result<Self, Status> {
        let (wish, mut violations) = (wish.unwrap_or_default(), FieldViolations::default());
        let saga_id = violations.take("saga_id", parse_id(saga_id));
        let actor = violations.take("wish.actor", remark(&access::actor(&wish.actor)));
        let reason = violations.take("wish.reason", remark(&wish.reason));
        let description = "must be the current version of the saga, 1 or more";
        violations.check(
            wish.expected_version >= 1,
            "wish.expected_version",
            description,
        );
        let operation = operation.map_err(|(field, rule)| violations.add(field, rule));
        let parsed = || {
            Some(Self {
                saga_id: saga_id?,
                operation: operation.ok()?,
                actor: actor?,
                reason: reason?,
                expected_version: wish.expected_version,
                accepts_restored: metadata.get(ACCEPT_RESTORED).is_some_and(|it| it == "true"),
            })
        };
        complete(parsed(), violations)
    }
}
