//! The identity of a command.

use uuid::Uuid;

/// Whether a command executes its step or undoes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The command executes the step.
    Forward,
    /// The command undoes the step.
    Backward,
}

impl Direction {
    /// Returns the value that is stored in the column `direction`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Forward => "FORWARD",
            Self::Backward => "BACKWARD",
        }
    }
}

/// One command of one saga, as its sender identifies it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandKey {
    /// The saga that sends the command.
    pub saga_id: Uuid,
    /// The step's name.
    pub step: String,
    /// The idempotency key. It is the same each time the command is sent.
    pub command_id: String,
    /// The sender's fencing token: how often the saga had changed its owner when the command was sent.
    pub epoch: i64,
}
