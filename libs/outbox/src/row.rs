//! A pending event, and the Kafka record that is made from it.

use std::{borrow::Cow, collections::BTreeMap};

use md5::{Digest as _, Md5};
use serde_json::{Value, value::RawValue};
use sqlx::{FromRow, Row as _, postgres::PgRow};
use uuid::Uuid;

use crate::{Appended, Record, cloud_events, publisher::CONTENT_TYPE};

/// About what the other columns of a row take.
pub(crate) const OTHER_BYTES: usize = 256;
const JSON: Cow<'static, str> = Cow::Borrowed("application/json");

/// The aggregate. Its events are published in order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Aggregate {
    pub(crate) kind: String,
    pub(crate) id: String,
}

/// An amount of events. A limit is reached as soon as one of its two parts is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Size {
    pub(crate) events: usize,
    pub(crate) bytes: usize,
}

impl Size {
    pub(crate) fn is_empty(self) -> bool {
        self.events == 0 || self.bytes == 0
    }

    pub(crate) fn is_at_most_half_of(self, max: Self) -> bool {
        self.events <= max.events / 2 && self.bytes <= max.bytes / 2
    }

    pub(crate) fn min(self, other: Self) -> Self {
        self.combine(other, usize::min)
    }

    fn combine(self, other: Self, each: fn(usize, usize) -> usize) -> Self {
        Self {
            events: each(self.events, other.events),
            bytes: each(self.bytes, other.bytes),
        }
    }
}

impl std::ops::Add for Size {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        self.combine(other, usize::saturating_add)
    }
}

impl std::ops::Sub for Size {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self.combine(other, usize::saturating_sub)
    }
}

/// One row of `outbox_pending` with its event.
#[derive(Debug, Clone, Default)]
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
    pub(crate) payload: Vec<u8>,
    /// `None` for a tombstone.
    pub(crate) content_type: Option<Cow<'static, str>>,
    /// Of payload and headers, and [`OTHER_BYTES`].
    pub(crate) bytes: usize,
    pub(crate) headers: Headers,
    /// RFC 3339, from the database's clock.
    pub(crate) created_at: String,
}

impl FromRow<'_, PgRow> for Row {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let (payload, content_type) = if let Some::<&str>(json) = row.try_get("payload")? {
            (json.as_bytes(), Some(JSON))
        } else {
            let (value, content_type): (Option<&[u8]>, Option<String>) =
                (row.try_get("value")?, row.try_get("content_type")?);
            (value.unwrap_or_default(), content_type.map(Cow::Owned))
        };
        let headers: &str = row.try_get("headers")?;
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
            payload: payload.to_vec(),
            content_type,
            bytes: payload.len() + headers.len() + OTHER_BYTES,
            headers: Headers::parse(headers),
            created_at: row.try_get("created_at")?,
        })
    }
}

/// The event's own headers. `outbox_append` accepts any JSON, and one event must not prevent a read of all
/// others. So a value that is not a string is sent as JSON text, and a header that is null is left out.
#[derive(Debug, Clone, Default)]
pub(crate) struct Headers(pub(crate) BTreeMap<String, String>);

impl Headers {
    fn parse(json: &str) -> Self {
        // Raw, because PostgreSQL stores numbers and depths that a `Value` cannot have.
        let headers: BTreeMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
        let text = |raw: &RawValue| match serde_json::from_str(raw.get()) {
            Ok(Value::Null) => None,
            Ok(Value::String(text)) => Some(text),
            Ok(other) => Some(other.to_string()),
            Err(_) => Some(raw.get().to_owned()),
        };
        Self(
            headers
                .into_iter()
                .filter_map(|(name, value)| Some((name, text(value)?)))
                .collect(),
        )
    }
}

impl From<Appended> for Row {
    /// An event that this process has committed, as the table has it.
    fn from(Appended { id, event }: Appended) -> Self {
        let written = event.payload.get("occurredAt").and_then(Value::as_str);
        let payload = event.payload.to_string().into_bytes();
        let headers = event
            .headers
            .iter()
            .map(|(name, value)| name.len() + value.len());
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
            bytes: payload.len() + headers.sum::<usize>() + OTHER_BYTES,
            payload,
            content_type: Some(JSON),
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
    pub(crate) fn size(&self) -> Size {
        Size {
            events: 1,
            bytes: self.bytes,
        }
    }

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
        headers.extend(cloud_events::with_valid_names(self.headers.0));
        let event_type = cloud_events::valid_type(self.event_type);
        let attributes = [
            ("ce_specversion", "1.0".to_owned()),
            ("ce_id", self.event_id.to_string()),
            ("ce_source", source.to_owned()),
            ("ce_subject", self.aggregate_id.clone()),
            ("ce_time", self.created_at),
            (
                "ce_dataschema",
                cloud_events::schema(schema_base, &event_type),
            ),
            ("ce_type", event_type),
            ("ce_aggregatetype", self.aggregate_type),
            // A CloudEvents integer has 32 bits, so the version is a decimal string.
            ("ce_aggregateversion", self.aggregate_version.to_string()),
        ];
        headers.extend(attributes.map(|(name, value)| (name.to_owned(), value)));
        if self.aggregate_id.is_empty() {
            // CloudEvents has no empty subject.
            headers.remove("ce_subject");
        }
        match self.content_type {
            Some(content_type) => {
                headers.insert(CONTENT_TYPE.to_owned(), content_type.into_owned())
            }
            None => headers.remove(CONTENT_TYPE),
        };
        Record {
            topic: self.topic,
            key: self.aggregate_id,
            payload: self.payload,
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
