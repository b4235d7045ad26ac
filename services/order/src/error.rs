//! Why a call has no result: each refusal is a variant. `grpc/status.rs` turns them into responses.

use tercet_saga_postgres::{Overloaded, Refusal};
use tercet_service_kit::{Aborted, database};
use uuid::Uuid;

use crate::domain::{self, NotPriced, OrderId, OrderState, TotalMismatch, Violation};

pub(crate) type BoxError = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("the request has invalid fields")]
    Invalid(Vec<Violation>),
    #[error(transparent)]
    TotalMismatch(TotalMismatch),
    #[error("order {0} does not exist")]
    OrderNotFound(OrderId),
    /// The stock is being committed; until that is decided, the order cannot be cancelled.
    #[error("order {0} is being confirmed")]
    Confirming(OrderId),
    #[error("order {0} has no open challenge")]
    NoChallenge(OrderId),
    /// The order's claim, parcels or returns do not allow it.
    #[error(transparent)]
    AfterSale(#[from] domain::Refusal),
    #[error("the idempotency key was used for another request")]
    KeyReused,
    #[error("another call with this idempotency key is in progress")]
    KeyInFlight,
    #[error(transparent)]
    Overloaded(Overloaded),
    #[error("too many open streams")]
    TooManyWatchers,
    /// The stream reached its maximum lifetime, or the service shuts down.
    #[error("the stream was closed before the order was finished")]
    WatchInterrupted,
    #[error(transparent)]
    Saga(#[from] SagaError),
    #[error(transparent)]
    DeadLetter(#[from] DeadLetterError),
    #[error(transparent)]
    BulkJob(#[from] BulkJobError),

    /// The same call may succeed later.
    #[error("a dependency is unavailable")]
    Unavailable(#[source] BoxError),
    /// A column has a value that is unknown to this program.
    #[error("the row of {table} {id} is invalid")]
    Corrupt {
        table: &'static str,
        id: String,
        #[source]
        source: BoxError,
    },
    /// The order is not in the state that a saga's step requires.
    #[error(
        "order {id} cannot become {}: {}",
        .wanted.as_str(),
        .state.map_or("it does not exist", OrderState::as_str)
    )]
    WrongState {
        id: OrderId,
        /// `None` if the order does not exist.
        state: Option<OrderState>,
        wanted: OrderState,
    },
    #[error("internal error")]
    Internal(#[source] BoxError),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SagaError {
    #[error("{0} is neither a saga nor an order with a saga")]
    NotFound(Uuid),
    #[error("saga {saga_id}: {refusal}")]
    Refused { saga_id: Uuid, refusal: Refusal },
    /// Its commands may still refund the payment or return the stock; no operator can undo that.
    #[error("saga {0} refunds money or returns stock: close it with its order CANCELLED")]
    OnlyCancelled(Uuid),
    #[error("saga {0} takes goods back, and a close completes that return: close it as done")]
    OnlyDone(Uuid),
    #[error(
        "saga {0} cannot be closed before its participant has answered, because money or stock may still move: remove the cause that `tercet why {0}` names, and it continues"
    )]
    AwaitsAnswer(Uuid),
    /// Its row is corrupt, or was written by a definition version that this program does not have.
    #[error("saga {0} cannot be run by this program: see the last entry of its timeline")]
    Unrunnable(Uuid),
}

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum DeadLetterError {
    #[error("dead letter {0} does not exist")]
    NotFound(i64),
    #[error("dead letter {0} is too old to be redriven")]
    TooOld(i64),
    #[error("dead letter {id} still cannot be processed: {why}")]
    StillPoison { id: i64, why: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BulkJobError {
    #[error("bulk job {0} does not exist")]
    NotFound(Uuid),
    #[error("the id {0} was used for a different bulk job")]
    IdReused(Uuid),
    #[error("bulk job {0} was cancelled, or was prepared more than an hour ago: prepare a new one")]
    NotStartable(Uuid),
}

impl Error {
    fn new(error: impl Into<BoxError>, is_transient: bool) -> Self {
        if is_transient {
            Self::Unavailable(error.into())
        } else {
            Self::Internal(error.into())
        }
    }

    /// The same call may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::KeyInFlight
                | Self::Confirming(_)
                | Self::Overloaded(_)
                | Self::TooManyWatchers
                | Self::WatchInterrupted
                | Self::Unavailable(_)
        )
    }
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        let is_transient = database::is_transient(&error);
        Self::new(error, is_transient)
    }
}

/// For errors that have `is_transient`.
macro_rules! from {
    ($($error:ty),+ $(,)?) => {
        $(impl From<$error> for Error {
            fn from(error: $error) -> Self {
                let is_transient = error.is_transient();
                Self::new(error, is_transient)
            }
        })+
    };
}

from!(
    Aborted,
    tercet_idempotency::Error,
    tercet_outbox::Error,
    tercet_saga_postgres::Error,
);

impl From<tercet_batching::Error<Self>> for Error {
    fn from(error: tercet_batching::Error<Self>) -> Self {
        match error {
            tercet_batching::Error::Failed(error) => error,
            // Whether it took effect is unknown, and the key makes a retry safe.
            aborted @ tercet_batching::Error::Aborted => Self::Unavailable(aborted.into()),
        }
    }
}

impl From<tercet_inbox::Error> for Error {
    fn from(error: tercet_inbox::Error) -> Self {
        match error {
            tercet_inbox::Error::NoDeadLetter { id } => DeadLetterError::NotFound(id).into(),
            tercet_inbox::Error::DeadLetterTooOld { id, .. } => DeadLetterError::TooOld(id).into(),
            error => {
                let is_transient = error.is_transient();
                Self::new(error, is_transient)
            }
        }
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::Internal(error.into())
    }
}

impl From<NotPriced> for Error {
    fn from(refusal: NotPriced) -> Self {
        match refusal {
            NotPriced::Invalid(violations) => Self::Invalid(violations),
            NotPriced::TotalMismatch(mismatch) => Self::TotalMismatch(mismatch),
        }
    }
}
