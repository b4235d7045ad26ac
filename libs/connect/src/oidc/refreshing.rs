//! A value that is fetched from a server again and again.
//!
//! It has a thread of its own, because librdkafka's callbacks and the commands need it outside any runtime.

use std::{
    fmt,
    ops::RangeInclusive,
    panic::{RefUnwindSafe, UnwindSafe},
    sync::{
        Arc, LazyLock, OnceLock,
        mpsc::{self, RecvTimeoutError},
    },
    time::{Duration, Instant},
};

use tokio::sync::watch;

/// The longest delay after a failure, unless the pause is longer. A failed fetch uses no quota.
const RETRY_DELAY_MAX: Duration = Duration::from_mins(1);

/// The state of a [`Refreshing`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Fetched<T> {
    /// The result of the last fetch that succeeded.
    pub value: Option<Arc<T>>,
    /// Why the last fetch failed.
    pub error: Option<String>,
    /// Of the last fetch that has ended.
    began: Option<Instant>,
}

/// Fetches from its first use until its last clone is dropped.
pub struct Refreshing<T>(Arc<LazyLock<Running<T>, Start<T>>>);

type Start<T> = Box<dyn FnOnce() -> Running<T> + Send>;

struct Running<T> {
    state: watch::Receiver<Fetched<T>>,
    requests: mpsc::SyncSender<()>,
    first_ended: Arc<OnceLock<()>>,
}

impl<T: Send + Sync + 'static> Refreshing<T> {
    /// `fetch` blocks, and returns a value with the time until the next fetch. `pause` is the shortest time between
    /// two fetches, and the delay after a failure. `what` names the value in the log.
    pub fn new(
        what: &'static str,
        pause: Duration,
        fetch: impl FnMut() -> Result<(T, Duration), String> + Send + 'static,
    ) -> Self {
        Self::with_backoff(what, pause..=pause, fetch)
    }

    /// The pause doubles with each fetch in a row that has failed or was requested.
    pub(super) fn with_backoff(
        what: &'static str,
        pauses: RangeInclusive<Duration>,
        fetch: impl FnMut() -> Result<(T, Duration), String> + Send + 'static,
    ) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(move || {
            start(what, pauses, fetch)
        }))))
    }

    /// The present state, and its changes.
    pub fn state(&self) -> watch::Receiver<Fetched<T>> {
        self.0.state.clone()
    }

    /// Blocks until the first fetch has ended.
    pub fn wait_for_first(&self) {
        self.0.first_ended.wait();
    }

    /// Returns when the first fetch has ended.
    pub async fn first(&self) {
        let _ = self.state().wait_for(|it| it.began.is_some()).await;
    }

    /// Asks for a fetch as soon as the pause allows.
    pub fn request(&self) {
        // If the channel is full, one is requested already.
        let _ = self.0.requests.try_send(());
    }

    /// Returns when a fetch has ended that began after this call, and whether it succeeded.
    pub async fn refresh(&self) -> bool {
        let now = Some(Instant::now());
        self.request();
        let mut state = self.state();
        let fetched = state.wait_for(|it| it.began >= now).await;
        fetched.is_ok_and(|it| it.error.is_none())
    }
}

fn start<T: Send + Sync + 'static>(
    what: &'static str,
    pauses: RangeInclusive<Duration>,
    mut fetch: impl FnMut() -> Result<(T, Duration), String> + Send + 'static,
) -> Running<T> {
    let (sender, state) = watch::channel(Fetched {
        value: None,
        error: None,
        began: None,
    });
    let (requests, requested) = mpsc::sync_channel(1);
    let first_ended = Arc::new(OnceLock::new());
    let ended = Arc::clone(&first_ended);
    let (shortest, longest) = pauses.into_inner();
    std::thread::spawn(move || {
        let mut pause = shortest;
        loop {
            // This fetch serves all requests so far.
            let _ = requested.try_recv();
            let (began, result) = (Instant::now(), fetch());
            let has_failed = result.is_err();
            let next_after = result
                .as_ref()
                .map_or(pause.min(RETRY_DELAY_MAX), |(_, after)| *after);
            sender.send_modify(|it| it.record(what, began, result.map(|(value, _)| value)));
            let _ = ended.set(());
            // The backoff never delays a renewal that is due.
            let slept = pause.min(next_after).max(shortest);
            std::thread::sleep(slept);
            pause = match requested.recv_timeout(next_after.saturating_sub(slept)) {
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) if !has_failed => shortest,
                _ => (pause * 2).min(longest),
            };
        }
    });
    Running {
        state,
        requests,
        first_ended,
    }
}

impl<T> Fetched<T> {
    /// Logs the start and the end of an outage, not every attempt.
    fn record(&mut self, what: &str, began: Instant, result: Result<T, String>) {
        match (&result, &self.error) {
            (Err(error), None) => tracing::warn!(error, "{what} not fetched, retrying"),
            (Ok(_), Some(_)) => tracing::info!("{what} fetched"),
            _ => {}
        }
        self.began = Some(began);
        self.error = result.map(|it| self.value = Some(Arc::new(it))).err();
    }
}

impl<T> Clone for Refreshing<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for Refreshing<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Refreshing").finish_non_exhaustive()
    }
}

// A panic cannot leave its state inconsistent: the channel only holds whole values.
impl<T> UnwindSafe for Refreshing<T> {}
impl<T> RefUnwindSafe for Refreshing<T> {}

#[cfg(test)]
mod tests {
    use super::*;

    const NEVER: Duration = Duration::from_hours(1);

    #[tokio::test]
    async fn failed_fetch_keeps_the_previous_value() {
        let mut results = [Ok((1, NEVER))].into_iter();
        let value = Refreshing::new("it", Duration::from_millis(1), move || {
            results.next().unwrap_or(Err("down".to_owned()))
        });
        value.first().await;
        assert!(!value.refresh().await);
        let state = value.state();
        let state = state.borrow();
        assert_eq!(state.value.as_deref(), Some(&1));
        assert_eq!(state.error.as_deref(), Some("down"));
    }

    #[test]
    fn requests_cause_at_most_one_fetch_per_pause() {
        const PAUSE: Duration = Duration::from_millis(20);
        let (fetches, fetched) = mpsc::channel();
        let value = Refreshing::new("it", PAUSE, move || {
            let _ = fetches.send(Instant::now());
            Ok(((), NEVER))
        });
        let mut times = Vec::new();
        while times.len() < 3 {
            value.request();
            times.extend(fetched.try_iter());
        }
        assert!(times.windows(2).all(|it| it[1] - it[0] >= PAUSE));
    }

    #[test]
    fn requests_and_failures_in_a_row_double_the_pause() {
        const PAUSE: Duration = Duration::from_millis(10);
        for result in [Ok(((), NEVER)), Err("refused".to_owned())] {
            let (fetches, fetched) = mpsc::channel();
            let value = Refreshing::with_backoff("it", PAUSE..=PAUSE * 8, move || {
                let _ = fetches.send(Instant::now());
                result.clone()
            });
            let mut times = Vec::new();
            while times.len() < 6 {
                value.request();
                times.extend(fetched.recv_timeout(PAUSE));
            }
            for (pair, factor) in times.windows(2).zip([1, 2, 4, 8, 8]) {
                assert!(pair[1] - pair[0] >= PAUSE * factor, "{times:?}");
            }
        }
    }
}
