//! Detects a client that delivers no messages although there are some. PURE.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use super::offsets::TopicPartition;

/// Each fetch begins with the next partition, so all have had their turn after a fetch for each. This is eight fetches,
/// to allow for compression.
const TURN_BYTES: u64 = 32 << 20;

/// The progress of one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The offset after the last message that was read.
    pub(crate) read_to: i64,
    /// The offset after the last message of the partition.
    pub(crate) end: i64,
    /// Whether the broker withholds the unread messages, because a producer's transaction before them is still open.
    pub(crate) is_withheld: bool,
}

/// Remembers since when each partition has made no progress.
#[derive(Debug, Default)]
pub(crate) struct StallDetector {
    /// The offset, the time, and what had been `delivered`.
    since: HashMap<TopicPartition, (i64, Instant, u64)>,
    /// In bytes, from all partitions.
    delivered: u64,
    full_at: Option<Instant>,
    /// The end of each partition at its last stall. If a new client gets nothing up to there either, compaction has
    /// removed those messages.
    reported: HashMap<TopicPartition, i64>,
}

impl StallDetector {
    pub(crate) fn record_delivery(&mut self, bytes: usize) {
        self.delivered += bytes as u64;
    }

    /// A full consumer reads slowly, so a partition may only be waiting for its turn.
    pub(crate) fn record_full(&mut self, now: Instant) {
        self.full_at = Some(now);
    }

    /// Returns a partition that has had unread messages and made no progress for `stalled_after`. Partitions
    /// that are missing in `observed` (paused or revoked ones) start again.
    pub(crate) fn stalled(
        &mut self,
        now: Instant,
        stalled_after: Duration,
        observed: &HashMap<TopicPartition, Progress>,
    ) -> Option<TopicPartition> {
        self.since.retain(|partition, (read_to, ..)| {
            observed.get(partition).is_some_and(|progress| {
                progress.read_to == *read_to && progress.end > *read_to && !progress.is_withheld
            })
        });
        let unread = observed
            .iter()
            .filter(|(_, progress)| progress.end > progress.read_to && !progress.is_withheld);
        for (partition, progress) in unread {
            if self.reported.get(partition) == Some(&progress.end) {
                continue;
            }
            let &mut (_, since, delivered) = self.since.entry(partition.clone()).or_insert((
                progress.read_to,
                now,
                self.delivered,
            ));
            let is_long_ago = |at| now.saturating_duration_since(at) >= stalled_after;
            let had_turn = self.full_at.is_none_or(is_long_ago)
                || self.delivered - delivered >= TURN_BYTES * observed.len() as u64;
            if is_long_ago(since) && had_turn {
                self.reported.insert(partition.clone(), progress.end);
                self.since.clear();
                return Some(partition.clone());
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    fn progress(read_to: i64, end: i64) -> HashMap<TopicPartition, Progress> {
        HashMap::from([(
            ("t".to_owned(), 0),
            Progress {
                read_to,
                end,
                is_withheld: false,
            },
        )])
    }

    #[test]
    fn no_progress_for_a_minute_is_a_stall() {
        let mut detector = StallDetector::default();
        let start = Instant::now();
        assert_eq!(detector.stalled(start, MINUTE, &progress(5, 9)), None);
        assert_eq!(
            detector.stalled(start + MINUTE / 2, MINUTE, &progress(5, 20)),
            None
        );
        assert_eq!(
            detector.stalled(start + MINUTE, MINUTE, &progress(5, 30)),
            Some(("t".to_owned(), 0))
        );
    }

    #[test]
    fn partition_of_a_full_consumer_stalls_once_it_has_had_its_turn() {
        for (full_until, megabytes_a_minute, stalled_at) in [(99, 8, 4), (99, 99, 1), (5, 0, 6)] {
            let (mut detector, start) = (StallDetector::default(), Instant::now());
            let first = (0..99).find(|&minute| {
                detector.record_full(start + MINUTE * full_until.min(minute));
                detector.record_delivery(megabytes_a_minute << 20);
                detector
                    .stalled(start + MINUTE * minute, MINUTE, &progress(5, 9))
                    .is_some()
            });
            assert_eq!(first, Some(stalled_at));
        }
    }

    #[test]
    fn offsets_without_messages_are_a_stall_only_once() {
        let mut detector = StallDetector::default();
        let start = Instant::now();
        let mut stalls = |minutes: std::ops::Range<u32>, end| {
            minutes
                .filter_map(|minute| {
                    detector.stalled(start + MINUTE * minute, MINUTE, &progress(5, end))
                })
                .count()
        };
        assert_eq!(stalls(0..10, 9), 1);
        assert_eq!(stalls(10..20, 10), 1);
    }

    #[test]
    fn progress_and_pauses_restart_the_minute() {
        let mut detector = StallDetector::default();
        let start = Instant::now();
        for between in [progress(6, 9), progress(5, 5), HashMap::new()] {
            detector.stalled(start, MINUTE, &progress(5, 9));
            detector.stalled(start + MINUTE / 2, MINUTE, &between);
            let stalled = detector.stalled(start + MINUTE, MINUTE, &progress(5, 9));
            assert_eq!(stalled, None);
        }
    }
}
