//! Reads the participant's topic.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    consumer::Consumer as _,
    error::KafkaResult,
    message::{BorrowedHeaders, BorrowedMessage, Headers as _},
    metadata::MetadataTopic,
};
use serde_json::Value;
use tercet_connect::kafka::KafkaConsumer;
use tercet_inspect::connect;
use tokio::task::spawn_blocking;

use super::trial::Sent;

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
const LEADER_PAUSE: Duration = Duration::from_millis(100);
/// After the last outcome, for events that must not come.
const QUIET: Duration = Duration::from_secs(1);

pub(super) struct Event {
    pub(super) key: String,
    pub(super) partition: i32,
    /// Its position among the events of its key, from 1. A duplicate has that of the first publication.
    pub(super) number: usize,
    headers: BTreeMap<String, String>,
    /// `Null` if it is no JSON.
    pub(super) body: Value,
}

/// A topic, from where it ended when it was opened.
pub(super) struct Topic {
    consumer: KafkaConsumer,
    pub(super) partitions: usize,
}

impl Topic {
    pub(super) async fn open(brokers: String, name: String) -> anyhow::Result<Self> {
        let open = move || {
            let consumer = connect::kafka_consumer(&brokers, &format!("{name}.check"), |_| {})?;
            let metadata = consumer.fetch_metadata(Some(&name), ANSWER_WITHIN);
            let metadata =
                metadata.with_context(|| format!("Kafka at {brokers} does not answer"))?;
            let mut ends = TopicPartitionList::new();
            for partition in metadata.topics().iter().flat_map(MetadataTopic::partitions) {
                let end = end_of(&consumer, &name, partition.id())?;
                ends.add_partition_offset(&name, partition.id(), Offset::Offset(end))?;
            }
            let partitions = ends.count();
            ensure!(partitions > 0, "Kafka at {brokers} has no topic {name}");
            consumer.assign(&ends)?;
            Ok(Self {
                consumer,
                partitions,
            })
        };
        spawn_blocking(open).await?
    }

    /// The events that have an ID of these commands in any header or in the key, so that one with wrong headers is
    /// found too. Waits until each stored outcome has come.
    pub(super) async fn read(self, sent: &[Sent], wait: Duration) -> anyhow::Result<Vec<Event>> {
        let ids = sent
            .iter()
            .flat_map(|sent| [&sent.context.saga_id, &sent.request.aggregate_id]);
        let ids: BTreeSet<_> = ids.cloned().collect();
        let outcomes = sent.iter().filter_map(|sent| sent.outcome.as_ref());
        let outcomes: BTreeSet<_> = outcomes.map(|outcome| outcome.event_id.clone()).collect();
        let read = move || {
            let mut events = Vec::new();
            let mut missing = outcomes.clone();
            let mut deadline = Instant::now() + if missing.is_empty() { QUIET } else { wait };
            while let Some(left) = deadline.checked_duration_since(Instant::now()) {
                let Some(Ok(message)) = self.consumer.poll(left.min(QUIET)) else {
                    continue;
                };
                let event = Event::from(&message);
                if missing.remove(event.id()) && missing.is_empty() {
                    deadline = Instant::now() + QUIET;
                }
                // A command's ID begins with that of its saga.
                let has_id = |value: &String| value.split(':').any(|part| ids.contains(part));
                if outcomes.contains(event.id())
                    || event.headers.values().chain([&event.key]).any(has_id)
                {
                    events.push(event);
                }
            }
            number(&mut events);
            events
        };
        Ok(spawn_blocking(read).await?)
    }
}

/// A participant that has just started may have created its topic, whose partitions have no leader yet.
fn end_of(consumer: &KafkaConsumer, topic: &str, partition: i32) -> KafkaResult<i64> {
    let deadline = Instant::now() + ANSWER_WITHIN;
    loop {
        match consumer.fetch_watermarks(topic, partition, ANSWER_WITHIN) {
            Err(_) if Instant::now() < deadline => std::thread::sleep(LEADER_PAUSE),
            watermarks => return watermarks.map(|(_, end)| end),
        }
    }
}

fn number(events: &mut [Event]) {
    let mut by_key: HashMap<String, HashMap<String, usize>> = HashMap::new();
    for event in events {
        let numbers = by_key.entry(event.key.clone()).or_default();
        let next = numbers.len() + 1;
        event.number = *numbers.entry(event.id().to_owned()).or_insert(next);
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
            number: 0,
            headers: headers
                .map(|header| (header.key.to_owned(), text(header.value)))
                .collect(),
            body: serde_json::from_slice(message.payload().unwrap_or_default()).unwrap_or_default(),
        }
    }
}

impl Event {
    /// Empty if it is missing.
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    pub(super) fn id(&self) -> &str {
        self.header("ce_id")
    }

    pub(super) fn event_type(&self) -> &str {
        self.header("ce_type")
    }
}

/// The partition that Kafka's Java client chooses for a key.
pub(super) fn partition_of(key: &str, partitions: usize) -> usize {
    const SEED: u32 = 0x9747_b28c;
    const M: u32 = 0x5bd1_e995;
    let (words, rest) = key.as_bytes().as_chunks();
    let mut hash = SEED ^ u32::try_from(key.len()).unwrap_or_default();
    for word in words {
        let mixed = u32::from_le_bytes(*word).wrapping_mul(M);
        hash = hash.wrapping_mul(M) ^ (mixed ^ (mixed >> 24)).wrapping_mul(M);
    }
    if !rest.is_empty() {
        let tail = rest
            .iter()
            .rfold(0, |tail, byte| (tail << 8) | u32::from(*byte));
        hash = (hash ^ tail).wrapping_mul(M);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(M);
    ((hash ^ (hash >> 15)) & 0x7fff_ffff) as usize % partitions
}
