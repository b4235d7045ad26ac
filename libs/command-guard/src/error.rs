//! The errors of the command guard.

use uuid::Uuid;

use crate::Direction;

/// Why a guard could not be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// PostgreSQL returned an error or could not be reached.
    #[error("the command guard's database query failed")]
    Database(#[from] sqlx::Error),
    /// A guard row blocked an insert and was deleted before it could be read.
    #[error(
        "the guard of command {command_id} was deleted while it was in use: keep guards for as long \
         as their aggregates"
    )]
    GuardDeleted {
        /// The id of the command whose guard was deleted.
        command_id: String,
    },
    /// There is no open command to store this outcome for.
    #[error(
        "saga {saga_id} has no open {} command for step {step}: it was not admitted, or already has \
         an outcome", .direction.as_str()
    )]
    NotOpen {
        /// The saga's id.
        saga_id: Uuid,
        /// The step's name.
        step: String,
        /// The command's direction.
        direction: Direction,
    },
    /// A stored outcome cannot be parsed.
    #[error("the stored outcome of command {command_id} cannot be parsed")]
    CorruptOutcome {
        /// The id of the command whose outcome is corrupt.
        command_id: String,
        /// The parser's error.
        #[source]
        source: serde_json::Error,
    },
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
            Self::GuardDeleted { .. } => true,
            Self::NotOpen { .. } | Self::CorruptOutcome { .. } => false,
        }
    }
}
