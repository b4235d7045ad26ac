//! Reads all services' topics from given offsets, in large batches, for the order history. It joins no consumer group.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    consumer::Consumer as _,
    error::KafkaResult,
    message::{BorrowedMessage, Headers as _},
};
use serde::Deserialize;
use tercet_connect::kafka::{KafkaConsumer, KafkaSettings};
use tercet_inbox::{ConsumerOptions, OpenTransactionCheck};
use tercet_model::installation::{HEADER, is_foreign};
use tercet_order_model::Service;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::sync::{mpsc, watch};
use uuid::Uuid;

use crate::{
    domain::back_office::history::{Event, Position},
    error::BoxError,
};

const BATCH_TIME: Duration = Duration::from_millis(500);
const BATCH_RECORDS_MAX: u64 = 1000;
const METADATA_EVERY: Duration = Duration::from_secs(30);
const CHECK_EVERY: Duration = Duration::from_secs(5);
const METADATA_TIMEOUT: Duration = Duration::from_secs(5);
/// Several times an order with the most lines.
const PAYLOAD_BYTES_MAX: usize = 32 * 1024;

/// The next offset by `topic/partition`, and the timestamp of the record before it by `topic/partition/at`.
pub(crate) type Offsets = BTreeMap<String, i64>;

#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) events: Vec<Event>,
    /// With those that are no events of ours.
    pub(crate) records: u64,
    /// Of all partitions, after this batch.
    pub(crate) offsets: Offsets,
}

#[derive(Debug, Clone)]
pub(crate) struct TopicReader {
    pub(crate) kafka: KafkaSettings,
    pub(crate) brokers: String,
    /// librdkafka requires one.
    pub(crate) group: String,
    pub(crate) topics: BTreeMap<Service, String>,
    /// Of the order database. The participants' databases have other ones.
    pub(crate) installation: Uuid,
    pub(crate) instance_id: String,
    /// An error while a producer's open transaction hides records.
    pub(crate) health: watch::Sender<Result<(), String>>,
}

pub(crate) type Batches = mpsc::Receiver<Result<Batch, BoxError>>;

impl TopicReader {
    /// Reads on a thread until the receiver is dropped. The channel ends after an error, and when partitions or
    /// credentials have changed.
    pub(crate) fn start(self, offsets: Offsets) -> Batches {
        let (batches, receiver) = mpsc::channel(1);
        std::thread::spawn(move || {
            let read = self.read(offsets, &batches);
            self.set_health(Ok(()));
            if let Err(error) = read {
                let _ = batches.blocking_send(Err(error));
            }
        });
        receiver
    }

    fn read(
        &self,
        mut offsets: Offsets,
        batches: &mpsc::Sender<Result<Batch, BoxError>>,
    ) -> Result<(), BoxError> {
        let credentials = self.kafka.version();
        let mut config = self.kafka.client_config(&self.brokers);
        config
            .set("group.id", &self.group)
            .set("enable.auto.commit", "false")
            .set("auto.offset.reset", "earliest")
            // Two fetches a second instead of one for each event.
            .set("fetch.min.bytes", "1000000")
            .set("fetch.wait.max.ms", BATCH_TIME.as_millis().to_string())
            .set("queued.max.messages.kbytes", "8192")
            // A backlog fills that queue. By default, fetching then pauses for longer than saving all of it takes.
            .set("fetch.queue.backoff.ms", "50");
        let consumer = self.kafka.consumer(&config)?;
        let partitions = self.partitions(&consumer)?;
        let mut assignment = TopicPartitionList::new();
        for (topic, partition) in &partitions {
            // The last record is read again, because it shows whether this is still the same topic.
            let start = match offsets.get(&format!("{topic}/{partition}")) {
                Some(next @ 1..) => Offset::Offset(next - 1),
                _ => Offset::Beginning,
            };
            assignment.add_partition_offset(topic, *partition, start)?;
        }
        consumer.assign(&assignment)?;
        let mut options =
            ConsumerOptions::new(&self.brokers, &self.group, Vec::new(), &self.instance_id);
        options.kafka = self.kafka.clone();
        let (transactions, mut check_at) = (OpenTransactionCheck::start(&options)?, Instant::now());
        loop {
            let until = Instant::now() + METADATA_EVERY;
            while Instant::now() < until {
                let batch = self.poll(&consumer, &mut offsets)?;
                if check_at <= Instant::now() {
                    check_at = Instant::now() + CHECK_EVERY;
                    if let Some(health) = transactions.check(&consumer.position()?) {
                        self.set_health(health);
                    }
                }
                if batches.blocking_send(Ok(batch)).is_err() || self.kafka.version() != credentials
                {
                    return Ok(());
                }
            }
            if self.partitions(&consumer)? != partitions {
                return Ok(());
            }
        }
    }

    fn set_health(&self, health: Result<(), String>) {
        self.health
            .send_if_modified(|known| std::mem::replace(known, health) != *known);
    }

    fn partitions(&self, consumer: &KafkaConsumer) -> KafkaResult<BTreeSet<(&str, i32)>> {
        let mut partitions = BTreeSet::new();
        for topic in self.topics.values() {
            for found in consumer
                .fetch_metadata(Some(topic), METADATA_TIMEOUT)?
                .topics()
            {
                partitions.extend(
                    found
                        .partitions()
                        .iter()
                        .map(|partition| (topic.as_str(), partition.id())),
                );
            }
        }
        Ok(partitions)
    }

    fn poll(&self, consumer: &KafkaConsumer, offsets: &mut Offsets) -> KafkaResult<Batch> {
        let mut batch = Batch::default();
        let until = Instant::now() + BATCH_TIME;
        while batch.records < BATCH_RECORDS_MAX
            && let Some(left) = until.checked_duration_since(Instant::now())
        {
            let Some(message) = consumer.poll(left).transpose()? else {
                continue;
            };
            let (topic, partition) = (message.topic(), message.partition());
            let (next, at) = (
                format!("{topic}/{partition}"),
                format!("{topic}/{partition}/at"),
            );
            let time = message.timestamp().to_millis().unwrap_or_default();
            if offsets.get(&next) != Some(&(message.offset() + 1)) {
                batch.records += 1;
                batch.events.extend(self.event(&message));
                offsets.extend([(next, message.offset() + 1), (at, time)]);
            } else if !offsets.contains_key(&at) {
                // Release 0.1.12 has stored the offset.
                offsets.insert(at, time);
            } else if offsets.get(&at) != Some(&time) {
                // The topic was created again, and has grown beyond the stored offset.
                offsets.insert(next, 0);
                consumer.seek(topic, partition, Offset::Beginning, METADATA_TIMEOUT)?;
            }
        }
        batch.offsets.clone_from(offsets);
        Ok(batch)
    }

    /// `None` unless it is ours and PostgreSQL can store it: one record must not stop the history.
    fn event(&self, message: &BorrowedMessage<'_>) -> Option<Event> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Body {
            order_id: Option<Uuid>,
        }
        let headers: BTreeMap<&str, &[u8]> = message
            .headers()?
            .iter()
            .filter_map(|header| Some((header.key, header.value?)))
            .collect();
        let header = |name| text(headers.get(name)?);
        let payload = text(message.payload()?)?;
        let (service, _) = self
            .topics
            .iter()
            .find(|(_, topic)| *topic == message.topic())?;
        if *service == Service::Order && is_foreign(header(HEADER), self.installation) {
            return None;
        }
        let occurred_at = OffsetDateTime::parse(header("ce_time")?, &Rfc3339).ok();
        Some(Event {
            position: Position {
                aggregate_id: header("ce_subject")?.parse().ok()?,
                service: service.to_string(),
                version: header("ce_aggregateversion")?
                    .parse()
                    .ok()
                    .filter(|version| *version > 0)?,
                order_id: serde_json::from_str::<Body>(payload).ok()?.order_id,
                occurred_at: occurred_at.filter(|time| (1970..9999).contains(&time.year()))?,
            },
            id: header("ce_id")?.parse().ok()?,
            name: header("ce_type")?
                .rsplit('.')
                .next()
                .filter(|name| name.len() <= 100)?
                .to_owned(),
            payload: payload.to_owned(),
        })
    }
}

fn text(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(bytes).ok();
    text.filter(|text| text.len() <= PAYLOAD_BYTES_MAX && !text.contains('\0'))
}
