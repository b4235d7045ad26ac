//! Why a service cannot do what it was asked.

use std::{fmt, iter::successors};

use tercet_error_chain::chain;
use tercet_saga_postgres::{BoxError, Overloaded};
use uuid::Uuid;

/// Any error: `?` converts to it, and from it to `anyhow::Error` and `Box<dyn Error>`. It prints with its causes, also
/// when `main` returns it.
pub struct Error(BoxError);

/// The result of a handler, and of a service's methods.
pub type Result<T = ()> = std::result::Result<T, Error>;

/// What a caller can do about an [`Error`]. The numbers are the HTTP statuses that fit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// There is no such saga, or none that a decision is known to be for: 404.
    NotFound,
    /// The request can never succeed, for example because its data is too large: 400.
    Invalid,
    /// [`OtherData`]: 409.
    OtherData,
    /// The subject has a live saga: 409.
    SubjectBusy,
    /// The step does not wait yet. Repeat the call later: 503.
    TooEarly,
    /// The engine admits no more sagas just now: 503.
    Overloaded,
    /// The database or the service is unavailable, or the transaction has had [a conflict](Error::is_conflict): 503.
    Unavailable,
    /// Any other: 500.
    Other,
}

#[derive(Debug, thiserror::Error)]
#[error("{1}")]
struct WithKind(ErrorKind, String);

impl ErrorKind {
    pub(crate) fn error(self, text: impl Into<String>) -> Error {
        WithKind(self, text.into()).into()
    }

    pub(crate) fn no_saga(id: Uuid) -> Error {
        Self::NotFound.error(format!("there is no saga with the id or the subject {id}"))
    }

    fn of(cause: &(dyn std::error::Error + 'static)) -> Option<Self> {
        use sqlx::Error as Database;
        use tercet_saga_postgres::Error as Engine;

        // Unlike for the engine, a statement's timeout (57014) counts, because the caller may try again.
        let is_outage = |code: &str| {
            ["08", "25006", "53", "57"]
                .iter()
                .any(|it| code.starts_with(it))
        };
        Some(match (cause.downcast_ref(), cause.downcast_ref()) {
            (Some(Engine::Unknown { .. }), _) => Self::NotFound,
            (Some(Engine::SubjectBusy { .. }), _) => Self::SubjectBusy,
            (Some(Engine::DataTooLarge { .. }), _) => Self::Invalid,
            (_, Some(Database::Io(_) | Database::PoolTimedOut | Database::PoolClosed)) => {
                Self::Unavailable
            }
            (_, Some(Database::Database(error))) if is_outage(&error.code()?) => Self::Unavailable,
            _ if cause.is::<OtherData>() => Self::OtherData,
            _ if cause.is::<Overloaded>() => Self::Overloaded,
            _ => cause.downcast_ref::<WithKind>()?.0,
        })
    }
}

/// A start is no repeat, although its subject is the same: usually a client has used one key for two requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the saga {saga_id} has this subject and other data; only if this is another request, give it a new subject"
)]
#[non_exhaustive]
pub struct OtherData {
    /// The saga of the first start.
    pub saga_id: Uuid,
}

impl Error {
    /// What a caller can do about it.
    pub fn kind(&self) -> ErrorKind {
        let mut causes = successors(Some(self.get_ref() as &dyn std::error::Error), |it| {
            (*it).source()
        });
        let otherwise = if self.is_conflict() {
            ErrorKind::Unavailable
        } else {
            ErrorKind::Other
        };
        causes.find_map(ErrorKind::of).unwrap_or(otherwise)
    }

    /// The error itself, for example to look for an [`Overloaded`].
    pub fn get_ref(&self) -> &(dyn std::error::Error + Send + Sync + 'static) {
        &*self.0
    }

    pub(crate) fn into_inner(self) -> BoxError {
        self.0
    }

    /// Whether a transaction of yours has met another one, as in a serialization failure. Run it again then.
    pub fn is_conflict(&self) -> bool {
        tercet_statements::solo::is_conflict(self.get_ref())
    }
}

impl<E: Into<BoxError>> From<E> for Error {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&chain(self.get_ref()))
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<Error> for anyhow::Error {
    fn from(error: Error) -> Self {
        Self::from_boxed(error.0)
    }
}

impl From<Error> for Box<dyn std::error::Error> {
    fn from(error: Error) -> Self {
        error.0
    }
}
