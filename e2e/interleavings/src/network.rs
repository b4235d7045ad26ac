//! The messages on their way. Any of them may arrive next, be lost, or arrive twice.

use std::fmt;

use tercet_saga::{Direction, Input, command_id};
use uuid::Uuid;

use crate::processor::Request;

/// One direction of one step of a saga.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Key {
    pub(crate) saga_id: Uuid,
    pub(crate) step: String,
    pub(crate) is_undo: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Command {
    Inventory(StockCommand),
    Payment(PaymentCommand),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum StockCommand {
    Reserve,
    Commit,
    Release,
    Return,
    Restock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum PaymentCommand {
    Charge,
    Hold,
    Capture,
    Refund,
    RefundReturn(i64),
}

/// An event that replies to a command, by Kafka or in an ack.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Reply {
    StockReserved,
    ReservationRefused,
    ReservationCommitted,
    CommitRefused,
    ReservationReleased,
    StockReturned,
    LinesRestocked,
    PaymentChallenged,
    PaymentHeld,
    PaymentCharged,
    PaymentDeclined,
    PaymentVoided,
    PaymentRefunded(i64),
    RefundDelayed(String),
    RefundRefused,
    StepDone,
    StepRefused,
}

/// What a saga hears about a command. It does not save the ack of a first send.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Answer {
    Event(Reply),
    InProgress,
    AlreadyUndone,
    StaleEpoch(i64),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Message {
    /// With its epoch.
    Command(Key, i64, Command),
    Answer(Key, Answer),
    Webhook,
    /// Its worker no longer waits for it. It may never arrive.
    LateCall(Request),
}

impl Answer {
    pub(crate) fn to_input(&self, key: &Key) -> Input<Reply> {
        let command_id = key.command_id();
        match self.clone() {
            Self::Event(reply) => Input::Outcome { command_id, reply },
            Self::InProgress => Input::Acked { command_id },
            Self::AlreadyUndone => Input::AlreadyUndone { command_id },
            Self::StaleEpoch(highest) => Input::StaleEpoch {
                command_id,
                highest,
            },
        }
    }
}

impl Key {
    pub(crate) fn command_id(&self) -> String {
        let direction = if self.is_undo {
            Direction::Backward
        } else {
            Direction::Forward
        };
        command_id(self.saga_id, &self.step, direction)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.is_undo { "undo of" } else { "command" };
        write!(f, "the {what} {}", self.step)
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(key, 1, _) => write!(f, "{key}"),
            Self::Command(key, epoch, _) => write!(f, "{key} under epoch {epoch}"),
            Self::Answer(key, Answer::Event(reply)) => write!(f, "the reply {reply:?} to {key}"),
            Self::Answer(key, ack) => write!(f, "the ack {ack:?} of {key}"),
            Self::Webhook => write!(f, "the processor's webhook"),
            Self::LateCall(request) => write!(f, "the abandoned call to {request}"),
        }
    }
}
