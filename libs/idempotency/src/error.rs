//! The errors of this library.

/// Why a key could not be claimed or completed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// PostgreSQL returned an error or could not be reached.
    #[error("the idempotency key's database query failed")]
    Database(#[from] sqlx::Error),
    /// [`complete`](crate::complete) was called without an open claim.
    #[error("the idempotency key is not claimed by this request, or already has a response")]
    NotClaimed,
}

impl Error {
    /// Returns whether the same call may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            // Class 22 is wrong data, class 23 a violated constraint.
            Self::Database(error) => !error
                .as_database_error()
                .and_then(sqlx::error::DatabaseError::code)
                .is_some_and(|code| code.starts_with("22") || code.starts_with("23")),
            Self::NotClaimed => false,
        }
    }
}
