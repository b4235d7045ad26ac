//! Sagas whose participant cannot be connected to. PURE.
//!
//! Each would try again every second or two, and 50,000 of them would keep the database busy with nothing else. So only
//! a hundred per second do. The others are *parked*: their timers are set far ahead, though never beyond their
//! deadlines, and are brought forward when the participant is back.

use std::{collections::HashMap, time::Duration};

use tokio::time::Instant;

/// The longest wait of a parked saga if nothing wakes it.
pub(crate) const PARKED_MAX: Duration = Duration::from_mins(5);
const RETRIES_PER_SECOND: u32 = 100;
/// How often parked sagas are looked for: other engines park them too. Also how long a failure is remembered, so
/// that some are woken if no other saga tries their step.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// Counts the retries of the current second.
#[derive(Debug, Default)]
pub(crate) struct Retries(Option<(Instant, u32)>);

impl Retries {
    /// Whether the saga that has just failed to connect is one too many.
    pub(crate) fn must_park(&mut self, now: Instant) -> bool {
        let current = self
            .0
            .filter(|(since, _)| now - *since < Duration::from_secs(1));
        let (since, count) = current.unwrap_or((now, 0));
        self.0 = Some((since, count.saturating_add(1)));
        count >= RETRIES_PER_SECOND
    }
}

/// The steps whose last send found no connection.
#[derive(Debug, Default)]
pub(crate) struct Unreachable {
    steps: HashMap<&'static str, Instant>,
    none_parked_at: Option<Instant>,
}

impl Unreachable {
    pub(crate) fn record(&mut self, now: Instant, step: &'static str, was_connected: bool) {
        if !was_connected {
            self.steps.insert(step, now);
        } else if self.steps.remove(step).is_some() {
            self.none_parked_at = None;
        }
    }

    /// If it is time to wake parked sagas: the steps at which they must stay parked.
    pub(crate) fn wake_except(&mut self, now: Instant) -> Option<Vec<&'static str>> {
        if self.none_parked_at.is_some_and(|at| now - at < LOOK_EVERY) {
            return None;
        }
        self.steps.retain(|_, at| now - *at < LOOK_EVERY);
        Some(self.steps.keys().copied().collect())
    }

    /// No saga is left to wake.
    pub(crate) fn none_parked(&mut self, now: Instant) {
        self.none_parked_at = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hundred_sagas_retry_in_each_second() {
        let mut retries = Retries::default();
        let start = Instant::now();
        for now in [start, start + Duration::from_secs(1)] {
            let retrying = (0..500).filter(|_| !retries.must_park(now));
            assert_eq!(retrying.count(), 100);
        }
    }

    #[test]
    fn parked_sagas_are_woken_as_soon_as_their_step_answers() {
        let mut unreachable = Unreachable::default();
        let now = Instant::now();
        unreachable.record(now, "charge", false);
        assert_eq!(unreachable.wake_except(now), Some(vec!["charge"]));
        unreachable.none_parked(now);
        unreachable.record(now, "reserve", true);
        assert_eq!(unreachable.wake_except(now), None);
        unreachable.record(now, "charge", true);
        assert_eq!(unreachable.wake_except(now), Some(vec![]));
    }

    #[test]
    fn step_that_no_saga_tries_is_tried_by_the_parked_ones() {
        let mut unreachable = Unreachable::default();
        let now = Instant::now();
        unreachable.record(now, "charge", false);
        unreachable.none_parked(now);
        assert_eq!(unreachable.wake_except(now + LOOK_EVERY), Some(vec![]));
    }
}
