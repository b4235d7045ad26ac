//! Finds the oldest record that Kafka can still deliver.
//!
//! A topic's `retention.ms` does not say that. Kafka deletes only whole segments, and a compacted topic keeps each
//! key's last record for good.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant, SystemTime},
};

use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    config::RDKafkaLogLevel,
    consumer::Consumer as _,
    error::{KafkaError, KafkaResult, RDKafkaErrorCode},
};
use tercet_connect::kafka::KafkaConsumer;
use tokio::sync::oneshot;

use crate::{ConsumerOptions, Error};

/// For each topic.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The age of the oldest first record of the consumer's partitions, by its timestamp. Zero if there is none.
pub(crate) async fn age(options: &ConsumerOptions) -> Result<Duration, Error> {
    let mut oldest = Duration::ZERO;
    for topic in &options.topics {
        let (options, name, (sender, answer)) =
            (options.clone(), topic.clone(), oneshot::channel());
        // Not a task of the runtime, which would wait for it at the exit.
        let ask = move || drop(sender.send(age_in(&options, &name)));
        std::thread::Builder::new()
            .spawn(ask)
            .map_err(Error::Thread)?;
        let age = answer.await.map_err(|_| Error::ThreadDied)?;
        oldest = oldest.max(age.map_err(|error| Error::RetentionUnknown {
            topic: topic.clone(),
            why: error.to_string(),
        })?);
        tercet_work::progressed();
    }
    Ok(oldest)
}

fn age_in(options: &ConsumerOptions, topic: &str) -> KafkaResult<Duration> {
    let deadline = Instant::now() + TIMEOUT;
    let reader = reader(options)?;
    let mut unread = partitions(&reader, topic)?;
    let starts = |partitions: &mut dyn Iterator<Item = i32>| {
        let starts = partitions.map(|partition| ((topic.to_owned(), partition), Offset::Beginning));
        TopicPartitionList::from_topic_map(&starts.collect())
    };
    reader.assign(&starts(&mut unread.iter().copied())?)?;
    let (mut oldest, mut last_error) = (Duration::ZERO, None);
    while !unread.is_empty() {
        let left = deadline.saturating_duration_since(Instant::now());
        let (partition, age) = match reader.poll(left) {
            _ if left.is_zero() => {
                let timed_out = KafkaError::MessageConsumption(RDKafkaErrorCode::OperationTimedOut);
                return Err(last_error.unwrap_or(timed_out));
            }
            Some(Ok(record)) => (record.partition(), age_of(record.timestamp().to_millis())),
            Some(Err(KafkaError::PartitionEOF(partition))) => (partition, Duration::ZERO),
            other => {
                last_error = other.and_then(Result::err).or(last_error);
                continue;
            }
        };
        oldest = oldest.max(age);
        if unread.remove(&partition) {
            reader.pause(&starts(&mut [partition].into_iter())?)?;
        }
    }
    Ok(oldest)
}

/// It joins no group and commits nothing. librdkafka requires a group's name all the same.
fn reader(options: &ConsumerOptions) -> KafkaResult<KafkaConsumer> {
    let mut config = options.kafka.client_config(&options.brokers);
    config
        .set("group.id", &options.group)
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest")
        .set("enable.partition.eof", "true")
        // An open transaction would hide the records behind it.
        .set("isolation.level", "read_uncommitted")
        .set("fetch.wait.max.ms", "50")
        .set_log_level(RDKafkaLogLevel::Emerg);
    options.kafka.consumer(&config)
}

/// A topic that does not exist has none.
fn partitions(reader: &KafkaConsumer, topic: &str) -> KafkaResult<BTreeSet<i32>> {
    let metadata = reader.fetch_metadata(Some(topic), TIMEOUT)?;
    let mut partitions = BTreeSet::new();
    for found in metadata.topics() {
        match found.error().map(RDKafkaErrorCode::from) {
            None | Some(RDKafkaErrorCode::UnknownTopicOrPartition) => {}
            Some(code) => return Err(KafkaError::MetadataFetch(code)),
        }
        partitions.extend(
            found
                .partitions()
                .iter()
                .map(rdkafka::metadata::MetadataPartition::id),
        );
    }
    Ok(partitions)
}

/// A record without a timestamp counts as one of 1970.
fn age_of(unix_millis: Option<i64>) -> Duration {
    let millis = unix_millis.and_then(|millis| u64::try_from(millis).ok());
    let written = SystemTime::UNIX_EPOCH + Duration::from_millis(millis.unwrap_or(0));
    written.elapsed().unwrap_or_default()
}
