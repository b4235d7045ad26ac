//! Finds out which installations published to a topic last. Unlike a group's members, that shows a stopped one too.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use rdkafka::{
    Message as _, Offset, TopicPartitionList,
    consumer::Consumer as _,
    error::{KafkaError, RDKafkaErrorCode},
    message::{BorrowedMessage, Headers as _},
};

use super::{KafkaSettings, Members, observer::Observer};

/// The header of an event that has the identity of its database.
pub const INSTALLATION_HEADER: &str = "ce_installation";

impl KafkaSettings {
    /// The `ce_installation` headers of each partition's last record, sorted and distinct. A record without one adds
    /// nothing.
    pub async fn last_publishers(&self, brokers: &str, topic: &str) -> Members {
        // librdkafka requires a group. It reads from given offsets also if ACLs forbid that group.
        let mut config = self.observer_config(brokers, &format!("{topic}.observer"));
        config
            .set("enable.partition.eof", "true")
            .set("fetch.wait.max.ms", "50");
        let topic = topic.to_owned();
        self.list(config, Some(topic.clone()), move |observer, timeout| {
            let deadline = Instant::now() + timeout;
            let last = last_offsets(observer, &topic, deadline)?;
            read(observer, &last, deadline)
        })
        .await
    }
}

/// The last offset of each partition that has ever had a record.
fn last_offsets(observer: &Observer, topic: &str, deadline: Instant) -> Option<TopicPartitionList> {
    let mut last = TopicPartitionList::new();
    let metadata = observer.fetch_metadata(Some(topic), left(deadline)?).ok()?;
    let found = metadata.topics().first()?;
    if let Some(error) = found.error() {
        let is_final = matches!(
            error.into(),
            RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::TopicAuthorizationFailed
        );
        return is_final.then_some(last);
    }
    let mut ends = TopicPartitionList::new();
    for partition in found.partitions() {
        ends.add_partition_offset(topic, partition.id(), Offset::End)
            .ok()?;
    }
    // `offsets_for_times` takes the end as a special timestamp.
    let ends = observer.offsets_for_times(ends, left(deadline)?).ok()?;
    for element in ends.elements() {
        let Offset::Offset(end) = element.offset() else {
            return None;
        };
        if end > 0 {
            last.add_partition_offset(topic, element.partition(), Offset::Offset(end - 1))
                .ok()?;
        }
    }
    Some(last)
}

fn read(observer: &Observer, last: &TopicPartitionList, deadline: Instant) -> Option<Vec<String>> {
    let partitions = last.to_topic_map().into_keys();
    let mut unread: BTreeSet<i32> = partitions.map(|(_, partition)| partition).collect();
    let mut installations = BTreeSet::new();
    observer.assign(last).ok()?;
    while !unread.is_empty() {
        match observer.poll(left(deadline)?) {
            Some(Ok(record)) => {
                unread.remove(&record.partition());
                installations.extend(installation(&record));
            }
            // Retention has deleted the record, or it is a transaction's marker.
            Some(Err(KafkaError::PartitionEOF(partition))) => {
                unread.remove(&partition);
            }
            Some(Err(KafkaError::MessageConsumption(
                RDKafkaErrorCode::TopicAuthorizationFailed,
            ))) => break,
            _ => {}
        }
    }
    Some(installations.into_iter().collect())
}

fn installation(record: &BorrowedMessage<'_>) -> Option<String> {
    let mut headers = record.headers()?.iter();
    let header = headers.find(|it| it.key == INSTALLATION_HEADER)?;
    Some(String::from_utf8_lossy(header.value?).into_owned())
}

fn left(deadline: Instant) -> Option<Duration> {
    deadline.checked_duration_since(Instant::now())
}
