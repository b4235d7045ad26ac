//! Why a command has no ack.

/// Why a command has no ack. A business refusal, such as "out of stock", is an outcome and not an error.
///
/// The enum is exhaustive: a service gives each variant a status of its own.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The undo of this step arrived before the command, which is never executed.
    #[error("the step was already undone")]
    AlreadyUndone,
    /// Another orchestrator has resumed the saga.
    #[error("stale epoch: the saga is at epoch {highest}")]
    StaleEpoch {
        /// The highest epoch of this saga.
        highest: i64,
    },
    /// The handler panicked, or the process is exiting. Whether the command took effect is unknown.
    #[error("the transaction was aborted")]
    Aborted,
    /// PostgreSQL returned an error or could not be reached.
    #[error("database error")]
    Database(#[from] sqlx::Error),
    /// The command's guard could not be read or written.
    #[error("command guard error")]
    Guard(#[from] tercet_command_guard::Error),
    /// An event could not be stored.
    #[error("cannot write the event to the outbox")]
    Outbox(#[from] tercet_outbox::Error),
    /// An event's payload could not be converted to JSON.
    #[error("cannot serialize the event")]
    Event(#[from] serde_json::Error),
}

impl Error {
    /// Returns whether the same command may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Aborted => true,
            Self::Database(error) => tercet_statements::is_transient(error),
            Self::Guard(error) => error.is_transient(),
            Self::Outbox(error) => error.is_transient(),
            Self::AlreadyUndone | Self::StaleEpoch { .. } | Self::Event(_) => false,
        }
    }
}
