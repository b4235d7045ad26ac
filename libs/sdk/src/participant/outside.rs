//! The settings for the calls to another system.

use std::{sync::Arc, time::Duration};

use tokio::sync::Semaphore;

/// Less than the time that a shutdown waits for running calls.
const TIMEOUT: Duration = Duration::from_secs(10);
const CALLS_MAX: usize = 16;
/// A lease of this length still fits into PostgreSQL's timestamps.
const TIMEOUT_MAX: Duration = Duration::from_hours(24);

/// A wrong header must not stop a call for good.
const PAUSE_MAX: Duration = Duration::from_hours(1);

/// Handlers that share one of these have one queue.
#[derive(Debug)]
pub(super) struct Pace {
    /// The shortest time between two calls. It is zero without a rate.
    pub(super) interval: Duration,
    pub(super) pause_max: Duration,
}

impl Pace {
    fn new(interval: Duration, pause_max: Duration) -> Arc<Self> {
        Arc::new(Self {
            interval,
            pause_max,
        })
    }
}

/// The settings for calls to another system, such as an HTTP API: see
/// [`Service::handle_outside`](crate::Service::handle_outside). Handlers that get the same value, or a clone of it,
/// share its limits and [its pauses](crate::Error::retry_after).
#[derive(Clone, Debug)]
#[must_use]
pub struct Outside {
    pub(super) timeout: Duration,
    pub(super) permits: Arc<Semaphore>,
    pub(super) pace: Arc<Pace>,
    pub(super) refusals_cover_earlier_attempts: bool,
}

impl Outside {
    /// Creates settings with a timeout of 10 s and a limit of 16 concurrent calls.
    pub fn new() -> Self {
        Self {
            timeout: TIMEOUT,
            permits: Arc::new(Semaphore::new(CALLS_MAX)),
            pace: Pace::new(Duration::ZERO, PAUSE_MAX),
            refusals_cover_earlier_attempts: false,
        }
    }

    /// Sets how long one attempt may take, at most a day. After that time the handler's future is dropped, and the
    /// result is unknown. After a crash during an attempt, the next attempt and the undo wait until that time is over.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout.min(TIMEOUT_MAX);
        self
    }

    /// Sets how many calls this process makes concurrently, at least one. Further commands wait.
    pub fn calls_max(mut self, calls: usize) -> Self {
        self.permits = Arc::new(Semaphore::new(calls.clamp(1, Semaphore::MAX_PERMITS)));
        self
    }

    /// Sets how many calls all replicas together begin in `period`, at least one. They are spread evenly, so
    /// `rate(2, second)` leaves half a second between two calls. Further commands wait.
    pub fn rate(mut self, calls: u32, period: Duration) -> Self {
        self.pace = Pace::new(period.min(TIMEOUT_MAX) / calls.max(1), PAUSE_MAX);
        self
    }

    /// Returns the settings for the fault test, in which nothing really waits.
    #[cfg(feature = "testing")]
    pub(crate) fn without_pauses(mut self) -> Self {
        self.pace = Pace::new(Duration::ZERO, Duration::ZERO);
        self
    }

    /// States that a refusal also holds for all earlier attempts with the same key. That is so if the system answers a
    /// repeated key with its first result, and the handler refuses only for such a result.
    ///
    /// Without this, a refusal after an attempt with an unknown result proves nothing. A step before the pivot is then
    /// undone. The pivot and later steps have no undo, so their saga is flagged as stuck, and the attempts continue.
    pub fn refusals_cover_earlier_attempts(mut self) -> Self {
        self.refusals_cover_earlier_attempts = true;
        self
    }
}

impl Default for Outside {
    fn default() -> Self {
        Self::new()
    }
}
