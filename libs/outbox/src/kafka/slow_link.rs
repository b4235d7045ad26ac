//! More time for a record that is too large to cross the link within the delivery timeout.
//!
//! Such a record would be sent again for ever. librdkafka's timeout belongs to a client, so each longer one has its own.
//! A record that waits longer also keeps the retries of other topics waiting. So it gets more time only if its size can
//! explain the timeout, and all partitions of its topic have leaders.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

/// Each level has four times the timeout of the one before. Level 0 is the usual one.
pub(super) const LEVELS: usize = 3;
/// 64 kbit/s.
const BYTES_PER_SECOND_MIN: u128 = 8_000;
/// The longest `socket.timeout.ms` of librdkafka.
const TIMEOUT_MAX: Duration = Duration::from_mins(5);
/// After the latest slow record.
const LEVEL_LASTS: Duration = Duration::from_mins(5);

pub(super) struct SlowLink {
    usual: Duration,
    levels: Mutex<BTreeMap<String, (usize, Instant)>>,
}

impl SlowLink {
    pub(super) fn new(usual: Duration) -> Self {
        Self {
            usual,
            levels: Mutex::default(),
        }
    }

    pub(super) fn timeout(&self, level: usize) -> Duration {
        (self.usual * (1 << (2 * level)))
            .min(TIMEOUT_MAX)
            .max(self.usual)
    }

    /// The highest level that a record of this size can need.
    pub(super) fn level_max(&self, bytes: usize) -> usize {
        let millis = bytes as u128 * 1_000 / BYTES_PER_SECOND_MIN;
        (0..LEVELS)
            .take_while(|level| self.timeout(*level).as_millis() < millis)
            .count()
    }

    pub(super) fn level(&self, topic: &str) -> usize {
        let known = self.levels().get(topic).copied();
        known
            .filter(|(_, at)| at.elapsed() < LEVEL_LASTS)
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
