//! More time for a record that cannot cross the link within the delivery timeout.
//!
//! Such a record would be sent again for ever. librdkafka's timeout belongs to a client, so each longer one has its own.
//! A record that waits longer also keeps the retries of other topics waiting. So it gets more time only if the bytes in
//! flight can explain the timeout, and all leaders of its topic answer.

use std::{
    collections::BTreeMap,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use rdkafka::{ClientContext, client::Client};
use tokio::time::Instant;

/// Each level has four times the timeout of the one before. Level 0 is the usual one.
pub(super) const LEVELS: usize = 3;
/// 64 kbit/s.
const BYTES_PER_SECOND_MIN: u128 = 8_000;
/// The longest `socket.timeout.ms` of librdkafka.
const TIMEOUT_MAX: Duration = Duration::from_mins(5);
/// A level lasts for so many of its timeouts after the latest slow record.
const LEVEL_LASTS: u32 = 3;

pub(super) struct SlowLink {
    usual: Duration,
    in_flight: AtomicUsize,
    levels: Mutex<BTreeMap<String, (usize, Instant)>>,
}

impl SlowLink {
    pub(super) fn new(usual: Duration) -> Self {
        Self {
            usual,
            in_flight: AtomicUsize::new(0),
            levels: Mutex::default(),
        }
    }

    pub(super) fn timeout(&self, level: usize) -> Duration {
        (self.usual * (1 << (2 * level)))
            .min(TIMEOUT_MAX)
            .max(self.usual)
    }

    pub(super) fn enter(&self, bytes: usize) -> InFlight<'_> {
        let with_earlier = self.in_flight.fetch_add(bytes, Relaxed) + bytes;
        let millis = with_earlier as u128 * 1_000 / BYTES_PER_SECOND_MIN;
        let level_max = (0..LEVELS)
            .take_while(|level| self.timeout(*level).as_millis() < millis)
            .count();
        InFlight {
            link: self,
            bytes,
            level_max,
        }
    }

    pub(super) fn level(&self, topic: &str) -> usize {
        let known = self.levels().get(topic).copied();
        known
            .filter(|(level, at)| at.elapsed() < self.timeout(*level) * LEVEL_LASTS)
            .map_or(0, |(level, _)| level)
    }

    pub(super) fn needs(&self, topic: &str, level: usize) {
        if level >= self.level(topic) {
            self.levels()
                .insert(topic.to_owned(), (level, Instant::now()));
        }
    }

    fn levels(&self) -> MutexGuard<'_, BTreeMap<String, (usize, Instant)>> {
        self.levels.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Counts a record until it is dropped.
pub(super) struct InFlight<'a> {
    link: &'a SlowLink,
    bytes: usize,
    /// The highest level that it can need.
    pub(super) level_max: usize,
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.link.in_flight.fetch_sub(self.bytes, Relaxed);
    }
}

/// Whether each partition has a leader that answers, and a second replica in sync if it has one. Blocks.
pub(super) fn is_available(
    client: &Client<impl ClientContext>,
    topic: &str,
    timeout: Duration,
) -> bool {
    let Ok(metadata) = client.fetch_metadata(Some(topic), timeout) else {
        return false;
    };
    let partitions = || {
        metadata
            .topics()
            .iter()
            .flat_map(rdkafka::metadata::MetadataTopic::partitions)
    };
    let by_leader: BTreeMap<_, _> = partitions().map(|it| (it.leader(), it.id())).collect();
    !by_leader.is_empty()
        && partitions().all(|it| it.isr().len() >= it.replicas().len().min(2))
        && by_leader
            .values()
            .all(|it| client.fetch_watermarks(topic, *it, timeout).is_ok())
}

#[cfg(test)]
mod tests {
    use rdkafka::{
        ClientConfig,
        producer::{BaseProducer, Producer as _},
    };

    use super::*;

    /// A single real broker cannot lose only one leader.
    #[test]
    fn topic_with_an_unreachable_leader_gets_no_more_time() {
        let cluster = tercet_testbed::kafka::mock_cluster(2);
        for (topic, leader) in [("near", 1), ("cut-off", 2)] {
            cluster.create_topic(topic, 1, 1).unwrap();
            cluster.partition_leader(topic, 0, Some(leader)).unwrap();
        }
        cluster
            .broker_round_trip_time(2, Duration::from_mins(10))
            .unwrap();
        let brokers = cluster.bootstrap_servers();
        let producer: BaseProducer = ClientConfig::new()
            .set("bootstrap.servers", brokers.split(',').next().unwrap())
            .create()
            .unwrap();
        assert!(is_available(
            producer.client(),
            "near",
            Duration::from_mins(1)
        ));
        assert!(!is_available(
            producer.client(),
            "cut-off",
            Duration::from_secs(1)
        ));
    }
}
