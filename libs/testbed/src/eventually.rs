use std::{fs, num::NonZero, thread, time::Duration};

use tokio::time::{Instant, sleep};

/// Between two calls of the probe. Short at first, because most conditions hold within milliseconds.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// A wait on an overloaded machine takes at most so many times its limit.
const STRETCH_MAX: u32 = 10;

/// Calls `probe` until it returns `Some`, and returns the value. Panics with `what` after `within`.
///
/// That limit is meant to catch a hang, not a slow machine. So on Linux it grows with the load: with three runnable
/// processes for each core, the wait may take three times as long.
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
    began: Instant,
    limit: Duration,
    /// By how much the limit is stretched. It reads a file, so it is called only once the limit has passed.
    stretch: fn() -> u32,
    attempt_began: Instant,
    next: Duration,
}

impl Pauses {
    pub(crate) fn within(limit: Duration) -> Self {
        let now = Instant::now();
        Self {
            began: now,
            limit,
            stretch: overload,
            attempt_began: now,
            next: PAUSE_MIN,
        }
    }

    /// Waits for the next attempt. False if there is none.
    pub(crate) async fn wait(&mut self) -> bool {
        // Only an attempt that began after the deadline counts: on a busy machine the previous one may be long ago.
        let mut deadline = self.began + self.limit;
        if self.attempt_began >= deadline {
            deadline = self.began + self.limit * (self.stretch)();
        }
        if self.attempt_began >= deadline {
            return false;
        }
        let remaining = deadline.saturating_duration_since(Instant::now());
        sleep(self.next.min(remaining)).await;
        self.next = (self.next * 2).min(PAUSE_MAX);
        self.attempt_began = Instant::now();
        true
    }
}

/// How many processes have shared each core during the last minute. 1 if that is unknown.
fn overload() -> u32 {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let load_average = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    per_core(&load_average, cores)
}

fn per_core(load_average: &str, cores: usize) -> u32 {
    let whole = load_average.split('.').next().unwrap_or_default();
    let load: usize = whole.parse().unwrap_or_default();
    u32::try_from(load / cores).map_or(STRETCH_MAX, |shared| shared.clamp(1, STRETCH_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn wait_ends_at_its_stretched_limit() {
        let waited = async |stretch| {
            let mut pauses = Pauses {
                stretch,
                ..Pauses::within(Duration::from_secs(2))
            };
            while pauses.wait().await {}
            pauses.began.elapsed()
        };
        assert_eq!(waited(|| 1).await, Duration::from_secs(2));
        assert_eq!(waited(|| 3).await, Duration::from_secs(6));
    }

    #[test]
    fn limit_grows_with_the_load_of_each_core() {
        assert_eq!(per_core("0.52 0.58 0.59 1/389 12", 2), 1);
        assert_eq!(per_core("7.90 0.58 0.59 9/389 12", 2), 3);
        assert_eq!(per_core("250.00 0.58 0.59 9/389 12", 2), STRETCH_MAX);
        assert_eq!(per_core("", 2), 1);
    }
}
