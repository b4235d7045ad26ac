//! Decides at which row number a read of the table starts. PURE.
//!
//! The index keeps a published row for as long as any transaction could still see it. During a backup of
//! the database, those are all rows since the backup started, and a read from the first row would skip over
//! all of them. So a read starts where unpublished rows can be. About once a second there is a full read,
//! for events that were committed late, requeued, or are due for a retry.

use std::{collections::VecDeque, time::Duration};

use tokio::time::Instant;

/// If a transaction takes longer to commit after its event got its row number, a full read finds the event.
const COMMITS_WITHIN: Duration = Duration::from_secs(3);
/// From one full read to the next. Longer if they are slow, so that they take at most a twentieth of the
/// time.
const FULL_READ_EVERY: Duration = Duration::from_secs(1);
const FULL_READ_SHARE: u32 = 20;
const SAMPLE_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct ScanStart {
    from: i64,
    full_read_at: Instant,
    /// When the next failed event is due for a retry.
    retry_at: Option<Instant>,
    partitions: Vec<i16>,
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
            retry_at: None,
            partitions: Vec::new(),
            highest: 0,
            samples: VecDeque::new(),
            reread: None,
        }
    }

    /// Returns the first row number for a read of these partitions. 0 is a full read.
    pub(crate) fn start(&mut self, now: Instant, partitions: &[i16]) -> i64 {
        let is_new = |partition| !self.partitions.contains(partition);
        let is_due = self.retry_at.take_if(|at| *at <= now).is_some();
        if is_due || self.full_read_at <= now || partitions.iter().any(is_new) {
            self.from = 0;
        }
        self.from = self.from.min(self.reread.take().unwrap_or(i64::MAX));
        partitions.clone_into(&mut self.partitions);
        self.from
    }

    /// Reports a read: how long it took, the last row number that it covered, and whether that is the table's end.
    pub(crate) fn finished(&mut self, now: Instant, took: Duration, last: i64, is_end: bool) {
        if self.from == 0 {
            self.full_read_at = now + (took * FULL_READ_SHARE).max(FULL_READ_EVERY);
        }
        self.highest = self.highest.max(last);
        let is_due = |(at, _): &(Instant, i64)| *at + SAMPLE_EVERY <= now;
        if self.samples.back().is_none_or(is_due) {
            self.samples.push_back((now, self.highest));
        }
        let committed = self.committed_up_to(now);
        self.from = if is_end { committed } else { last + 1 };
    }

    /// This row need not be read: it was handed over after its commit.
    pub(crate) fn handed_over(&mut self, id: i64) {
        self.highest = self.highest.max(id);
    }

    /// The next read starts at this row, or before it.
    pub(crate) fn reread(&mut self, id: i64) {
        self.reread = Some(self.reread.map_or(id, |lowest| lowest.min(id)));
    }

    /// The first read after this time is a full one, because a failed event is due for a retry.
    pub(crate) fn retry_at(&mut self, at: Instant) {
        self.retry_at = Some(self.retry_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// The next read is a full one.
    pub(crate) fn read_all(&mut self) {
        self.reread(0);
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
        scan.start(start, &[1, 2]);
        scan.finished(start, Duration::ZERO, 100, true);
        scan.start(later, &[1, 2]);
        scan.finished(later, Duration::ZERO, 200, true);
        (scan, later)
    }

    #[test]
    fn read_starts_where_a_transaction_may_still_commit() {
        let (mut scan, now) = after_two_reads(Instant::now());
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 100);
    }

    #[test]
    fn read_of_a_backlog_continues_after_the_last_one() {
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.finished(now, Duration::ZERO, 7, false);
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 8);
    }

    #[test]
    fn rows_to_reread_are_included() {
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.reread(40);
        scan.finished(now, Duration::ZERO, 200, true); // it had passed that row
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 40);
        scan.finished(now + MOMENT, Duration::ZERO, 200, true);
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 100);
    }

    #[test]
    fn full_read_once_a_second_and_for_new_partitions() {
        let (mut scan, now) = after_two_reads(Instant::now());
        assert_eq!(scan.start(now + FULL_READ_EVERY, &[1, 2]), 0);
        let (mut scan, now) = after_two_reads(Instant::now());
        assert_eq!(scan.start(now + MOMENT, &[2, 3]), 0);
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.read_all();
        assert_eq!(scan.start(now, &[1, 2]), 0);
    }

    #[test]
    fn full_read_when_a_retry_is_due() {
        let (mut scan, now) = after_two_reads(Instant::now());
        scan.retry_at(now + MOMENT * 2);
        scan.retry_at(now + MOMENT);
        assert_eq!(scan.start(now, &[1, 2]), 100);
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 0);
        scan.finished(now + MOMENT, Duration::ZERO, 200, true);
        assert_eq!(scan.start(now + MOMENT, &[1, 2]), 100);
    }

    #[test]
    fn slow_full_reads_are_rare() {
        let (mut scan, now) = after_two_reads(Instant::now());
        let second = Duration::from_secs(1);
        assert_eq!(scan.start(now + second, &[1, 2]), 0);
        scan.finished(now + second * 2, second, 200, true);
        assert_eq!(scan.start(now + second * 21, &[1, 2]), 100);
        assert_eq!(scan.start(now + second * 22, &[1, 2]), 0);
    }
}
