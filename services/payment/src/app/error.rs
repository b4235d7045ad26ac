//! Why a use case failed. A declined card is not an error but an outcome.

use tercet_service_kit::Aborted;

use crate::{
    domain::{InvalidTransition, PaymentId, RefundRejected, RepaymentRejected},
    store::StoreError,
};

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the task was aborted")]
    Aborted(#[from] Aborted),
    /// The process is exiting, or there is a bug.
    #[error("the batch was aborted")]
    BatchAborted,
    #[error("the step was already undone")]
    AlreadyUndone,
    /// Another orchestrator has taken over the saga.
    #[error("stale epoch: the saga is at epoch {highest}")]
    StaleEpoch { highest: i64 },
    #[error("payment {0} not found")]
    PaymentNotFound(PaymentId),
    #[error(transparent)]
    RefundRejected(#[from] RefundRejected),
    #[error(transparent)]
    RepaymentRejected(#[from] RepaymentRejected),
    #[error(transparent)]
    InvalidTransition(#[from] InvalidTransition),
    /// Another saga's undo must finish first.
    #[error("a refund of payment {0} is already in progress")]
    RefundInProgress(PaymentId),
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        StoreError::from(error).into()
    }
}

impl From<tercet_command_guard::Error> for Error {
    fn from(error: tercet_command_guard::Error) -> Self {
        StoreError::from(error).into()
    }
}

impl From<tercet_batching::Error<Self>> for Error {
    fn from(error: tercet_batching::Error<Self>) -> Self {
        match error {
            tercet_batching::Error::Failed(error) => error,
            tercet_batching::Error::Aborted => Self::BatchAborted,
        }
    }
}

impl From<tercet_participant::Error> for Error {
    fn from(error: tercet_participant::Error) -> Self {
        use tercet_participant::Error as Participant;
        match error {
            Participant::AlreadyUndone => Self::AlreadyUndone,
            Participant::StaleEpoch { highest } => Self::StaleEpoch { highest },
            Participant::Aborted => Self::BatchAborted,
            Participant::Database(error) => StoreError::from(error).into(),
            Participant::Guard(error) => StoreError::from(error).into(),
            Participant::Outbox(error) => StoreError::from(error).into(),
            Participant::Event(error) => StoreError::from(error).into(),
        }
    }
}

impl Error {
    /// Whether the same call can succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            Self::Aborted(_)
            | Self::BatchAborted
            | Self::RefundInProgress(_)
            | Self::RefundRejected(RefundRejected::InProgress)
            | Self::RepaymentRejected(RepaymentRejected::RefundInProgress) => true,
            Self::AlreadyUndone
            | Self::StaleEpoch { .. }
            | Self::PaymentNotFound(_)
            | Self::RefundRejected(_)
            | Self::RepaymentRejected(_)
            | Self::InvalidTransition(_) => false,
        }
    }
}
