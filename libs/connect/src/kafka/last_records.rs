//! Reads the headers of a topic's latest records. Unlike a group's members, they show a stopped installation too.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    consumer::Consumer as _,
    error::{KafkaError, RDKafkaErrorCode},
    message::{BorrowedMessage, Headers},
    metadata::MetadataPartition,
};

use super::{KafkaSettings, Members, observer::Observer};

/// The header of an event that has the identity of its database.
pub const INSTALLATION_HEADER: &str = "ce_installation";
/// How many records of each partition [`KafkaSettings::headers_around`] reads before its time, and how many after it.
const RECORDS_AROUND: i64 = 100;

/// The headers of one record, by name.
pub type RecordHeaders = BTreeMap<String, String>;

/// ACLs show the topic, but forbid reading it.
struct Forbidden;

type Records = Result<Vec<RecordHeaders>, Forbidden>;

impl KafkaSettings {
    /// The `ce_installation` headers of each partition's last record, sorted and distinct. A record without one adds
    /// nothing.
    pub async fn last_publishers(&self, brokers: &str, topic: &str) -> Members {
        let records = match self.read_around(brokers, topic, Offset::End, 1).await {
            Ok(records) => records.unwrap_or_default().into_iter(),
            Err(no_answer) => return no_answer,
        };
        let named = records.filter_map(|mut headers| headers.remove(INSTALLATION_HEADER));
        Members::Listed(Vec::from_iter(named.collect::<BTreeSet<_>>()))
    }

    /// The headers of each partition's last 100 records before `time`, and of its first 100 since. There are none if the
    /// topic does not exist, or if ACLs hide it. `None` if a partition cannot be read now, also for lack of `Read`.
    pub async fn headers_around(
        &self,
        brokers: &str,
        topic: &str,
        time: SystemTime,
    ) -> Option<Vec<RecordHeaders>> {
        let millis = time.duration_since(UNIX_EPOCH).ok()?.as_millis();
        let time = Offset::Offset(millis.try_into().ok()?);
        match self.read_around(brokers, topic, time, RECORDS_AROUND).await {
            Err(Members::Embedded) => Some(Vec::new()),
            read => read.ok()?.ok(),
        }
    }

    /// `time` is in milliseconds, or the end.
    async fn read_around(
        &self,
        brokers: &str,
        topic: &str,
        time: Offset,
        count: i64,
    ) -> Result<Records, Members> {
        // librdkafka requires a group. It reads from given offsets also if ACLs forbid that group.
        let mut config = self.observer_config(brokers, &format!("{topic}.observer"));
        config
            .set("enable.partition.eof", "true")
            // Retention may have deleted the first records that are asked for.
            .set("auto.offset.reset", "earliest")
            .set("fetch.wait.max.ms", "50");
        let topic = topic.to_owned();
        self.query(config, Some(topic.clone()), move |observer, timeout| {
            let deadline = Instant::now() + timeout;
            let partitions = partitions(observer, &topic, deadline)?;
            if partitions.is_empty() {
                return Some(Ok(Vec::new()));
            }
            let offsets = |time| offsets_at(observer, (&topic, &partitions), time, deadline);
            let (ends, middles) = (offsets(Offset::End)?, offsets(time)?);
            let range = |(partition, end): (i32, i64)| {
                let middle = middles.get(&partition).map_or(end, |&at| at.min(end));
                (partition, (middle - count).max(0)..end.min(middle + count))
            };
            let mut ranges: BTreeMap<_, _> = ends.into_iter().map(range).collect();
            ranges.retain(|_, range| !range.is_empty());
            read(observer, &topic, ranges, deadline)
        })
        .await
    }
}

fn partitions(observer: &Observer, topic: &str, deadline: Instant) -> Option<Vec<i32>> {
    let metadata = observer.fetch_metadata(Some(topic), left(deadline)?).ok()?;
    let found = metadata.topics().first()?;
    if let Some(error) = found.error() {
        let is_final = matches!(
            error.into(),
            RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::TopicAuthorizationFailed
        );
        return is_final.then(Vec::new);
    }
    let partitions = found.partitions().iter();
    Some(partitions.map(MetadataPartition::id).collect())
}

/// The first offset since `time`, of each partition that has one. `offsets_for_times` takes the end as a special time.
fn offsets_at(
    observer: &Observer,
    (topic, partitions): (&str, &[i32]),
    time: Offset,
    deadline: Instant,
) -> Option<BTreeMap<i32, i64>> {
    let mut times = TopicPartitionList::new();
    for &partition in partitions {
        times.add_partition_offset(topic, partition, time).ok()?;
    }
    let found = observer.offsets_for_times(times, left(deadline)?).ok()?;
    let mut offsets = BTreeMap::new();
    for element in found.elements() {
        element.error().ok()?;
        match element.offset() {
            Offset::Offset(offset) => drop(offsets.insert(element.partition(), offset)),
            Offset::End if time != Offset::End => {}
            _ => return None,
        }
    }
    Some(offsets)
}

fn read(
    observer: &Observer,
    topic: &str,
    mut unread: BTreeMap<i32, Range<i64>>,
    deadline: Instant,
) -> Option<Records> {
    let mut starts = TopicPartitionList::new();
    for (&partition, range) in &unread {
        let start = Offset::Offset(range.start);
        starts.add_partition_offset(topic, partition, start).ok()?;
    }
    observer.assign(&starts).ok()?;
    let mut records = Vec::new();
    while !unread.is_empty() {
        match observer.poll(left(deadline)?) {
            Some(Ok(record)) => {
                if let Some(range) = unread.get(&record.partition()) {
                    records.push(headers(&record));
                    if record.offset() + 1 >= range.end {
                        unread.remove(&record.partition());
                    }
                }
            }
            // Retention has deleted the last record, or it is a transaction's marker.
            Some(Err(KafkaError::PartitionEOF(partition))) => drop(unread.remove(&partition)),
            Some(Err(KafkaError::MessageConsumption(
                RDKafkaErrorCode::TopicAuthorizationFailed,
            ))) => {
                tracing::warn!(
                    topic,
                    "restores and copies are not detected: allow Read on the topic"
                );
                return Some(Err(Forbidden));
            }
            _ => {}
        }
    }
    Some(Ok(records))
}

fn headers(record: &BorrowedMessage<'_>) -> RecordHeaders {
    let headers = record.headers().into_iter().flat_map(Headers::iter);
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    headers
        .filter_map(|header| Some((header.key.to_owned(), text(header.value?))))
        .collect()
}

fn left(deadline: Instant) -> Option<Duration> {
    deadline.checked_duration_since(Instant::now())
}
