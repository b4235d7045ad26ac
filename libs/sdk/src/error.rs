//! Why a service cannot do what it was asked.

use std::fmt;

use tercet_error_chain::chain;
use tercet_saga_postgres::BoxError;

/// Any error: `?` converts to it, and from it to `anyhow::Error` and `Box<dyn Error>`. It prints with its causes, also
/// when `main` returns it.
pub struct Error(BoxError);

/// The result of a handler, and of a service's methods.
pub type Result<T = ()> = std::result::Result<T, Error>;

impl Error {
    /// The error itself, for example to look for an [`Overloaded`](tercet_saga_postgres::Overloaded).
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
