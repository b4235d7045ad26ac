//! Stores a record whose value is published as it is given.

use std::collections::BTreeMap;

use sqlx::{PgConnection, types::Json};
use uuid::Uuid;

use crate::{Error, enqueue::VERSION_CONSTRAINT};

/// The value of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Content {
    /// Published byte for byte.
    Bytes {
        /// The header `content-type`, such as `application/protobuf`.
        content_type: String,
        /// May be empty.
        value: Vec<u8>,
    },
    /// No value, which deletes the key in a compacted topic.
    Tombstone,
}

/// Like a [`NewEvent`](crate::NewEvent), with any value. Nothing is added to it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewRecord {
    /// `ce_id`. Default: a new one.
    pub event_id: Uuid,
    /// The kind of aggregate.
    pub aggregate_type: String,
    /// The aggregate's id, and the record's key.
    pub aggregate_id: String,
    /// Default: `None`, with which the outbox counts the aggregate's versions.
    pub aggregate_version: Option<i64>,
    /// The topic.
    pub topic: String,
    /// `ce_type`.
    pub event_type: String,
    /// The value.
    pub content: Content,
    /// Further headers. Default: none.
    pub headers: BTreeMap<String, String>,
}

impl NewRecord {
    /// A record about an aggregate, such as `("order", "order-7")`.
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
