//! How long to wait, and when to stop waiting. Pure: jitter is a parameter.
//!
//! Three waits, three settings. *No ack*: send again, up to a number of attempts. *Acked, no outcome yet*:
//! send again, never counted. *Budget spent*: the step is given up, or flagged stuck, in both cases.
//!
//! Not a backoff crate: those keep their state in memory and read the clock, while a saga's is in its row.

use std::{collections::BTreeMap, time::Duration};

use time::{OffsetDateTime, PrimitiveDateTime};

use crate::error::DefinitionError;

/// If a timer fires later than this, no engine was running: a scan for timers takes far less.
pub(crate) const NO_ENGINE_AFTER: Duration = Duration::from_secs(10);

/// The waits of a definition. Each can be set; tests and demos use shorter ones.
#[derive(Clone, Debug, PartialEq)]
pub struct Timing {
    /// The wait from a send without an answer to the next send. It doubles each time.
    pub first_try: Duration,
    /// The longest wait without an ack, for forward steps before the pivot.
    pub cap_before_pivot: Duration,
    /// The longest wait without an ack, for undos, the pivot and the steps after it.
    pub cap_elsewhere: Duration,
    /// The longest wait while the participant cannot be connected to.
    pub cap_cannot_connect: Duration,
    /// The number of consecutive sends without an ack before the step is given up or flagged stuck.
    /// Without it, the limit is [12](Self::DEFAULT_ATTEMPTS_MAX), which under [`Rules::SDK`](crate::Rules::SDK) does not
    /// end a step with a stated budget.
    pub attempts_max: Option<u32>,
    /// The wait from an ack to the next send, which asks for the outcome. It doubles each time.
    pub ask_first: Duration,
    /// The longest wait between two sends that ask for the outcome.
    pub ask_cap: Duration,
    /// The budget of steps that set none, and of every undo. Without it, that is [five minutes](Self::DEFAULT_BUDGET).
    pub budget_default: Option<Duration>,
    /// If it is set, this budget overrides [`Saga::budget_before_pivot`](crate::Saga::budget_before_pivot).
    pub before_pivot: Option<Duration>,
    /// These budgets, by step name, override those that the steps set themselves.
    pub budgets: BTreeMap<String, Duration>,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            first_try: Duration::from_secs(2),
            cap_before_pivot: Duration::from_secs(30),
            cap_elsewhere: Duration::from_hours(1),
            cap_cannot_connect: Duration::from_secs(2),
            attempts_max: None,
            ask_first: Duration::from_secs(1),
            ask_cap: Duration::from_secs(30),
            budget_default: None,
            before_pivot: None,
            budgets: BTreeMap::new(),
        }
    }
}

impl Timing {
    /// The limit of errors if none is stated.
    pub const DEFAULT_ATTEMPTS_MAX: u32 = 12;
    /// The budget of a step or an undo if none is stated.
    pub const DEFAULT_BUDGET: Duration = Duration::from_mins(5);

    /// Overrides the budget that the step itself sets.
    #[must_use]
    pub fn budget(mut self, step: impl Into<String>, budget: Duration) -> Self {
        self.budgets.insert(step.into(), budget);
        self
    }

    pub(crate) fn budget_of(&self, step: &str) -> Option<Duration> {
        self.budgets.get(step).copied()
    }

    pub(crate) fn check(&self, steps: &[&str]) -> Result<(), DefinitionError> {
        let is_unknown = |step: &&String| !steps.contains(&step.as_str());
        if let Some(step) = self.budgets.keys().find(is_unknown) {
            return Err(DefinitionError::BudgetForNoStep { step: step.clone() });
        }
        let waits = [
            ("first_try", self.first_try),
            ("cap_before_pivot", self.cap_before_pivot),
            ("cap_elsewhere", self.cap_elsewhere),
            ("cap_cannot_connect", self.cap_cannot_connect),
            ("ask_first", self.ask_first),
            ("ask_cap", self.ask_cap),
            (
                "budget_default",
                self.budget_default.unwrap_or(Self::DEFAULT_BUDGET),
            ),
        ];
        match waits.into_iter().find(|(_, wait)| wait.is_zero()) {
            Some((setting, _)) => Err(DefinitionError::ZeroWait { setting }),
            None if self.attempts_max == Some(0) => Err(DefinitionError::ZeroWait {
                setting: "attempts_max",
            }),
            None => Ok(()),
        }
    }

    /// The longest wait before the `attempt`-th send after one without an ack, counted from 1.
    pub(crate) fn no_ack_ceiling(&self, attempt: u32, before_pivot: bool) -> Duration {
        let cap = if before_pivot {
            self.cap_before_pivot
        } else {
            self.cap_elsewhere
        };
        doubled(self.first_try, attempt.saturating_sub(1), cap)
    }

    /// [`ask_delay`](Self::ask_delay) during a long wait.
    pub(crate) fn long_ask_delay(&self, asks: u32) -> Duration {
        doubled(self.ask_first, asks, self.cap_elsewhere.max(self.ask_cap))
    }

    /// The wait after `asks` sends that asked for the outcome. The first one comes after `ask_first`.
    pub(crate) fn ask_delay(&self, asks: u32) -> Duration {
        doubled(self.ask_first, asks, self.ask_cap)
    }
}

fn doubled(first: Duration, times: u32, cap: Duration) -> Duration {
    2_u32
        .checked_pow(times)
        .and_then(|factor| first.checked_mul(factor))
        .map_or(cap, |d| d.min(cap))
}

/// A random share of a wait, between 0 and 1, so that many sagas do not send at the same moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Jitter(f64);

impl Jitter {
    /// This jitter leaves each wait at its full length.
    pub const NONE: Self = Self(1.0);

    /// Creates a jitter that shortens a wait to `share` of its length. `share` is clamped to the range from 0 to 1.
    pub fn new(share: f64) -> Self {
        if share.is_nan() {
            Self::NONE
        } else {
            Self(share.clamp(0.0, 1.0))
        }
    }

    pub(crate) fn of(self, wait: Duration) -> Duration {
        wait.mul_f64(self.0)
    }
}

/// `at + wait`, or the latest possible time: a wait of `Duration::MAX` means *never*.
pub(crate) fn later(at: OffsetDateTime, wait: Duration) -> OffsetDateTime {
    time::Duration::try_from(wait)
        .ok()
        .and_then(|wait| at.checked_add(wait))
        .unwrap_or(PrimitiveDateTime::MAX.assume_utc())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_up_to_its_cap() {
        let timing = Timing::default();
        let seconds = |attempt, before| timing.no_ack_ceiling(attempt, before).as_secs();
        assert_eq!(
            [1, 2, 3, 4, 5, 6].map(|n| seconds(n, true)),
            [2, 4, 8, 16, 30, 30]
        );
        assert_eq!(
            [1, 11, 12, 40, u32::MAX].map(|n| seconds(n, false)),
            [2, 2048, 3600, 3600, 3600]
        );
        assert_eq!(
            [0, 1, 2, 3, 4, 5, 99].map(|n| timing.ask_delay(n).as_secs()),
            [1, 2, 4, 8, 16, 30, 30]
        );
    }

    #[test]
    fn jitter_is_clamped_to_the_whole_wait() {
        let wait = Duration::from_secs(8);
        assert_eq!(Jitter::new(0.25).of(wait), Duration::from_secs(2));
        assert_eq!(Jitter::new(-1.0).of(wait), Duration::ZERO);
        assert_eq!(Jitter::new(7.0).of(wait), wait);
        assert_eq!(Jitter::new(f64::NAN).of(wait), wait);
    }

    #[test]
    fn later_saturates_instead_of_overflowing() {
        let now = OffsetDateTime::UNIX_EPOCH;
        let waits = [0, 1, 1 << 20, 1 << 40, i64::MAX.unsigned_abs(), u64::MAX];
        let ends = waits.map(|seconds| later(now, Duration::from_secs(seconds)));
        assert!(ends.is_sorted(), "{ends:?}");
        assert!(later(now, Duration::MAX) > now);
    }
}
