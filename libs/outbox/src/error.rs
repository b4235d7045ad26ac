//! The errors of the outbox.

use std::io;

use crate::INSERT_PARTITIONS;

/// Why an event was not stored, or the relay failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The aggregate has an event with this version. The caller did not increment it under the aggregate's
    /// row lock, or ran its transaction twice.
    #[error("{aggregate_type} {aggregate_id} already has an event of version {aggregate_version}")]
    VersionTaken {
        /// The kind of aggregate.
        aggregate_type: String,
        /// The aggregate's id.
        aggregate_id: String,
        /// The version that exists already.
        aggregate_version: i64,
    },
    /// The payload is not a JSON object, to which `occurredAt` could be added.
    #[error("the payload of a {event_type} is not a JSON object")]
    PayloadNotAnObject {
        /// The event's type.
        event_type: String,
    },
    /// The event was given as bytes, so its readers may be unable to read a JSON stand-in.
    #[error("the event {event_id} was given as bytes; choose discard_record or replace_record")]
    NotJson {
        /// The event's id.
        event_id: uuid::Uuid,
    },
    /// PostgreSQL returned an error or could not be reached.
    #[error("the outbox's database query failed")]
    Database(#[from] sqlx::Error),
    /// The lease must be longer than two delivery timeouts. Otherwise a record could still be in flight when
    /// another relay gets the partition.
    #[error(
        "the lease of {lease:?} must be longer than twice the delivery timeout of {delivery_timeout:?}"
    )]
    LeaseTooShort {
        /// The length of the lease.
        lease: std::time::Duration,
        /// The publisher's delivery timeout.
        delivery_timeout: std::time::Duration,
    },
    /// The linked librdkafka has a bug that loses records.
    #[error("librdkafka {version} is too old: versions before 1.9 may drop acknowledged records")]
    LibraryTooOld {
        /// The version of the linked librdkafka.
        version: String,
    },
    /// The publisher could not be recreated.
    #[error("cannot recreate the publisher")]
    Publisher(#[from] crate::PublishError),
    /// The Kafka client rejected its settings.
    #[error("cannot create the Kafka producer")]
    Producer(#[source] rdkafka::error::KafkaError),
    /// `outbox_partitions` lacks rows, and the relay's role may not insert them.
    #[error(
        "outbox_partitions lacks its rows, as after pg_dump --schema-only or TRUNCATE; as the owner: {INSERT_PARTITIONS}"
    )]
    PartitionsMissing,
}

impl Error {
    pub(crate) fn unresponsive() -> Self {
        let error = io::Error::new(io::ErrorKind::TimedOut, "database unresponsive");
        Self::Database(error.into())
    }

    /// Returns whether the same call may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            // Class 22 is wrong data, class 23 a violated constraint.
            Self::Database(error) => !error
                .as_database_error()
                .and_then(sqlx::error::DatabaseError::code)
                .is_some_and(|code| code.starts_with("22") || code.starts_with("23")),
            Self::Publisher(_) => true,
            Self::VersionTaken { .. }
            | Self::PayloadNotAnObject { .. }
            | Self::NotJson { .. }
            | Self::LeaseTooShort { .. }
            | Self::LibraryTooOld { .. }
            | Self::PartitionsMissing
            | Self::Producer(_) => false,
        }
    }
}
