//! When the relay does what. PURE.

use std::time::Duration;

use tokio::time::Instant;

/// Under load, the table is read at this interval, and failures are stored this long after the first. So events
/// that arrive in between share a statement, and a batch to the broker. A single event is read immediately.
pub(super) const GATHER: Duration = Duration::from_millis(5);

/// Published events are deleted from the pending ones after this time, many with one statement. Those that a crash
/// leaves there are published again.
pub(super) const STORE_WITHIN: Duration = Duration::from_millis(200);

const DOUBLINGS_MAX: u32 = 6;
const DOUBLING_LASTS: Duration = Duration::from_mins(1);
const SLOWEST_LASTS: Duration = Duration::from_mins(10);

pub(super) struct Pace {
    pub(super) leases_at: Instant,
    pub(super) maintenance_at: Instant,
    pub(super) read_at: Instant,
    /// When a read last found events.
    pub(super) found_at: Instant,
    /// The timeouts in a row, and the time of the last. Each doubles the next one, so that the slowest read ends.
    timeouts: Option<(u32, Instant)>,
    /// The slowest recent step that has read events, and when it ended.
    slowest: Option<(Duration, Instant)>,
    /// When the processed delivery reports are stored.
    pub(super) store_at: Option<Instant>,
    poll: Duration,
    poll_min: Duration,
    poll_max: Duration,
}

impl Pace {
    pub(super) fn new(poll_min: Duration, poll_max: Duration) -> Self {
        let now = Instant::now();
        Self {
            leases_at: now,
            maintenance_at: now,
            read_at: now,
            found_at: now,
            timeouts: None,
            slowest: None,
            store_at: None,
            poll: poll_min,
            poll_min,
            poll_max,
        }
    }

    /// Sets the next read: soon if events were found, and otherwise at a growing interval.
    pub(super) fn has_read(&mut self, found: usize) {
        let now = Instant::now();
        self.poll = if found == 0 {
            (self.poll * 2).min(self.poll_max)
        } else {
            self.found_at = now;
            self.poll_min
        };
        self.read_at = now + self.poll;
    }

    pub(super) fn step_timeout(&mut self, usual: Duration) -> Duration {
        self.timeouts
            .take_if(|(_, at)| at.elapsed() > DOUBLING_LASTS);
        self.slowest.take_if(|(_, at)| at.elapsed() > SLOWEST_LASTS);
        let doubled = usual * (1 << self.timeouts.map_or(0, |it| it.0));
        doubled.max(self.slowest.map_or(usual, |it| it.0 * 2))
    }

    pub(super) fn timed_out(&mut self) {
        let count = self.timeouts.map_or(1, |it| it.0 + 1);
        self.timeouts = Some((count.min(DOUBLINGS_MAX), Instant::now()));
    }

    /// `is_at_end`: nothing is left that could have caused a timeout.
    pub(super) fn step_ended(&mut self, took: Duration, events: usize, is_at_end: bool) {
        self.timeouts.take_if(|_| is_at_end);
        if events > 0 && self.slowest.is_none_or(|it| it.0 < took) {
            self.slowest = Some((took, Instant::now()));
        }
    }

    /// An event was committed.
    pub(super) fn committed(&mut self) {
        self.read_at = self.read_at.min(self.found_at + GATHER);
    }

    /// Partitions are free, and may have pending events.
    pub(super) fn claim_and_read_now(&mut self) {
        let now = Instant::now();
        (self.leases_at, self.read_at) = (now, now);
    }

    /// When the next work is due.
    pub(super) fn next(&self, read_at: Option<Instant>) -> Instant {
        let next = self.leases_at.min(self.maintenance_at);
        self.store_at
            .into_iter()
            .chain(read_at)
            .fold(next, Instant::min)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timeout_grows_for_a_slow_read_and_returns_to_the_usual_one() {
        let (mut pace, usual) = (Pace::new(GATHER, GATHER), Duration::from_secs(7));
        pace.timed_out();
        pace.timed_out();
        assert_eq!(pace.step_timeout(usual), usual * 4);
        pace.step_ended(usual * 3, 1, true);
        assert_eq!(pace.step_timeout(usual), usual * 6);
        tokio::time::advance(SLOWEST_LASTS * 2).await;
        assert_eq!(pace.step_timeout(usual), usual);
    }

    #[test]
    fn single_event_is_read_immediately_and_close_ones_together() {
        let mut pace = Pace::new(Duration::from_millis(50), Duration::from_millis(500));
        pace.has_read(1);
        let found_at = pace.found_at;
        for _ in 0..3 {
            pace.committed();
            assert_eq!(pace.read_at, found_at + GATHER);
        }
        pace.has_read(0);
        assert!(pace.read_at > found_at + GATHER, "no event was committed");
        pace.committed();
        assert_eq!(
            pace.read_at,
            found_at + GATHER,
            "in the past, if the event is a single one"
        );
    }
}
