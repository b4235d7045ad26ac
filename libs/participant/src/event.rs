//! Events, and the headers that make an event the outcome of a command.

use serde_json::Value;
use tercet_command_guard::{Direction, KeptOutcome};
use tercet_outbox::NewEvent;
use tercet_telemetry::spans;
use uuid::Uuid;

/// This header has the id of the saga that sent the command.
pub const SAGA_ID_HEADER: &str = "ce_sagaid";
/// This header also has the saga's id, under the name that CloudEvents defines.
pub const CORRELATION_ID_HEADER: &str = "ce_correlationid";
/// This header has the id of the command. An event without it is not an outcome.
pub const COMMAND_ID_HEADER: &str = "ce_commandid";
/// This header says whether the event finishes its command. Its value is [`FINAL`] or [`INFO`].
pub const OUTCOME_HEADER: &str = "ce_outcome";
/// This value of [`OUTCOME_HEADER`] marks an event that finishes its command.
pub const FINAL: &str = "final";
/// This value of [`OUTCOME_HEADER`] marks an event that reports on a command that stays open.
pub const INFO: &str = "info";

/// An event of one aggregate. The library adds its ID, topic, time and headers.
#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    aggregate_type: String,
    aggregate_id: String,
    aggregate_version: i64,
    name: String,
    payload: Value,
}

impl Event {
    /// Creates an event. `aggregate_version` is 1 for the aggregate's first event, and one more for each that follows:
    /// increment it under the aggregate's row lock. `payload` is a JSON object.
    pub fn new(
        aggregate_type: impl Into<String>,
        aggregate_id: impl std::fmt::Display,
        aggregate_version: i64,
        event_type: impl Into<String>,
        payload: Value,
    ) -> Self {
        Self {
            aggregate_type: aggregate_type.into(),
            aggregate_id: aggregate_id.to_string(),
            aggregate_version,
            name: event_type.into(),
            payload,
        }
    }

    /// Consumers of the message continue the trace of the current span.
    pub(crate) fn into_message(self, topic: &str) -> NewEvent {
        let event_id = Uuid::now_v7();
        NewEvent {
            event_id,
            headers: spans::created(topic, &event_id, &self.name),
            aggregate_type: self.aggregate_type,
            aggregate_id: self.aggregate_id,
            aggregate_version: self.aggregate_version,
            topic: topic.to_owned(),
            event_type: self.name,
            payload: self.payload,
        }
    }
}

/// A command that was admitted and has no outcome yet. Store it with the work that will produce the outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct OpenCommand {
    /// The saga that sent the command.
    pub saga_id: Uuid,
    /// The step's name.
    pub step: String,
    /// The command's idempotency key.
    pub command_id: String,
    /// Whether the command executes the step or undoes it.
    pub direction: Direction,
}

impl OpenCommand {
    /// Rebuilds a command from the stored fields of
    /// [`AdmittedCommand::open_command`](crate::AdmittedCommand::open_command).
    pub fn new(saga_id: Uuid, step: &str, command_id: &str, direction: Direction) -> Self {
        Self {
            saga_id,
            step: step.to_owned(),
            command_id: command_id.to_owned(),
            direction,
        }
    }

    /// `event` as a reply to this command. `outcome` is [`FINAL`] or [`INFO`].
    pub(crate) fn reply(&self, event: Event, topic: &str, outcome: &str) -> NewEvent {
        let mut message = event.into_message(topic);
        message.headers.extend(self.headers(outcome));
        message
    }

    /// Returns `event` as the outcome of this command, in the form in which its guard keeps it.
    pub fn outcome(&self, event: Event) -> KeptOutcome {
        KeptOutcome {
            event_id: Uuid::now_v7(),
            event_type: event.name,
            payload: event.payload,
            headers: self.headers(FINAL).into(),
        }
    }

    fn headers(&self, outcome: &str) -> [(String, String); 4] {
        let headers = [
            (SAGA_ID_HEADER, self.saga_id.to_string()),
            (CORRELATION_ID_HEADER, self.saga_id.to_string()),
            (COMMAND_ID_HEADER, self.command_id.clone()),
            (OUTCOME_HEADER, outcome.to_owned()),
        ];
        headers.map(|(name, value)| (name.to_owned(), value))
    }
}
