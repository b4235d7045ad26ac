//! Decides whether a batch waits for more items. PURE.
//!
//! The items of one batch come to the next step of their work together, but not at the same instant. If the first
//! of them started alone, each step would split the group further, until most transactions have two or three items.
//! So under load, a batch waits while items keep arriving, and longer while it is smaller than a recent group.

use std::time::Duration;

use tokio::time::Instant;

/// The pause in the arrivals that ends the wait, if the batch is as large as recent ones.
const PAUSE: Duration = Duration::from_millis(1);
/// It is this much longer for each item that is missing.
const PAUSE_PER_MISSING: Duration = Duration::from_millis(1);
/// Smaller batches are chance meetings of independent callers: no item is missing, and a longer pause only adds latency.
const GROUP_MIN: f64 = 12.0;
/// A large group that has split is not worth a long pause: the machine would be idle.
const PAUSE_MAX: Duration = Duration::from_millis(10);
/// The whole wait, in durations of a recent batch: a machine that has time to spare hardly waits.
const WAIT_MAX_BATCHES: u32 = 5;
const WAIT_MAX: Duration = Duration::from_millis(40);
/// After this time a batch counts half, or not at all if no other followed it.
const MEMORY: Duration = Duration::from_secs(1);

/// The recent load, and the arrivals since the last batch started.
#[derive(Debug)]
pub(crate) struct Gathering {
    /// The largest size and the longest duration of recent batches. Both fade.
    items: f64,
    duration: Duration,
    finished_at: Instant,
    first_arrival: Instant,
    last_arrival: Instant,
}

impl Gathering {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            items: 0.0,
            duration: Duration::ZERO,
            finished_at: now,
            first_arrival: now,
            last_arrival: now,
        }
    }

    /// An item has arrived. `is_first`: no other is waiting.
    pub(crate) fn arrived(&mut self, now: Instant, is_first: bool) {
        if now - self.finished_at >= MEMORY {
            (self.items, self.duration) = (0.0, Duration::ZERO);
        }
        if is_first {
            self.first_arrival = now;
        }
        self.last_arrival = now;
    }

    /// A batch has finished.
    pub(crate) fn finished(&mut self, now: Instant, items: usize, duration: Duration) {
        let weight = 0.5_f64.powf((now - self.finished_at).div_duration_f64(MEMORY));
        self.items = (self.items * weight).max(as_f64(items));
        self.duration = self.duration.mul_f64(weight).max(duration);
        self.finished_at = now;
    }

    /// Whether a batch of `waiting` items should wait for more.
    pub(crate) fn should_wait(&self, now: Instant, waiting: usize) -> bool {
        let waiting = as_f64(waiting);
        let is_under_load = self.items.max(waiting) >= 2.0;
        let group = if self.items < GROUP_MIN {
            0.0
        } else {
            self.items
        };
        let missing = (group - waiting).max(0.0);
        let pause = (PAUSE + PAUSE_PER_MISSING.mul_f64(missing)).min(PAUSE_MAX);
        let wait_max = (self.duration * WAIT_MAX_BATCHES).min(WAIT_MAX);
        is_under_load && now < self.last_arrival + pause && now < self.first_arrival + wait_max
    }
}

fn as_f64(items: usize) -> f64 {
    u32::try_from(items).unwrap_or(u32::MAX).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// An item arrives just after a batch of this size and duration.
    fn after(items: usize, duration: Duration) -> (Gathering, Instant) {
        let now = Instant::now();
        let mut gathering = Gathering::new(now);
        gathering.finished(now, items, duration);
        gathering.arrived(now, true);
        (gathering, now)
    }

    #[test]
    fn single_items_never_wait() {
        let (gathering, now) = after(1, 10 * MS);
        assert!(!gathering.should_wait(now, 1));
    }

    #[test]
    fn pause_grows_with_the_missing_items() {
        let (gathering, now) = after(12, 10 * MS);
        assert!(gathering.should_wait(now + 7 * MS, 5));
        assert!(!gathering.should_wait(now + 8 * MS, 5));
        assert!(gathering.should_wait(now, 12));
        assert!(!gathering.should_wait(now + MS, 12));
    }

    #[test]
    fn no_item_is_missing_after_small_batches() {
        let (gathering, now) = after(11, 10 * MS);
        assert!(gathering.should_wait(now, 1));
        assert!(!gathering.should_wait(now + MS, 1));
    }

    #[test]
    fn pause_is_ten_milliseconds_at_most() {
        let (gathering, now) = after(128, 10 * MS);
        assert!(gathering.should_wait(now + 9 * MS, 1));
        assert!(!gathering.should_wait(now + 10 * MS, 1));
    }

    #[test]
    fn steady_arrivals_end_the_wait_after_five_batch_durations() {
        for (duration, wait_max) in [(2 * MS, 10 * MS), (900 * MS, 40 * MS)] {
            let (mut gathering, start) = after(100, duration);
            for (waited, waits) in [(wait_max.saturating_sub(MS), true), (wait_max, false)] {
                gathering.arrived(start + waited, false);
                assert_eq!(gathering.should_wait(start + waited, 2), waits);
            }
        }
    }

    #[test]
    fn item_after_an_idle_second_starts_immediately() {
        let (mut gathering, start) = after(100, 10 * MS);
        gathering.arrived(start + MEMORY, true);
        assert!(!gathering.should_wait(start + MEMORY, 1));
    }

    #[test]
    fn burst_is_forgotten_while_single_items_follow() {
        let (mut gathering, mut now) = after(32, 10 * MS);
        for _ in 0..41 {
            assert!(gathering.items >= 1.9);
            now += 100 * MS;
            gathering.finished(now, 1, MS);
            gathering.arrived(now, true);
        }
        assert!(!gathering.should_wait(now, 1));
    }
}
