//! The records on the topics: of each only its aggregate, version and event.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use rdkafka::{
    Message as _,
    consumer::Consumer as _,
    message::{BorrowedMessage, Headers as _},
    metadata::MetadataTopic,
    topic_partition_list::{Offset, TopicPartitionList},
};
use tercet_client::service::Service;
use tercet_connect::kafka::KafkaConsumer;
use tercet_contracts::command::{COMMAND_ID_HEADER, SAGA_ID_HEADER};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{connect, topics};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// While records are still to come.
const RECORD_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_TIMEOUT: Duration = Duration::from_millis(200);

/// Where the topics are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TopicSource {
    Kafka {
        /// `host:port,…`.
        brokers: String,
        /// The first part of their names.
        prefix: String,
    },
    /// They are not read, and why.
    Unread(String),
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topics {
    /// By topic and partition, in the broker's order.
    pub partitions: Vec<Vec<Publication>>,
    /// Why this is not everything that was ever published.
    pub incomplete: Option<String>,
}

/// A record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Publication {
    /// Whose topic it is on.
    pub service: Service,
    /// The record's key.
    pub aggregate_id: String,
    /// `ce_aggregateversion`.
    pub version: i64,
    /// `ce_id`.
    pub event_id: Uuid,
    /// `ce_type`.
    pub event_type: String,
    /// Whether it was there before the databases were read: then they must know of it.
    pub came_first: bool,
}

/// A topic and one of its partitions.
type Partition = (String, i32);
/// The offsets to read, of each partition that holds any.
type Ranges = BTreeMap<Partition, Range<i64>>;
/// The next offset that order-service would read, by the topic's service and the partition.
pub(super) type Committed = BTreeMap<(Service, i32), i64>;

/// A record, with what is not kept of it.
#[derive(Debug)]
pub struct Record<'a> {
    pub publication: Publication,
    pub aggregate_type: Option<&'a str>,
    pub payload: &'a [u8],
    /// `ce_installation`. A record of an earlier release has none.
    pub installation: Option<&'a str>,
    pub saga_id: Option<Uuid>,
    /// Only of a reply to a command.
    pub command_id: Option<&'a str>,
    pub(super) partition: i32,
    pub(super) offset: i64,
    /// Milliseconds since 1970.
    pub(super) timestamp: Option<i64>,
}

/// Where reading begins.
#[derive(Debug, Clone, Default)]
pub(super) struct Position {
    /// Of the partitions that were read before.
    next: BTreeMap<Partition, i64>,
    /// For the others: not their first record, but the first of this time.
    pub(super) since: Option<OffsetDateTime>,
    /// Which topic has lost records that were to be read.
    pub(super) incomplete: Option<String>,
}

/// What the topics of one former prefix hold about a page.
#[derive(Debug)]
pub(crate) struct FormerTopics {
    pub(super) topics: Topics,
    /// The events that are there, but that order-service has not read.
    pub(super) unread: BTreeSet<Uuid>,
}

impl Topics {
    /// Passes each record that is on them now to `add`, with its payload, and keeps none.
    pub async fn fold<T: Default + Send + 'static>(
        source: &TopicSource,
        add: fn(&mut T, Publication, &[u8]),
    ) -> anyhow::Result<T> {
        let add = move |folded: &mut T, it: Record<'_>| add(folded, it.publication, it.payload);
        Self::fold_records(source, add).await
    }

    /// The same with each whole [`Record`].
    pub async fn fold_records<T: Default + Send + 'static>(
        source: &TopicSource,
        add: impl Fn(&mut T, Record<'_>) + Send + 'static,
    ) -> anyhow::Result<T> {
        let add = move |folded: &mut T, record: Record<'_>| {
            add(folded, record);
            Ok(())
        };
        Position::default().read(source, add).await
    }
}

impl Position {
    /// Reads up to where the topics end now, and moves there.
    pub(super) async fn read<T: Default + Send + 'static>(
        &mut self,
        source: &TopicSource,
        add: impl Fn(&mut T, Record<'_>) -> anyhow::Result<()> + Send + 'static,
    ) -> anyhow::Result<T> {
        let mut position = self.clone();
        let read = with_consumer(source, "audit", move |consumer, prefix, brokers| {
            // For the reader, a partition seems to end at a producer's open transaction, and later events would be missed.
            let ends = connect::kafka_consumer(brokers, &format!("{prefix}.audit"), |config| {
                config.set("isolation.level", "read_uncommitted");
            })?;
            let (ranges, mut folded) = (position.advance(&ends, prefix)?, T::default());
            read_ranges(consumer, ranges, |record| add(&mut folded, record))?;
            Ok((position, folded))
        });
        let folded;
        (*self, folded) = read.await?.unwrap_or_default();
        Ok(folded)
    }

    fn advance(&mut self, consumer: &KafkaConsumer, prefix: &str) -> anyhow::Result<Ranges> {
        let mut ranges = Ranges::new();
        for topic in topics::names(prefix) {
            let metadata = consumer.fetch_metadata(Some(&topic), REQUEST_TIMEOUT)?;
            let partitions = metadata.topics().first().map(MetadataTopic::partitions);
            let partitions = partitions.unwrap_or_default();
            ensure!(!partitions.is_empty(), "the topic {topic} does not exist");
            for partition in partitions {
                let (low, high) =
                    consumer.fetch_watermarks(&topic, partition.id(), REQUEST_TIMEOUT)?;
                let partition = (topic.clone(), partition.id());
                let start = if let Some(next) = self.next.insert(partition.clone(), high) {
                    next.max(low)
                } else {
                    let start = offset_of(consumer, &partition, self.since, low..high)?;
                    if start == low && low > 0 {
                        self.incomplete =
                            Some(format!("{topic} no longer holds its first records"));
                    }
                    start
                };
                ranges.extend((start < high).then_some((partition, start..high)));
            }
        }
        Ok(ranges)
    }
}

/// The first of `offsets` whose record is from `since` or later.
fn offset_of(
    consumer: &KafkaConsumer,
    (topic, partition): &Partition,
    since: Option<OffsetDateTime>,
    offsets: Range<i64>,
) -> anyhow::Result<i64> {
    // The embedded broker finds no record by its time.
    let is_embedded = || {
        let id = consumer.client().fetch_cluster_id(REQUEST_TIMEOUT);
        id.is_some_and(|it| it.starts_with(topics::EMBEDDED_CLUSTER_ID))
    };
    let Some(since) = since.filter(|_| !is_embedded()) else {
        return Ok(offsets.start);
    };
    let (mut times, ms) = (
        TopicPartitionList::new(),
        since.unix_timestamp().max(0) * 1_000,
    );
    times.add_partition_offset(topic, *partition, Offset::Offset(ms))?;
    let found = consumer.offsets_for_times(times, REQUEST_TIMEOUT)?;
    let found = found
        .find_partition(topic, *partition)
        .map(|it| it.offset());
    Ok(match found {
        Some(Offset::Offset(offset)) => offset,
        _ => offsets.end,
    })
}

/// Reads the offsets of order-service's two consumer groups. A group without any is left out: there may be no webhooks,
/// and Kafka deletes offsets with their topic, or after some days without a member.
pub(super) async fn committed(source: &TopicSource) -> anyhow::Result<Committed> {
    let mut committed = Committed::new();
    for (group, services) in [
        ("order-service", Service::participants().collect()),
        ("order-service.webhooks", vec![Service::Order]),
    ] {
        let offsets = with_consumer(source, group, move |consumer, prefix, _brokers| {
            let mut partitions = TopicPartitionList::new();
            for topic in services.iter().map(|service| service.topic(prefix)) {
                let metadata = consumer.fetch_metadata(Some(&topic), REQUEST_TIMEOUT)?;
                for partition in metadata.topics().iter().flat_map(MetadataTopic::partitions) {
                    partitions.add_partition(&topic, partition.id());
                }
            }
            let mut offsets = Committed::new();
            for element in consumer
                .committed_offsets(partitions, REQUEST_TIMEOUT)?
                .elements()
            {
                element.error()?;
                let next = element.offset().to_raw().unwrap_or(0).max(0);
                let service = topics::service_of(element.topic());
                offsets.extend(service.map(|service| ((service, element.partition()), next)));
            }
            Ok(offsets)
        });
        let offsets = offsets.await?.unwrap_or_default();
        if offsets.values().any(|next| *next > 0) {
            committed.extend(offsets);
        }
    }
    Ok(committed)
}

/// On a thread that may block; nothing if there are no topics to read. The consumer never joins `group`. `work`
/// also gets the prefix and the brokers.
async fn with_consumer<T: Send + 'static>(
    source: &TopicSource,
    group: &'static str,
    work: impl FnOnce(&KafkaConsumer, &str, &str) -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<Option<T>> {
    let TopicSource::Kafka { brokers, prefix } = source.clone() else {
        return Ok(None);
    };
    let worked = tokio::task::spawn_blocking(move || {
        let consumer = connect::kafka_consumer(&brokers, &format!("{prefix}.{group}"), |config| {
            // By default, it would fetch 64 MB ahead.
            config
                .set("queued.max.messages.kbytes", "2048")
                .set("fetch.max.bytes", "1048576")
                .set("max.partition.fetch.bytes", "131072")
                .set("fetch.queue.backoff.ms", "5")
                // Retention may delete the first records meanwhile.
                .set("auto.offset.reset", "earliest");
        });
        let worked = consumer.and_then(|consumer| work(&consumer, &prefix, &brokers));
        worked.with_context(|| format!("Kafka at {brokers} (KAFKA_BROKERS)"))
    });
    worked.await.context("reading the topics failed")?.map(Some)
}

/// Reads each partition up to its end. All partitions are assigned together: a consumer that is
/// given others receives nothing for seconds.
fn read_ranges(
    consumer: &KafkaConsumer,
    ranges: Ranges,
    mut each: impl FnMut(Record<'_>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let (mut assignment, mut ends) = (TopicPartitionList::new(), BTreeMap::new());
    for (partition, offsets) in ranges {
        assignment.add_partition_offset(
            &partition.0,
            partition.1,
            Offset::Offset(offsets.start),
        )?;
        ends.insert(partition, offsets.end);
    }
    consumer.assign(&assignment)?;

    let mut last_record = Instant::now();
    while !ends.is_empty() {
        ensure!(
            last_record.elapsed() < RECORD_TIMEOUT,
            "no record for {} s, and not all have been read: Kafka is slow, or a producer has left a transaction \
             open in {:?}",
            RECORD_TIMEOUT.as_secs(),
            ends.keys()
        );
        let Some(message) = consumer.poll(POLL_TIMEOUT) else {
            // A partition may end with the marker of a transaction, which is not delivered.
            let positions = consumer.position()?.to_topic_map();
            ends.retain(|partition, end| {
                positions.get(partition).and_then(|it| it.to_raw()) < Some(*end)
            });
            continue;
        };
        let message = message?;
        last_record = Instant::now();
        let partition = (message.topic().to_owned(), message.partition());
        // Newer records are not waited for.
        let Some(end) = ends.get(&partition).copied() else {
            continue;
        };
        if message.offset() + 1 >= end {
            ends.remove(&partition);
        }
        if let Some(record) = record(&message) {
            each(record)?;
        }
    }
    Ok(())
}

/// Nothing if a header is missing: then it is none of our records.
fn record<'a>(message: &'a BorrowedMessage<'_>) -> Option<Record<'a>> {
    let headers = message.headers()?;
    let text = |name: &str| {
        let header = headers.iter().find(|header| header.key == name)?;
        std::str::from_utf8(header.value?).ok()
    };
    Some(Record {
        publication: Publication {
            service: topics::service_of(message.topic())?,
            aggregate_id: String::from_utf8(message.key()?.to_vec()).ok()?,
            version: text("ce_aggregateversion")?.parse().ok()?,
            event_id: text("ce_id")?.parse().ok()?,
            event_type: text("ce_type")?.to_owned(),
            came_first: true,
        },
        aggregate_type: text("ce_aggregatetype"),
        payload: message.payload().unwrap_or_default(),
        installation: text(tercet_model::installation::HEADER),
        saga_id: text(SAGA_ID_HEADER).and_then(|id| id.parse().ok()),
        command_id: text(COMMAND_ID_HEADER),
        partition: message.partition(),
        offset: message.offset(),
        timestamp: message.timestamp().to_millis(),
    })
}
