//! Stores a record whose value is published as it is given.

use std::collections::BTreeMap;

use sqlx::{PgConnection, types::Json};
use uuid::Uuid;

use crate::{Error, enqueue::VERSION_CONSTRAINT};

/// The value of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Content {
    /// The value is published byte for byte.
    Bytes {
        /// The header `content-type`, such as `application/protobuf`.
        content_type: String,
        /// The bytes to publish, which may be empty.
        value: Vec<u8>,
    },
    /// The record has no value, which deletes its key in a compacted topic.
    Tombstone,
}

/// A record to store. Unlike a [`NewEvent`](crate::NewEvent), it may have any value, and nothing is added to that.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewRecord {
    /// The event's id, which is `ce_id` on the topic. Default: a new id.
    pub event_id: Uuid,
    /// The kind of aggregate.
    pub aggregate_type: String,
    /// The aggregate's id, and the record's key.
    pub aggregate_id: String,
    /// The event's number within its aggregate. Default: `None`, with which the outbox counts the aggregate's versions.
    pub aggregate_version: Option<i64>,
    /// The topic that the record is published to.
    pub topic: String,
    /// The event's type, which is `ce_type` on the topic.
    pub event_type: String,
    /// The record's value.
    pub content: Content,
    /// The record's own headers. Default: none.
    pub headers: BTreeMap<String, String>,
}

impl NewRecord {
    /// Creates a record about an aggregate, such as `("order", "order-7")`.
    pub fn new(
        (aggregate_type, aggregate_id): (&str, &str),
        topic: &str,
        event_type: &str,
        content: Content,
    ) -> Self {
        Self {
            event_id: Uuid::now_v7(),
            aggregate_type: aggregate_type.to_owned(),
            aggregate_id: aggregate_id.to_owned(),
            aggregate_version: None,
            topic: topic.to_owned(),
            event_type: event_type.to_owned(),
            content,
            headers: BTreeMap::new(),
        }
    }
}

/// Stores `record` in the caller's transaction, as [`enqueue`](crate::enqueue) does, and returns its version. It needs
/// [`RECORDS_SCHEMA`](crate::RECORDS_SCHEMA), and is refused while Debezium publishes.
pub async fn enqueue_record(conn: &mut PgConnection, record: NewRecord) -> Result<i64, Error> {
    let (value, content_type) = match record.content {
        Content::Bytes {
            content_type,
            value,
        } => (Some(value), Some(content_type)),
        Content::Tombstone => (None, None),
    };
    let append =
        sqlx::query_scalar("SELECT outbox_append_record($1, $2, $3, $4, $5, $6, $7, $8, $9)")
            .bind(record.event_id)
            .bind(&record.aggregate_type)
            .bind(&record.aggregate_id)
            .bind(record.aggregate_version)
            .bind(record.topic)
            .bind(record.event_type)
            .bind(value)
            .bind(content_type)
            .bind(Json(record.headers));
    match (append.fetch_one(conn).await, record.aggregate_version) {
        (Err(sqlx::Error::Database(error)), Some(aggregate_version))
            if error.constraint() == Some(VERSION_CONSTRAINT) =>
        {
            Err(Error::VersionTaken {
                aggregate_type: record.aggregate_type,
                aggregate_id: record.aggregate_id,
                aggregate_version,
            })
        }
        (result, _) => Ok(result?),
    }
}
