//! The errors of the inbox.

/// Why an inbox function or the consumer failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// PostgreSQL returned an error or could not be reached.
    #[error("the inbox's database query failed")]
    Database(#[from] sqlx::Error),
    /// Kafka did not return a topic's oldest record, so no inbox row was deleted.
    #[error("inbox not purged: cannot read the oldest record of topic {topic}: {why}")]
    RetentionUnknown {
        /// The topic that was read.
        topic: String,
        /// The reason why it could not be read.
        why: String,
    },
    /// The operating system could not start the polling thread.
    #[error("cannot start a thread for the consumer")]
    Thread(#[source] std::io::Error),
    /// The polling thread stopped without a shutdown.
    #[error("the consumer's thread stopped unexpectedly")]
    ThreadDied,
    /// The dead letter does not exist.
    #[error("dead letter {id} does not exist")]
    NoDeadLetter {
        /// The requested id.
        id: i64,
    },
    /// The dead letter is too old to redrive: an earlier delivery may have been processed, and its inbox row deleted
    /// since.
    #[error("dead letter {id} is older than {age_max:?} and cannot be redriven")]
    DeadLetterTooOld {
        /// The dead letter's id.
        id: i64,
        /// The age up to which dead letters are redriven.
        age_max: std::time::Duration,
    },
    /// The redriven message could not be processed. A later redrive may succeed.
    #[error("redriving dead letter {id} failed")]
    NotRedriven {
        /// The dead letter's id.
        id: i64,
        /// The handler's error.
        #[source]
        source: crate::BoxError,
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
            Self::NotRedriven { .. }
            | Self::Thread(_)
            | Self::ThreadDied
            | Self::RetentionUnknown { .. } => true,
            Self::NoDeadLetter { .. } | Self::DeadLetterTooOld { .. } => false,
        }
    }
}
