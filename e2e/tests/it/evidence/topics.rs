//! The contents of the topics, and what must be true of each event there.

use std::collections::BTreeSet;

use serde_json::Value;
use tercet_inspect::{audit::TopicSource, topics};
use tercet_testbed::kafka::{self, Record};
use uuid::Uuid;

/// Headers that every consumer relies on.
const ALWAYS: [(&str, &str); 2] = [
    ("ce_specversion", "1.0"),
    ("content-type", "application/json"),
];

/// Everything on the topics.
pub(super) struct Topics {
    /// By service.
    read: Vec<(String, Vec<Record>)>,
}

/// The same for one order.
pub(super) struct OfOrder {
    topics: Topics,
    order_id: Uuid,
    sagas: Vec<Uuid>,
}

impl Topics {
    pub(super) async fn read(source: &TopicSource) -> Self {
        let TopicSource::Kafka { brokers, prefix } = source else {
            panic!("this test needs a broker that stores its records");
        };
        let mut read = Vec::new();
        for topic in topics::names(prefix) {
            let records = kafka::read_all_from(brokers, &topic).await.unwrap();
            read.push((topic, records));
        }
        Self { read }
    }

    pub(super) fn of(self, order_id: Uuid, sagas: Vec<Uuid>) -> OfOrder {
        OfOrder {
            topics: self,
            order_id,
            sagas,
        }
    }
}

impl OfOrder {
    /// The events of one aggregate of the order in version order, which is the order of their first
    /// publication.
    pub(super) fn events_of(&self, service: &str, aggregate_id: Uuid) -> Vec<String> {
        let end = format!(".{service}.events.v1");
        let (topic, records) = self
            .topics
            .read
            .iter()
            .find(|(topic, _)| topic.ends_with(&end))
            .unwrap();
        let key = aggregate_id.to_string();
        let mut seen = BTreeSet::new();
        let first = records
            .iter()
            .filter(|record| record.key.as_ref() == Some(&key))
            // Publication is at least once, so a duplicate may appear at any time.
            .filter(|record| seen.insert(record.headers["ce_id"].clone()));
        let mut lines = Vec::new();
        for (index, record) in first.enumerate() {
            let what = format!("{topic} {key} {}", record.headers["ce_type"]);
            assert_eq!(
                header(record, "ce_aggregateversion"),
                (index + 1).to_string(),
                "{what}"
            );
            check(record, service, self.order_id, &what);
            lines.extend(line(record, &self.sagas, &what));
        }
        lines
    }
}

fn check(record: &Record, service: &str, order_id: Uuid, what: &str) {
    for (name, value) in ALWAYS {
        assert_eq!(header(record, name), value, "{what}: {name}");
    }
    assert_eq!(
        header(record, "ce_source"),
        format!("//tercet/{service}"),
        "{what}"
    );
    assert_eq!(
        header(record, "ce_subject"),
        record.key.clone().unwrap(),
        "{what}"
    );
    assert!(
        header(record, "ce_type").starts_with("tercet.events.v1."),
        "{what}"
    );
    header(record, "ce_id").parse::<Uuid>().expect(what);
    assert!(header(record, "ce_time").ends_with('Z'), "{what}");

    let body: Value = serde_json::from_slice(&record.payload).expect(what);
    assert_eq!(body["orderId"], order_id.to_string(), "{what}: {body}");
    assert!(
        body["occurredAt"]
            .as_str()
            .is_some_and(|at| at.ends_with('Z')),
        "{what}: {body}"
    );
}

/// The event's name and the command that it completes; nothing if it only informs.
fn line(record: &Record, sagas: &[Uuid], what: &str) -> Option<String> {
    let name = header(record, "ce_type").rsplit('.').next()?.to_owned();
    let Some(command) = record.headers.get("ce_commandid") else {
        assert!(
            !record.headers.contains_key("ce_outcome"),
            "{what}: an outcome of no command"
        );
        return Some(name);
    };
    let saga = header(record, "ce_sagaid");
    assert!(sagas.contains(&saga.parse().unwrap()), "{what}");
    assert_eq!(header(record, "ce_correlationid"), saga, "{what}");
    let step = command.strip_prefix(&format!("{saga}:")).expect(what);
    match header(record, "ce_outcome") {
        "final" => Some(format!("{name} ← {step}")),
        "info" => None,
        other => panic!("{what}: ce_outcome {other}"),
    }
}

fn header<'a>(record: &'a Record, name: &str) -> &'a str {
    record
        .headers
        .get(name)
        .unwrap_or_else(|| panic!("no header {name}: {:?}", record.headers))
}
