//! A pending event, and the Kafka record that is made from it.

use std::collections::BTreeMap;

use md5::{Digest as _, Md5};
use serde_json::Value;
use sqlx::{FromRow, Row as _, postgres::PgRow, types::Json};
use uuid::Uuid;

use crate::{Appended, Record};

/// The aggregate. Its events are published in order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Aggregate {
    pub(crate) kind: String,
    pub(crate) id: String,
}

/// One row of `outbox_pending` with its event.
#[derive(Debug, Clone)]
pub(crate) struct Row {
    pub(crate) id: i64,
    pub(crate) partition: i16,
    pub(crate) attempts: i32,
    /// It was sent before, and not acknowledged.
    pub(crate) is_retry: bool,
    pub(crate) aggregate_type: String,
    pub(crate) aggregate_id: String,
    pub(crate) aggregate_version: i64,
    /// The version before it, if that is pending in the same snapshot, and its row number.
    pub(crate) previous: Option<i64>,
    pub(crate) previous_id: Option<i64>,
    pub(crate) event_id: Uuid,
    pub(crate) topic: String,
    pub(crate) event_type: String,
    pub(crate) payload: String,
    pub(crate) headers: Headers,
    /// RFC 3339, from the database's clock.
    pub(crate) created_at: String,
}

impl FromRow<'_, PgRow> for Row {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: row.try_get("id")?,
            partition: row.try_get("partition")?,
            attempts: row.try_get("attempts")?,
            is_retry: row.try_get("is_retry")?,
            aggregate_type: row.try_get("aggregate_type")?,
            aggregate_id: row.try_get("aggregate_id")?,
            aggregate_version: row.try_get("aggregate_version")?,
            previous: row.try_get("previous")?,
            previous_id: row.try_get("previous_id")?,
            event_id: row.try_get("event_id")?,
            topic: row.try_get("topic")?,
            event_type: row.try_get("event_type")?,
            payload: row.try_get("payload")?,
            headers: row.try_get::<Json<Value>, _>("headers")?.into(),
            created_at: row.try_get("created_at")?,
        })
    }
}

/// The event's own headers. `outbox_append` accepts any JSON, and one event must not prevent a read of all
/// others. So a value that is not a string is sent as JSON text.
#[derive(Debug, Clone, Default)]
pub(crate) struct Headers(pub(crate) BTreeMap<String, String>);

impl From<Json<Value>> for Headers {
    fn from(Json(headers): Json<Value>) -> Self {
        let Value::Object(headers) = headers else {
            return Self::default();
        };
        let text = |value| match value {
            Value::String(text) => text,
            other => other.to_string(),
        };
        let headers = headers.into_iter();
        Self(headers.map(|(name, value)| (name, text(value))).collect())
    }
}

impl From<Appended> for Row {
    /// An event that this process has committed, as the table has it.
    fn from(Appended { id, event }: Appended) -> Self {
        let written = event.payload.get("occurredAt").and_then(Value::as_str);
        Self {
            id,
            partition: partition(&event.aggregate_id),
            attempts: 0,
            is_retry: false,
            aggregate_type: event.aggregate_type,
            aggregate_id: event.aggregate_id,
            aggregate_version: event.aggregate_version,
            previous: None,
            previous_id: None,
            event_id: event.event_id,
            topic: event.topic,
            event_type: event.event_type,
            created_at: written.unwrap_or_default().to_owned(),
            payload: event.payload.to_string(),
            headers: Headers(event.headers),
        }
    }
}

/// The SQL function `outbox_partition`.
fn partition(aggregate_id: &str) -> i16 {
    let [first, ..]: [u8; 16] = Md5::digest(aggregate_id).into();
    i16::from(first & 31)
}

impl Row {
    pub(crate) fn aggregate(&self) -> Aggregate {
        Aggregate {
            kind: self.aggregate_type.clone(),
            id: self.aggregate_id.clone(),
        }
    }

    /// The record in CloudEvents' binary mode for Kafka. The attributes set here replace headers of the event
    /// with the same names.
    pub(crate) fn into_record(self, options: &crate::RelayOptions) -> Record {
        let source = &options.source;
        let schema_base = &options.schema_base;
        let mut headers = options.headers.clone();
        headers.extend(self.headers.0);
        let attributes = [
            ("ce_specversion", "1.0".to_owned()),
            ("ce_id", self.event_id.to_string()),
            ("ce_source", source.to_owned()),
            ("ce_subject", self.aggregate_id.clone()),
            ("ce_time", self.created_at),
            ("ce_dataschema", format!("{schema_base}{}", self.event_type)),
            ("ce_type", self.event_type),
            ("ce_aggregatetype", self.aggregate_type),
            // A CloudEvents integer has 32 bits, so the version is a decimal string.
            ("ce_aggregateversion", self.aggregate_version.to_string()),
            ("content-type", "application/json".to_owned()),
        ];
        headers.extend(attributes.map(|(name, value)| (name.to_owned(), value)));
        Record {
            topic: self.topic,
            key: self.aggregate_id,
            payload: self.payload.into_bytes(),
            headers,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::partition;

    /// `partition_of_an_aggregate_never_changes` has the same pairs.
    #[test]
    fn partition_is_that_of_the_database() {
        for (aggregate, expected) in [
            ("", 20),
            ("a", 12),
            ("order-1", 14),
            ("0190a6c0-0000-7000-8000-000000000001", 2),
        ] {
            assert_eq!(partition(aggregate), expected, "{aggregate:?}");
        }
    }
}
