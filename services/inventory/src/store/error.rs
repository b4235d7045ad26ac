use crate::domain::ReservationId;

/// Why a store function failed. Transient, except for data errors.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    #[error("database error")]
    Database(#[from] sqlx::Error),
    #[error("command guard error")]
    Guard(#[from] tercet_command_guard::Error),
    #[error("cannot write the event to the outbox")]
    Outbox(#[from] tercet_outbox::Error),
    #[error("cannot serialize the event")]
    Event(#[from] serde_json::Error),
    /// The service has not yet compared the database with its topic, or has only just marked it.
    #[error("the database has moved to another server, and may lack sales")]
    MayBeOutdated,
    /// The reservation belongs to another saga.
    #[error("reservation {id} already exists")]
    ReservationExists { id: ReservationId },
    /// A row that this program cannot have written.
    #[error("invalid row in table {table}: {reason}")]
    Corrupt { table: &'static str, reason: String },
    /// Two statements of one transaction disagree. The transaction must not be committed.
    #[error("reservation {id} is inconsistent: {reason}")]
    Inconsistent {
        id: ReservationId,
        reason: &'static str,
    },
}

impl StoreError {
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Database(error) => tercet_service_kit::database::is_transient(error),
            Self::Guard(error) => error.is_transient(),
            Self::Outbox(error) => error.is_transient(),
            Self::MayBeOutdated => true,
            Self::Event(_)
            | Self::ReservationExists { .. }
            | Self::Corrupt { .. }
            | Self::Inconsistent { .. } => false,
        }
    }
}
