//! Decides at which row number a read of the table starts. PURE.
//!
//! The index keeps a published row for as long as any transaction could still see it. During a backup of
//! the database, those are all rows since the backup started, and a read from the first row would skip over
//! all of them. So a read starts where unpublished rows can be. About once a second there is a full read,
//! for events that were committed late or requeued: changes that the relay cannot know of.

use std::{collections::VecDeque, time::Duration};

use tokio::time::Instant;

use crate::select::Stop;

/// If a transaction takes longer to commit after its event got its row number, a full read finds the event.
const COMMITS_WITHIN: Duration = Duration::from_secs(3);
/// From one full read to the next. Longer if they are slow, so that they take at most a twentieth of the
/// time.
const FULL_READ_EVERY: Duration = Duration::from_secs(1);
const FULL_READ_SHARE: u32 = 20;
/// A full read gets slower only by the rows that it must pass over, and each takes less than this. Any other delay, such
/// as a wait for a lock, says nothing about the next read.
const ROW_COSTS_AT_MOST: Duration = Duration::from_micros(20);
const SAMPLE_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct ScanStart {
    from: i64,
    full_read_at: Instant,
    /// What a full read costs, and `highest` at the last one.
    full_read_cost: (Duration, i64),
    /// A read takes several statements if it passes over many rows: whether it is a full one, and its time so far.
    unfinished: Option<(bool, Duration)>,
    highest: i64,
    /// Samples of `highest`, the latest last.
    samples: VecDeque<(Instant, i64)>,
    /// The lowest row that must be read again.
    reread: Option<i64>,
}

impl ScanStart {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            from: 0,
            full_read_at: now,
            full_read_cost: (Duration::ZERO, 0),
            unfinished: None,
            highest: 0,
            samples: VecDeque::new(),
            reread: None,
        }
    }

    /// Returns the first row number for the next statement. 0 begins a full read.
    pub(crate) fn start(&mut self) -> i64 {
        if self.unfinished.is_none() {
            self.from = self.from.min(self.reread.take().unwrap_or(i64::MAX));
        }
        self.from
    }

    pub(crate) fn is_full_read_due(&self, now: Instant) -> bool {
        self.unfinished.is_none() && self.full_read_at <= now
    }

    pub(crate) fn is_unfinished(&self) -> bool {
        self.unfinished.is_some()
    }

    /// Reports a statement, which may have begun before [`start`](Self::start) for the sake of retries.
    pub(crate) fn finished(&mut self, now: Instant, took: Duration, stop: Stop) {
        let (is_full, before) = self
            .unfinished
            .take()
            .unwrap_or((self.from == 0, Duration::ZERO));
        let took = before + took;
        let (last, is_end) = match stop {
            Stop::Window(next) => {
                (self.from, self.unfinished) = (self.from.max(next), Some((is_full, took)));
                return;
            }
            Stop::Limit(last) => (last, false),
            Stop::End(last) => (last, true),
        };
        self.highest = self.highest.max(last);
        if is_full {
            let (cost, highest) = self.full_read_cost;
            let new_rows = u32::try_from(self.highest - highest).unwrap_or(u32::MAX);
            let cost = took.min(cost + ROW_COSTS_AT_MOST * new_rows);
            self.full_read_cost = (cost, self.highest);
            self.full_read_at = now + (cost * FULL_READ_SHARE).max(FULL_READ_EVERY);
        }
        let is_due = |(at, _): &(Instant, i64)| *at + SAMPLE_EVERY <= now;
        if self.samples.back().is_none_or(is_due) {
            self.samples.push_back((now, self.highest));
        }
        let committed = self.committed_up_to(now);
        self.from = if is_end {
            committed
        } else {
            self.from.max(last + 1)
        };
    }

    /// This row need not be read: it was handed over after its commit.
    pub(crate) fn handed_over(&mut self, id: i64) {
        self.highest = self.highest.max(id);
    }

    /// The next read starts at this row, or before it.
    pub(crate) fn reread(&mut self, id: i64) {
        self.reread = Some(self.reread.map_or(id, |lowest| lowest.min(id)));
    }

    /// Up to this row number, all events are committed, except those of very slow transactions.
    fn committed_up_to(&mut self, now: Instant) -> i64 {
        let is_old = |(at, _): &(Instant, i64)| *at + COMMITS_WITHIN <= now;
        while self.samples.get(1).is_some_and(is_old) {
            self.samples.pop_front();
        }
        let oldest = self.samples.front().filter(|sample| is_old(sample));
        oldest.map_or(0, |(_, id)| *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOMENT: Duration = Duration::from_millis(200);

    /// Has read rows up to 100 long ago, and up to 200 now.
    fn after_two_reads(start: Instant) -> (ScanStart, Instant) {
        let mut scan = ScanStart::new(start);
        let later = start + COMMITS_WITHIN;
        scan.start();
        scan.finished(start, Duration::ZERO, Stop::End(100));
        scan.start();
        scan.finished(later, Duration::ZERO, Stop::End(200));
        (scan, later)
    }

    #[test]
    fn read_starts_where_a_transaction_may_still_commit() {
        let (mut scan, _) = after_two_reads(Instant::now());
        assert_eq!(scan.start(), 100);
    }

    #[test]
    fn read_of_a_backlog_continues_after_the_last_one() {
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.finished(now, Duration::ZERO, Stop::Limit(107));
        assert_eq!(scan.start(), 108);
    }

    #[test]
    fn rows_to_reread_are_included() {
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.reread(40);
        scan.finished(now, Duration::ZERO, Stop::End(200)); // it had passed that row
        assert_eq!(scan.start(), 40);
        scan.finished(now + MOMENT, Duration::ZERO, Stop::End(200));
        assert_eq!(scan.start(), 100);
    }

    #[test]
    fn full_read_is_due_each_second_unless_it_is_slow() {
        let (mut scan, now) = after_two_reads(Instant::now());
        let second = Duration::from_secs(1);
        assert!(!scan.is_full_read_due(now + MOMENT) && scan.is_full_read_due(now + second));
        scan.reread(0);
        assert_eq!(scan.start(), 0);
        scan.finished(now + second, second / 2, Stop::Window(50));
        assert!(!scan.is_full_read_due(now + second));
        scan.finished(now + second * 2, second / 2, Stop::End(1_000_000));
        assert!(
            !scan.is_full_read_due(now + second * 21) && scan.is_full_read_due(now + second * 22)
        );
    }

    #[test]
    fn wait_for_a_lock_does_not_postpone_the_next_full_read() {
        let (mut scan, mut now) = after_two_reads(Instant::now());
        for highest in [200, 200, 1_200] {
            scan.reread(0);
            scan.start();
            scan.finished(now, Duration::from_secs(4), Stop::End(highest));
            now += FULL_READ_EVERY;
            assert!(scan.is_full_read_due(now));
        }
    }
}
