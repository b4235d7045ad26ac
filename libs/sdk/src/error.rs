//! Why a service cannot do what it was asked.

use std::{fmt, iter::successors, time::Duration};

use tercet_error_chain::chain;
use tercet_saga_postgres::{BoxError, Overloaded};
use uuid::Uuid;

/// The error of handlers and of a service's methods. `?` converts any error to it, and converts it to `anyhow::Error`
/// and `Box<dyn Error>`. It prints with its causes, also when `main` returns it.
pub struct Error(BoxError);

/// The result of a handler, and of a service's methods.
pub type Result<T = ()> = std::result::Result<T, Error>;

/// The category of an [`Error`], which says what a caller can do about it. Each variant names a fitting HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The saga does not exist, or the service cannot determine which saga a decision is for (HTTP 404).
    NotFound,
    /// The request can never succeed, for example because its data is too large (HTTP 400).
    Invalid,
    /// The subject already has a saga that was started with other data: see [`OtherData`] (HTTP 409).
    OtherData,
    /// The subject already has a live saga (HTTP 409).
    SubjectBusy,
    /// A decision has arrived before its step waits. Repeat the call later (HTTP 503).
    TooEarly,
    /// The engine is overloaded, and admits no more sagas for now (HTTP 503).
    Overloaded,
    /// The database or the service is unavailable, the transaction had [a conflict](Error::is_conflict), only a
    /// replica with another release can run the saga, or a restored saga cannot be undone yet (HTTP 503).
    Unavailable,
    /// The error fits none of the other kinds (HTTP 500).
    Other,
}

#[derive(Debug, thiserror::Error)]
#[error("{1}")]
struct WithKind(ErrorKind, String);

/// The pause is its source, because `anyhow` hides the type of the outermost error.
#[derive(Debug, thiserror::Error)]
#[error("not now")]
struct NotNow(#[source] RetryAfter);

#[derive(Debug, thiserror::Error)]
#[error("try again after {0:?}")]
struct RetryAfter(Duration);

impl ErrorKind {
    pub(crate) fn error(self, text: impl Into<String>) -> Error {
        WithKind(self, text.into()).into()
    }

    pub(crate) fn no_saga(id: Uuid) -> Error {
        Self::NotFound.error(format!("there is no saga with the id or the subject {id}"))
    }

    pub(crate) fn behind(saga_id: Uuid) -> Error {
        Self::Unavailable.error(format!(
            "the saga {saga_id} may have gone on before its database was restored, so it undoes nothing until it has \
             caught up or an operator has looked; try again later"
        ))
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
            (Some(Engine::DataTooLarge { .. } | Engine::Undecidable { .. }), _) => Self::Invalid,
            (Some(error), _) if error.needs_other_release() => Self::Unavailable,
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

/// The error of a start whose subject already has a saga with other data. Such a start is not a repeat of the first
/// one: usually a client has used one idempotency key for two requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the saga {saga_id} has this subject and other data; only if this is another request, give it a new subject"
)]
#[non_exhaustive]
pub struct OtherData {
    /// The id of the saga that the first start created.
    pub saga_id: Uuid,
}

impl Error {
    /// Creates the answer "not now" for the handler of an [`Outside`](crate::Outside) call, as after an HTTP 429.
    ///
    /// It counts as no error of the step, and spends none of its budget. The call is repeated after `pause`, at least
    /// 0.1 s and at most an hour. The other calls to that system wait too, on all replicas, but for at most a second,
    /// because the cause may be this call's own. After an hour of such answers, its saga is flagged as stuck.
    ///
    /// Return it only if the call has had no effect, because a later refusal then counts as final. From any other
    /// handler it is an ordinary error.
    pub fn retry_after(pause: Duration) -> Self {
        NotNow(RetryAfter(pause)).into()
    }

    /// Returns the pause of an error from [`retry_after`](Self::retry_after).
    pub(crate) fn pause(&self) -> Option<Duration> {
        let found = self.causes().find_map(|cause| cause.downcast_ref());
        found.map(|RetryAfter(pause)| *pause)
    }

    fn causes(&self) -> impl Iterator<Item = &(dyn std::error::Error + 'static)> {
        successors(Some(self.get_ref() as &dyn std::error::Error), |cause| {
            (*cause).source()
        })
    }

    /// Returns the error's category, which says what a caller can do about it.
    pub fn kind(&self) -> ErrorKind {
        let otherwise = if self.is_conflict() {
            ErrorKind::Unavailable
        } else {
            ErrorKind::Other
        };
        self.causes().find_map(ErrorKind::of).unwrap_or(otherwise)
    }

    /// Returns the wrapped error, for example to downcast it to an [`Overloaded`].
    pub fn get_ref(&self) -> &(dyn std::error::Error + Send + Sync + 'static) {
        &*self.0
    }

    pub(crate) fn into_inner(self) -> BoxError {
        self.0
    }

    /// Returns whether your transaction has conflicted with another one, as in a serialization failure. If so, run the
    /// transaction again.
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
