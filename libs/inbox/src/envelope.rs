//! A Kafka message with its CloudEvents headers (binary mode).

use std::collections::BTreeMap;

use uuid::Uuid;

/// One message of a topic. If headers or the key are not UTF-8, they have replacement characters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Envelope {
    /// The topic.
    pub topic: String,
    /// The partition of the topic.
    pub partition: i32,
    /// The offset in the partition.
    pub offset: i64,
    /// The record's key: the aggregate's id.
    pub key: Option<String>,
    /// The event's body; empty for a tombstone.
    pub payload: Vec<u8>,
    /// All headers. Of a repeated one, the last.
    pub headers: BTreeMap<String, String>,
    /// It is a dead letter that an operator redrives. Its trace has long finished: link to it instead of
    /// continuing it.
    pub is_redriven: bool,
}

impl Envelope {
    /// The header with this name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }

    /// `ce_id`: the event's id, by which the inbox deduplicates. `None` if it is missing or not a UUID.
    pub fn ce_id(&self) -> Option<Uuid> {
        self.uuid("ce_id")
    }

    /// `ce_type`: the type of the payload.
    pub fn ce_type(&self) -> Option<&str> {
        self.header("ce_type")
    }

    /// `ce_sagaid`: the saga whose command caused this event.
    pub fn saga_id(&self) -> Option<Uuid> {
        self.uuid("ce_sagaid")
    }

    /// `ce_commandid`: the command whose outcome this event is. `None` if it is not an outcome.
    pub fn command_id(&self) -> Option<&str> {
        self.header("ce_commandid")
    }

    /// Whether the event is the final outcome of its command (`ce_outcome: final`), and not a progress report
    /// (`info` or anything else).
    pub fn is_final_outcome(&self) -> bool {
        self.header("ce_outcome") == Some("final")
    }

    /// `ce_subject`: the id of the event's aggregate.
    pub fn aggregate_id(&self) -> Option<&str> {
        self.header("ce_subject")
    }

    /// `ce_aggregatetype`: the kind of aggregate.
    pub fn aggregate_type(&self) -> Option<&str> {
        self.header("ce_aggregatetype")
    }

    /// `ce_aggregateversion`: the event's number within its aggregate, from 1.
    pub fn aggregate_version(&self) -> Option<i64> {
        self.header("ce_aggregateversion")?.parse().ok()
    }

    /// `traceparent`: the trace context of the sender.
    pub fn traceparent(&self) -> Option<&str> {
        self.header("traceparent")
    }

    /// The saga's id, or else the record's key: the default of [`Handler::ordering_key`](crate::Handler::ordering_key).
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
