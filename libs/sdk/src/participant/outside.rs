//! The settings for the calls to another system.

use std::{sync::Arc, time::Duration};

use tokio::sync::Semaphore;

use super::pace::Pace;

/// Less than the time that a shutdown waits for running calls.
const TIMEOUT: Duration = Duration::from_secs(10);
const CALLS_MAX: usize = 16;
/// A lease of this length still fits into PostgreSQL's timestamps.
const TIMEOUT_MAX: Duration = Duration::from_hours(24);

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
            pace: Arc::new(Pace::new(Duration::ZERO)),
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

    /// Sets how many calls this process begins in `period`, at least one. They are spread evenly, so `rate(2, second)`
    /// leaves half a second between two calls. Further commands wait.
    ///
    /// Each replica counts only its own calls. So divide the other system's limit by the number of your replicas.
    pub fn rate(mut self, calls: u32, period: Duration) -> Self {
        self.pace = Arc::new(Pace::new(period.min(TIMEOUT_MAX) / calls.max(1)));
        self
    }

    /// Returns whether a call would have to wait now.
    pub(super) fn is_busy(&self) -> bool {
        self.permits.available_permits() == 0 || self.pace.is_busy()
    }

    /// Returns the settings for the fault test, in which nothing really waits.
    #[cfg(feature = "testing")]
    pub(crate) fn without_pauses(mut self) -> Self {
        self.pace = Arc::new(Pace::without_pauses());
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
