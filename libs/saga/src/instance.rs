//! The state of one run, as it is saved.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::enum_names::enum_names;

const SKIPPED_UNDOS: &str = "skipped_undos";

/// One run of a saga. It is plain data, so any store can keep it.
#[derive(Clone, Debug, PartialEq)]
pub struct Instance<D> {
    /// The saga's id.
    pub saga_id: Uuid,
    /// The status says whether the saga goes forward, compensates or is finished.
    pub status: Status,
    /// The reason why an operator must act, if the saga is stuck. A stuck saga is still live, and keeps its step,
    /// direction and command.
    pub stuck_reason: Option<String>,
    /// The step whose command is outstanding, or the last one once the saga is finished.
    pub step: String,
    /// Whether the step is being done or undone.
    pub direction: Direction,
    /// The outstanding command. Only its outcome is applied.
    pub command_id: Option<String>,
    /// The state of the outstanding command.
    pub wait: Wait,
    /// The reason why the saga waits, in `UPPER_SNAKE` case. It usually comes from the participant.
    pub waiting_reason: Option<String>,
    /// The number of consecutive sends of the outstanding command without an ack.
    pub attempt: u32,
    /// The number of times that the command was sent again after an ack. It is never a reason to give up.
    pub asks: u32,
    /// The saga's fencing token: participants reject commands with a lower one. It is raised only when an engine or an
    /// operator resumes the saga.
    pub epoch: i64,
    /// The version rises with every saved change, so that a save can check that nothing else was saved.
    pub version: i64,
    /// The saga's data, as it was given at the start. By default, undo functions see this and nothing else.
    pub data: D,
    /// The data with what replies added to it, if they added anything.
    pub learned: Option<D>,
    /// The reason why the saga compensates, if it does.
    pub failure: Option<Failure>,
    /// The time at which the saga started.
    pub started_at: OffsetDateTime,
    /// The time at which the outstanding command was first sent.
    pub step_since: OffsetDateTime,
    /// The time at which the saga's timer fires. It is `None` once the saga is finished.
    pub next_action_at: Option<OffsetDateTime>,
}

impl<D> Instance<D> {
    /// Returns the data as forward steps see it.
    pub fn current(&self) -> &D {
        self.learned.as_ref().unwrap_or(&self.data)
    }

    /// Splits the instance into the run without its data, the data, and what was learned. So a driver of several kinds
    /// of sagas can keep their runs in one form.
    pub fn into_parts(self) -> (Instance<()>, D, Option<D>) {
        self.replace_data((), None)
    }

    /// Returns the same run with other data. This is the reverse of [`into_parts`](Self::into_parts).
    pub fn with_data<E>(self, data: E, learned: Option<E>) -> Instance<E> {
        self.replace_data(data, learned).0
    }

    fn replace_data<E>(self, data: E, learned: Option<E>) -> (Instance<E>, D, Option<D>) {
        let run = Instance {
            saga_id: self.saga_id,
            status: self.status,
            stuck_reason: self.stuck_reason,
            step: self.step,
            direction: self.direction,
            command_id: self.command_id,
            wait: self.wait,
            waiting_reason: self.waiting_reason,
            attempt: self.attempt,
            asks: self.asks,
            epoch: self.epoch,
            version: self.version,
            data,
            learned,
            failure: self.failure,
            started_at: self.started_at,
            step_since: self.step_since,
            next_action_at: self.next_action_at,
        };
        (run, self.data, self.learned)
    }

    /// Returns whether `command_id` is the outstanding command, whose outcome counts.
    pub fn awaits(&self, command_id: &str) -> bool {
        self.command_id.as_deref() == Some(command_id)
    }
}

/// Returns `{saga_id}:{step}:{forward|backward}`, which is the idempotency key of a command for everything that it
/// causes.
pub fn command_id(saga_id: Uuid, step: &str, direction: Direction) -> String {
    let direction = match direction {
        Direction::Forward => "forward",
        Direction::Backward => "backward",
    };
    format!("{saga_id}:{step}:{direction}")
}

/// Why a saga compensates, as customers and operators are shown it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// A code for programs, in `UPPER_SNAKE` case, for example `CARD_DECLINED`.
    pub reason: String,
    /// A sentence that explains the failure to people.
    pub message: String,
    /// Other data that the end of the saga needs, for example the missing order lines.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub detail: Value,
}

impl Failure {
    /// A reason longer than this is truncated before it is saved.
    pub const REASON_CHARS_MAX: usize = 63;
    /// A message longer than this is truncated before it is saved.
    pub const MESSAGE_CHARS_MAX: usize = 500;
    /// A detail larger than this as JSON is dropped before it is saved.
    pub const DETAIL_BYTES_MAX: usize = 16 * 1024;

    /// Creates a failure without detail.
    pub fn new(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            message: message.into(),
            detail: Value::Null,
        }
    }

    /// Returns the steps whose undos an operator has [skipped](crate::skip), so that their effects may remain. They are
    /// the field `skipped_undos` of the detail. At a skip, a detail that is no object moves to the field `detail`.
    pub fn skipped_undos(&self) -> Vec<&str> {
        let steps = self.detail.get(SKIPPED_UNDOS).and_then(Value::as_array);
        steps
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .collect()
    }

    pub(crate) fn add_skipped_undo(&mut self, step: &str) {
        let mut steps = self.skipped_undos();
        steps.push(step);
        let steps = Value::from(steps);
        let mut fields = match self.detail.take() {
            Value::Object(fields) => fields,
            Value::Null => Map::new(),
            other => Map::from_iter([("detail".to_owned(), other)]),
        };
        fields.insert(SKIPPED_UNDOS.to_owned(), steps);
        self.detail = Value::Object(fields);
    }

    /// The failure, small enough for a row: a participant's text must not stop the saga.
    pub(crate) fn bounded(mut self) -> Self {
        self.reason = truncate(self.reason, Self::REASON_CHARS_MAX);
        self.message = truncate(self.message, Self::MESSAGE_CHARS_MAX);
        if self.detail.to_string().len() > Self::DETAIL_BYTES_MAX {
            self.detail = Value::Null;
        }
        self
    }
}

pub(crate) fn truncate(mut text: String, chars_max: usize) -> String {
    if let Some((at, _)) = text.char_indices().nth(chars_max) {
        text.truncate(at);
    }
    text
}

enum_names! {
    /// The status of a run. Being stuck is no status but a flag on a live saga.
    Status, "saga status" {
        /// The saga goes forward through its steps.
        Running = "RUNNING",
        /// The saga undoes what took effect, or may have.
        Compensating = "COMPENSATING",
        /// Every step is done.
        Completed = "COMPLETED",
        /// Everything is undone, except for [`Failure::skipped_undos`].
        Compensated = "COMPENSATED",
        /// An operator has closed the saga.
        Failed = "FAILED",
    }
}

impl Status {
    /// Returns whether the saga still has something to do.
    pub fn is_live(self) -> bool {
        matches!(self, Self::Running | Self::Compensating)
    }
}

enum_names! {
    /// Whether a command does a step or undoes it.
    Direction, "direction" {
        /// The command does the step.
        Forward = "FORWARD",
        /// The command undoes the step.
        Backward = "BACKWARD",
    }
}

enum_names! {
    /// The state of the outstanding command.
    Wait, "wait" {
        /// The command was sent, or is about to be. It may have been acked: the first ack is not saved.
        Sent = "SENT",
        /// The participant has the command, and its outcome is awaited.
        Acked = "ACKED",
        /// The last send ended without an ack. It may have arrived anyway.
        NoAck = "NO_ACK",
        /// The participant could not be connected to.
        CannotConnect = "CANNOT_CONNECT",
    }
}
