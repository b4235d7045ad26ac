//! The rules for events: "Stored outcome", "Topics" and "Headers" of docs/protocol.md.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    consumer::Consumer as _,
    message::{BorrowedHeaders, BorrowedMessage, Headers as _},
    metadata::MetadataTopic,
};
use serde_json::Value;
use tercet_connect::kafka::KafkaConsumer;
use tercet_contracts::command::{
    COMMAND_ID_HEADER, CORRELATION_ID_HEADER, FINAL, INFO, OUTCOME_HEADER, SAGA_ID_HEADER,
};
use tercet_inspect::connect;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::task::spawn_blocking;
use uuid::Uuid;

use super::step::Outcome;

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// After the last outcome, for events that must not come.
const QUIET: Duration = Duration::from_secs(1);
const VERSION: &str = "ce_aggregateversion";

type Check = fn(&[Outcome], &[Event]) -> Result<(), String>;

/// A header, what it must be in words, and whether a value is that.
type HeaderRule<'a> = (&'a str, &'a str, &'a dyn Fn(&str) -> bool);

pub(super) const RULES: [(&str, Check); 3] = [
    (
        "each outcome is published as it is stored, and no other",
        published,
    ),
    ("each event has the protocol's headers", headers),
    ("an aggregate's versions come in order, from 1", versions),
];

pub(super) struct Event {
    key: String,
    partition: i32,
    headers: BTreeMap<String, String>,
    /// `None` if it is no JSON.
    body: Option<Value>,
}

/// A topic, from where it ended when it was opened.
pub(super) struct Topic(KafkaConsumer);

impl Topic {
    pub(super) async fn open(brokers: String, name: String) -> anyhow::Result<Self> {
        let open = move || {
            let consumer = connect::kafka_consumer(&brokers, &format!("{name}.check"), |_| {})?;
            let metadata = consumer.fetch_metadata(Some(&name), ANSWER_WITHIN);
            let metadata =
                metadata.with_context(|| format!("Kafka at {brokers} does not answer"))?;
            let mut ends = TopicPartitionList::new();
            for partition in metadata.topics().iter().flat_map(MetadataTopic::partitions) {
                let (_, end) = consumer.fetch_watermarks(&name, partition.id(), ANSWER_WITHIN)?;
                ends.add_partition_offset(&name, partition.id(), Offset::Offset(end))?;
            }
            ensure!(ends.count() > 0, "Kafka at {brokers} has no topic {name}");
            consumer.assign(&ends)?;
            Ok(Self(consumer))
        };
        spawn_blocking(open).await?
    }

    /// The events that name one of these sagas anywhere, so that one with wrong headers is found too.
    pub(super) async fn replies(
        self,
        outcomes: &[Outcome],
        wait: Duration,
    ) -> anyhow::Result<Vec<Event>> {
        let sagas: BTreeSet<_> = outcomes
            .iter()
            .map(|it| it.command.saga_id.clone())
            .collect();
        let ids: BTreeSet<_> = outcomes
            .iter()
            .map(|it| it.stored.event_id.clone())
            .collect();
        let read = move || {
            let (mut events, mut missing, mut deadline) =
                (Vec::new(), ids.clone(), Instant::now() + wait);
            while let Some(left) = deadline.checked_duration_since(Instant::now()) {
                let Some(Ok(message)) = self.0.poll(left.min(QUIET)) else {
                    continue;
                };
                let event = Event::from(&message);
                let names_a_saga = |value: &String| sagas.iter().any(|it| value.contains(it));
                if missing.remove(event.header("ce_id")) && missing.is_empty() {
                    deadline = Instant::now() + QUIET;
                }
                if ids.contains(event.header("ce_id")) || event.headers.values().any(names_a_saga) {
                    events.push(event);
                }
            }
            events
        };
        Ok(spawn_blocking(read).await?)
    }
}

impl From<&BorrowedMessage<'_>> for Event {
    fn from(message: &BorrowedMessage<'_>) -> Self {
        let text =
            |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
        let headers = message
            .headers()
            .into_iter()
            .flat_map(BorrowedHeaders::iter);
        Self {
            key: text(message.key()),
            partition: message.partition(),
            headers: headers
                .map(|it| (it.key.to_owned(), text(it.value)))
                .collect(),
            body: serde_json::from_slice(message.payload().unwrap_or_default()).ok(),
        }
    }
}

impl Event {
    /// Empty if it is missing.
    fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }
}

fn published(outcomes: &[Outcome], events: &[Event]) -> Result<(), String> {
    if outcomes.is_empty() {
        return Err("no command had an outcome".to_owned());
    }
    for Outcome { command, stored } in outcomes {
        let (id, name) = (&stored.event_id, &stored.event_type);
        let found = events.iter().find(|it| it.header("ce_id") == id);
        let event = found.ok_or_else(|| format!("{name} {id} did not come on the topic"))?;
        let body = serde_json::from_str(&stored.payload)
            .ok()
            .filter(Value::is_object);
        if body.is_none() || body != event.body || event.header("ce_type") != name {
            return Err(format!(
                "{name} {id} is no JSON object, or differs from the stored one"
            ));
        }
        for (header, value) in [
            (SAGA_ID_HEADER, &command.saga_id),
            (COMMAND_ID_HEADER, &command.command_id),
        ] {
            if stored.headers.get(header) != Some(value) || event.header(header) != value {
                return Err(format!(
                    "{name} or its stored copy lacks {header} = {value}"
                ));
            }
        }
        let is_final = |it: &&Event| {
            it.header(COMMAND_ID_HEADER) == command.command_id && it.header(OUTCOME_HEADER) == FINAL
        };
        let finals: BTreeSet<_> = events
            .iter()
            .filter(is_final)
            .map(|it| it.header("ce_id"))
            .collect();
        if finals != BTreeSet::from([id.as_str()]) {
            return Err(format!(
                "{} has {} final events, and {id} must be the only one",
                command.command_id,
                finals.len()
            ));
        }
    }
    Ok(())
}

fn headers(_: &[Outcome], events: &[Event]) -> Result<(), String> {
    for event in events {
        let (name, saga_id) = (event.header("ce_type"), event.header(SAGA_ID_HEADER));
        let schema = format!("urn:tercet:schema:{name}");
        let is_uuid = |it: &str| Uuid::try_parse(it).is_ok();
        let is_time = |it: &str| OffsetDateTime::parse(it, &Rfc3339).is_ok();
        let rules: [HeaderRule<'_>; 12] = [
            ("ce_specversion", "1.0", &|it| it == "1.0"),
            ("content-type", "application/json", &|it| {
                it == "application/json"
            }),
            ("ce_id", "a UUID", &is_uuid),
            ("ce_dataschema", &schema, &|it| it == schema),
            ("ce_source", "//PREFIX/NAME", &|it| it.starts_with("//")),
            ("ce_installation", "a UUID", &|it| {
                it.is_empty() || is_uuid(it)
            }),
            ("ce_aggregatetype", "a name", &|it| !it.is_empty()),
            ("ce_subject", "the record's key", &|it| {
                !it.is_empty() && it == event.key
            }),
            (VERSION, "a number", &|it| it.parse::<i64>().is_ok()),
            ("ce_time", "a time in RFC 3339", &is_time),
            (CORRELATION_ID_HEADER, SAGA_ID_HEADER, &|it| it == saga_id),
            (OUTCOME_HEADER, "final or info", &|it| {
                it == FINAL || it == INFO
            }),
        ];
        if let Some((header, expected, _)) = rules
            .iter()
            .find(|(header, _, is_valid)| !is_valid(event.header(header)))
        {
            return Err(format!(
                "{header} of {name} is {:?}, not {expected}",
                event.header(header)
            ));
        }
    }
    seen(events)
}

fn versions(_: &[Outcome], events: &[Event]) -> Result<(), String> {
    let (mut latest, mut ids) = (BTreeMap::new(), BTreeSet::new());
    for event in events.iter().filter(|it| ids.insert(it.header("ce_id"))) {
        let (key, version) = (&event.key, event.header(VERSION));
        let (partition, next) = latest.entry(key).or_insert((event.partition, 0));
        *next += 1;
        if *partition != event.partition {
            return Err(format!("the events of {key} are in several partitions"));
        }
        if version != next.to_string() {
            return Err(format!("event {next} of {key} has the version {version:?}"));
        }
    }
    seen(events)
}

fn seen(events: &[Event]) -> Result<(), String> {
    (!events.is_empty())
        .then_some(())
        .ok_or_else(|| "no event came".to_owned())
}
