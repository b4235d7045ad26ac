//! A Kafka message with its CloudEvents headers (binary mode).

use std::collections::BTreeMap;

use uuid::Uuid;

/// The consumer adds this header to a record without a value, so that a dead letter keeps that fact too.
pub(crate) const TOMBSTONE: &str = "tercet_tombstone";

/// One message of a topic. If headers or the key are not UTF-8, they have replacement characters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Envelope {
    /// The topic that the message was read from.
    pub topic: String,
    /// The partition of the topic.
    pub partition: i32,
    /// The offset in the partition.
    pub offset: i64,
    /// The record's key: the aggregate's id.
    pub key: Option<String>,
    /// The record's value, byte for byte. It is empty for a tombstone; see [`value`](Self::value).
    pub payload: Vec<u8>,
    /// The record's headers. If a header is repeated, this has its last value.
    pub headers: BTreeMap<String, String>,
    /// Whether this is a dead letter that an operator redrives. Then its trace has long finished: link to it instead of
    /// continuing it.
    pub is_redriven: bool,
}

impl Envelope {
    /// Returns the value of the header with this name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }

    /// Returns the payload, or `None` for a tombstone. An empty value is no tombstone: a Protobuf message has no bytes
    /// if all its fields have their defaults.
    pub fn value(&self) -> Option<&[u8]> {
        (!self.headers.contains_key(TOMBSTONE)).then_some(&self.payload)
    }

    /// Returns the header `content-type`, such as `application/protobuf`.
    pub fn content_type(&self) -> Option<&str> {
        self.header("content-type")
    }

    /// Returns the id by which the inbox deduplicates: `ce_id` if that is a UUID. Any other id is unique only within
    /// its source, so it becomes a UUID (version 5) of `ce_source` and `ce_id`. `header("ce_id")` is the original.
    ///
    /// Returns `None` if a header that it needs is missing, empty or not text.
    pub fn ce_id(&self) -> Option<Uuid> {
        // Different bytes become the same replacement character, so two events could pass for duplicates.
        let text = |name: &str| {
            self.header(name)
                .filter(|value| !value.is_empty() && !value.contains(['\0', '\u{fffd}']))
        };
        self.uuid("ce_id").or_else(|| {
            let source = Uuid::new_v5(&Uuid::NAMESPACE_URL, text("ce_source")?.as_bytes());
            Some(Uuid::new_v5(&source, text("ce_id")?.as_bytes()))
        })
    }

    /// Returns the type of the payload, from the header `ce_type`.
    pub fn ce_type(&self) -> Option<&str> {
        self.header("ce_type")
    }

    /// Returns the saga whose command caused this event, from the header `ce_sagaid`.
    pub fn saga_id(&self) -> Option<Uuid> {
        self.uuid("ce_sagaid")
    }

    /// Returns the command that this event replies to, from the header `ce_commandid`. Returns `None` if the event is
    /// no reply.
    pub fn command_id(&self) -> Option<&str> {
        self.header("ce_commandid")
    }

    /// Returns whether the event is the final outcome of its command (`ce_outcome: final`), and not a progress report
    /// (`info` or anything else).
    pub fn is_final_outcome(&self) -> bool {
        self.header("ce_outcome") == Some("final")
    }

    /// Returns the id of the event's aggregate, from the header `ce_subject`.
    pub fn aggregate_id(&self) -> Option<&str> {
        self.header("ce_subject")
    }

    /// Returns the kind of the event's aggregate, from the header `ce_aggregatetype`.
    pub fn aggregate_type(&self) -> Option<&str> {
        self.header("ce_aggregatetype")
    }

    /// Returns the event's number within its aggregate, counted from 1, from the header `ce_aggregateversion`.
    pub fn aggregate_version(&self) -> Option<i64> {
        self.header("ce_aggregateversion")?.parse().ok()
    }

    /// Returns the sender's trace context, from the header `traceparent`.
    pub fn traceparent(&self) -> Option<&str> {
        self.header("traceparent")
    }

    /// Returns the saga's id, or else the record's key. As a [`Handler::ordering_key`](crate::Handler::ordering_key), it
    /// suits the replies to sagas.
    pub fn ordering_key(&self) -> &str {
        self.header("ce_sagaid")
            .or(self.key.as_deref())
            .unwrap_or_default()
    }

    fn uuid(&self, name: &str) -> Option<Uuid> {
        Uuid::try_parse(self.header(name)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn envelope(headers: &[(&str, &str)]) -> Envelope {
        Envelope {
            topic: "t".into(),
            partition: 0,
            offset: 7,
            key: Some("aggregate".into()),
            payload: Vec::new(),
            headers: headers
                .iter()
                .map(|(k, v)| ((*k).into(), (*v).into()))
                .collect(),
            is_redriven: false,
        }
    }

    #[test]
    fn invalid_headers_are_treated_as_missing() {
        let invalid = envelope(&[
            ("ce_id", "7"),
            ("ce_sagaid", ""),
            ("ce_aggregateversion", "two"),
        ]);
        assert_eq!(invalid.ce_id(), None);
        assert_eq!(invalid.saga_id(), None);
        assert_eq!(invalid.aggregate_version(), None);
    }

    /// Inbox rows store these values, so they must never change.
    #[test]
    fn derived_id_is_stable_and_a_uuid_is_kept() {
        let id = |id| envelope(&[("ce_source", "/billing"), ("ce_id", id)]).ce_id();
        let derived = "6613862c-b8b7-5e73-b9b0-c34e6d16653e";
        assert_eq!(id("42").unwrap().to_string(), derived);
        assert_eq!(id(derived).unwrap().to_string(), derived);
        for invalid in ["", "a\0", "a\u{fffd}"] {
            assert_eq!(id(invalid), None);
        }
    }

    #[test]
    fn only_outcome_final_is_final() {
        assert!(envelope(&[("ce_outcome", "final")]).is_final_outcome());
        assert!(!envelope(&[("ce_outcome", "info")]).is_final_outcome());
        assert!(!envelope(&[]).is_final_outcome());
    }

    #[test]
    fn messages_of_a_saga_share_an_ordering_key() {
        assert_eq!(envelope(&[("ce_sagaid", "saga")]).ordering_key(), "saga");
        assert_eq!(envelope(&[]).ordering_key(), "aggregate");
    }
}
