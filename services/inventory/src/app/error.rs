//! Why a use case failed. "Out of stock" and "reservation expired" are outcomes, not errors.

use tercet_service_kit::Aborted;

use crate::{
    domain::{ReservationId, Sku, StockLevel, WrongState},
    store::StoreError,
};

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the task was aborted")]
    Aborted(#[from] Aborted),
    #[error("the transaction was aborted")]
    TransactionAborted,
    /// The undo of this step arrived before the command.
    #[error("the step was already undone")]
    AlreadyUndone,
    /// Another orchestrator resumed the saga under a higher epoch.
    #[error("stale epoch: the saga is at epoch {highest}")]
    StaleEpoch { highest: i64 },
    /// A bug: this service stores guard and outcome in one transaction.
    #[error("the command's guard has no outcome")]
    Undecided,
    /// Never returned to a caller: the commands are tried again with all shards.
    #[error("the shard has too little stock; another one may have enough")]
    MaybeInAnotherShard,
    /// A bug: the stock rows are locked.
    #[error("available stock changed while its rows were locked")]
    StockChanged,
    #[error("reservation {0} not found")]
    ReservationNotFound(ReservationId),
    #[error(transparent)]
    WrongState(#[from] WrongState),
    #[error("no stock of SKU {0}")]
    StockNotFound(Sku),
    #[error("{} on hand, {} of them reserved: stock cannot go below that", .0.on_hand, .0.reserved)]
    BelowReserved(StockLevel),
    #[error("the adjustment id was used for a different adjustment")]
    AdjustmentReused,
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        StoreError::from(error).into()
    }
}

impl From<tercet_participant::Error> for Error {
    fn from(error: tercet_participant::Error) -> Self {
        use tercet_participant::Error as Participant;
        match error {
            Participant::AlreadyUndone => Self::AlreadyUndone,
            Participant::StaleEpoch { highest } => Self::StaleEpoch { highest },
            Participant::Aborted => Self::TransactionAborted,
            Participant::Database(error) => StoreError::from(error).into(),
            Participant::Guard(error) => StoreError::from(error).into(),
            Participant::Outbox(error) => StoreError::from(error).into(),
            Participant::Event(error) => StoreError::from(error).into(),
        }
    }
}

impl Error {
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            Self::Aborted(_) | Self::TransactionAborted => true,
            _ => false,
        }
    }
}
