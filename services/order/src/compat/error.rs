//! The released error of the use cases. A refusal for which it has no variant is the source of `Internal`.

use tercet_service_kit::Aborted;
use tonic::Status;

use super::{
    order::{OrderId, Violation},
    store_error::{self, BoxError, StoreError},
};
use crate::layers::error::{BulkJobError, DeadLetterError, Error as Live, SagaError};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the request has invalid fields")]
    Invalid(Vec<Violation>),
    #[error("order {0} does not exist")]
    OrderNotFound(OrderId),
    #[error(transparent)]
    Saga(#[from] SagaError),
    #[error(transparent)]
    DeadLetter(#[from] DeadLetterError),
    #[error(transparent)]
    BulkJob(#[from] BulkJobError),
    #[error("the idempotency key was used for another request")]
    KeyReused,
    #[error("another call with this idempotency key is in progress")]
    KeyInFlight,
    #[error("order {0} is being confirmed")]
    Confirming(OrderId),
    #[error("too many open streams")]
    TooManyWatchers,
    #[error("the stream was closed before the order was finished")]
    WatchInterrupted,
    /// Under overload, its source is [`Overloaded`](tercet_saga_postgres::Overloaded).
    #[error("a dependency is unavailable")]
    Unavailable(#[source] BoxError),
    #[error("internal error")]
    Internal(#[source] BoxError),
}

impl Error {
    /// The same call may succeed later.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::KeyInFlight
                | Self::Confirming(_)
                | Self::TooManyWatchers
                | Self::WatchInterrupted
                | Self::Unavailable(_)
        )
    }
}

impl From<Live> for Error {
    fn from(error: Live) -> Self {
        match error {
            Live::Invalid(violations) => Self::Invalid(violations),
            Live::OrderNotFound(id) => Self::OrderNotFound(id),
            Live::Saga(error) => Self::Saga(error),
            Live::DeadLetter(error) => Self::DeadLetter(error),
            Live::BulkJob(error) => Self::BulkJob(error),
            Live::KeyReused => Self::KeyReused,
            Live::KeyInFlight => Self::KeyInFlight,
            Live::Confirming(id) => Self::Confirming(id),
            Live::TooManyWatchers => Self::TooManyWatchers,
            Live::WatchInterrupted => Self::WatchInterrupted,
            Live::Overloaded(overloaded) => Self::Unavailable(overloaded.into()),
            Live::Unavailable(source) => Self::Unavailable(source),
            Live::Internal(source) => Self::Internal(source),
            Live::Corrupt { .. } | Live::WrongState { .. } => store_error::released(error).into(),
            refusal => Self::Internal(refusal.into()),
        }
    }
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        Self::from(match error {
            Error::Invalid(violations) => Live::Invalid(violations),
            Error::OrderNotFound(id) => Live::OrderNotFound(id),
            Error::Saga(error) => Live::Saga(error),
            Error::DeadLetter(error) => Live::DeadLetter(error),
            Error::BulkJob(error) => Live::BulkJob(error),
            Error::KeyReused => Live::KeyReused,
            Error::KeyInFlight => Live::KeyInFlight,
            Error::Confirming(id) => Live::Confirming(id),
            Error::TooManyWatchers => Live::TooManyWatchers,
            Error::WatchInterrupted => Live::WatchInterrupted,
            Error::Unavailable(source) => source
                .downcast()
                .map_or_else(Live::Unavailable, |overloaded| {
                    Live::Overloaded(*overloaded)
                }),
            Error::Internal(source) => source
                .downcast()
                .map_or_else(Live::Internal, |refusal| *refusal),
        })
    }
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Self {
        if error.is_transient() {
            Self::Unavailable(error.into())
        } else {
            Self::Internal(error.into())
        }
    }
}

impl From<tercet_batching::Error<Self>> for Error {
    fn from(error: tercet_batching::Error<Self>) -> Self {
        match error {
            tercet_batching::Error::Failed(error) => error,
            aborted @ tercet_batching::Error::Aborted => Self::Unavailable(aborted.into()),
        }
    }
}

macro_rules! as_live {
    ($($error:ty),+ $(,)?) => {
        $(impl From<$error> for Error {
            fn from(error: $error) -> Self {
                Live::from(error).into()
            }
        })+
    };
}

as_live!(
    Aborted,
    serde_json::Error,
    sqlx::Error,
    tercet_idempotency::Error,
    tercet_inbox::Error,
    tercet_outbox::Error,
    tercet_saga_postgres::Error,
);
