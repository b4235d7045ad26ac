use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Between two calls of the probe. Short at first, because most conditions hold within milliseconds.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// Calls `probe` until it returns `Some`, and returns the value. Panics with `what` after `within`.
///
/// ```
/// # tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
/// use std::time::Duration;
/// let mut calls = 0;
/// let value = tercet_testbed::eventually("the third call", Duration::from_secs(1), async || {
///     calls += 1;
///     (calls == 3).then_some("found")
/// })
/// .await;
/// assert_eq!(value, "found");
/// # });
/// ```
pub async fn eventually<T, F>(what: &str, within: Duration, mut probe: F) -> T
where
    F: AsyncFnMut() -> Option<T>,
{
    let mut pauses = Pauses::within(within);
    loop {
        if let Some(found) = probe().await {
            return found;
        }
        assert!(pauses.wait().await, "not within {within:?}: {what}");
    }
}

/// Between the attempts of a wait.
pub(crate) struct Pauses {
    deadline: Instant,
    attempt_began: Instant,
    next: Duration,
}

impl Pauses {
    pub(crate) fn within(limit: Duration) -> Self {
        let now = Instant::now();
        Self {
            deadline: now + limit,
            attempt_began: now,
            next: PAUSE_MIN,
        }
    }

    /// Waits for the next attempt. False if there is none.
    pub(crate) async fn wait(&mut self) -> bool {
        // Only an attempt that began after the deadline counts: on a busy machine the previous one may be long ago.
        if self.attempt_began >= self.deadline {
            return false;
        }
        let remaining = self.deadline.saturating_duration_since(Instant::now());
        sleep(self.next.min(remaining)).await;
        self.next = (self.next * 2).min(PAUSE_MAX);
        self.attempt_began = Instant::now();
        true
    }
}
