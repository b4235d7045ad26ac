//! Why a store function failed.

use crate::domain::{InvalidTransition, PaymentId, RefundId, Status};

/// After any of these, the transaction must be rolled back.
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
    /// A row contains a value that this program never writes.
    #[error("cannot read a row of {table}: {reason}")]
    Corrupt { table: &'static str, reason: String },
    /// The ID was used by another saga.
    #[error("payment {0} already exists")]
    PaymentExists(PaymentId),
    /// The ID was used for another refund.
    #[error("refund {0} already exists")]
    RefundExists(RefundId),
    #[error("cannot change the state of payment {id}")]
    InvalidTransition {
        id: PaymentId,
        #[source]
        source: InvalidTransition,
    },
    /// The guarded update matched no row.
    #[error("payment {id} is no longer {from}")]
    StatusChanged { id: PaymentId, from: Status },
    /// A payment is REFUNDING without an open refund.
    #[error("payment {0} has no open refund")]
    NoOpenRefund(PaymentId),
    /// An outcome has no command to reply to.
    #[error("payment {0} has no command that waits for this outcome")]
    NoCommand(PaymentId),
}

impl StoreError {
    /// Whether the same call can succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Database(error) => tercet_service_kit::database::is_transient(error),
            Self::Guard(_) | Self::Outbox(_) | Self::StatusChanged { .. } => true,
            Self::Event(_)
            | Self::Corrupt { .. }
            | Self::PaymentExists(_)
            | Self::RefundExists(_)
            | Self::InvalidTransition { .. }
            | Self::NoOpenRefund(_)
            | Self::NoCommand(_) => false,
        }
    }

    /// The error of an INSERT: `exists` if the row's key is taken.
    pub(super) fn of_insert(error: sqlx::Error, primary_key: &str, exists: Self) -> Self {
        match error {
            sqlx::Error::Database(error) if error.constraint() == Some(primary_key) => exists,
            error => error.into(),
        }
    }
}
