//! The parts that all commands of sagas share: the context, the ack, and the error reasons.

use std::collections::BTreeMap;

use tercet_grpc_status::{Code, FieldViolations, Problem, Reason};
use uuid::Uuid;

use crate::{
    ERRORS,
    v1::{CommandAck, CommandContext, DecidedOutcome, Direction, command_ack::State},
};

/// `ErrorInfo.reason`: another orchestrator has resumed the saga under a higher epoch.
pub const STALE_EPOCH: &str = "STALE_EPOCH";
/// `ErrorInfo.reason`: the undo of this step arrived before the command.
pub const STEP_ALREADY_UNDONE: &str = "STEP_ALREADY_UNDONE";
/// `ErrorInfo.metadata` of [`STALE_EPOCH`]: the highest epoch that the participant has seen.
pub const HIGHEST_EPOCH: &str = "highest_epoch";

/// `ce_sagaid` of an outcome.
pub const SAGA_ID_HEADER: &str = "ce_sagaid";
/// `ce_commandid` of an outcome. An event without it is not an outcome.
pub const COMMAND_ID_HEADER: &str = "ce_commandid";
/// `ce_outcome`: [`FINAL`] or [`INFO`].
pub const OUTCOME_HEADER: &str = "ce_outcome";
/// `ce_correlationid`: the saga's id, under the name that CloudEvents defines.
pub const CORRELATION_ID_HEADER: &str = "ce_correlationid";
/// The final outcome of its command.
pub const FINAL: &str = "final";
/// Information about a command that is still open.
pub const INFO: &str = "info";

const STEP_LEN_MAX: usize = 63;

/// A valid context.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Context {
    pub saga_id: Uuid,
    pub step: String,
    pub command_id: String,
    pub epoch: i64,
}

/// Whether a step can have this name.
pub fn is_step(name: &str) -> bool {
    let is_kebab_case =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=STEP_LEN_MAX).contains(&name.len()) && name.bytes().all(is_kebab_case)
}

/// `{saga_id}:{step}:{forward|backward}`.
pub fn command_id(saga_id: Uuid, step: &str, direction: Direction) -> String {
    let direction = if direction == Direction::Backward {
        "backward"
    } else {
        "forward"
    };
    format!("{saga_id}:{step}:{direction}")
}

impl CommandContext {
    /// Validates the context of a command with direction `expected`. Adds all invalid fields to `violations`.
    pub fn checked(
        this: Option<&Self>,
        expected: Direction,
        violations: &mut FieldViolations,
    ) -> Option<Context> {
        let Some(this) = this else {
            violations.add("context", "must be set");
            return None;
        };
        let saga_id = Uuid::try_parse(&this.saga_id).map_err(|_| "must be a UUID");
        let saga_id = violations.take("context.saga_id", saga_id);
        let step = &this.step;
        let is_step = is_step(step);
        let description = "must be kebab-case, 1 to 63 characters";
        violations.check(is_step, "context.step", description);
        let description = format!("must be {}", expected.as_str_name());
        let is_expected = this.direction() == expected;
        violations.check(is_expected, "context.direction", description);
        let is_epoch = violations.check(this.epoch >= 1, "context.epoch", "must be 1 or more");
        // Without a valid saga id and step, no command id is valid.
        let is_named = saga_id.is_some_and(|saga_id| {
            is_step && this.command_id == command_id(saga_id, step, expected)
        });
        let description = "must be {saga_id}:{step}:{forward|backward}";
        violations.check(is_named, "context.command_id", description);
        (is_expected && is_epoch && is_named).then_some(Context {
            saga_id: saga_id?,
            step: step.clone(),
            command_id: this.command_id.clone(),
            epoch: this.epoch,
        })
    }
}

/// The error for a command that arrives after its undo.
pub fn step_already_undone() -> Problem {
    let reason = Reason::new(STEP_ALREADY_UNDONE);
    let message = "the step was already undone";
    Problem::new(ERRORS, Code::FailedPrecondition, reason, message).precondition(
        "STEP",
        "step",
        "the undo arrived before this command",
    )
}

/// The error for a command from an orchestrator that no longer owns the saga.
pub fn stale_epoch(highest: i64) -> Problem {
    let reason = Reason::new(STALE_EPOCH);
    let message = format!("stale epoch: the saga is at epoch {highest}");
    Problem::new(ERRORS, Code::FailedPrecondition, reason, message)
        .with(HIGHEST_EPOCH, highest.to_string())
        .precondition("EPOCH", "saga", "another orchestrator has resumed it")
}

/// The headers that assign an outcome to its saga and command.
pub fn outcome_headers(saga_id: Uuid, command_id: &str, outcome: &str) -> BTreeMap<String, String> {
    let saga_id = saga_id.to_string();
    [
        (SAGA_ID_HEADER, saga_id.clone()),
        (CORRELATION_ID_HEADER, saga_id),
        (COMMAND_ID_HEADER, command_id.to_owned()),
        (OUTCOME_HEADER, outcome.to_owned()),
    ]
    .into_iter()
    .map(|(name, value)| (name.to_owned(), value))
    .collect()
}

impl CommandAck {
    /// Received for the first time; the outcome is published on Kafka.
    pub fn accepted() -> Self {
        Self {
            state: State::Accepted.into(),
            decided: None,
        }
    }

    /// Received before, and not decided yet.
    pub fn in_progress() -> Self {
        Self {
            state: State::InProgress.into(),
            decided: None,
        }
    }

    /// Decided before.
    pub fn decided(outcome: DecidedOutcome) -> Self {
        Self {
            state: State::Decided.into(),
            decided: Some(outcome),
        }
    }
}
