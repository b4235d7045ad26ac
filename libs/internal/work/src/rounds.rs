//! The driver of periodic loops.

use std::{error::Error, time::Duration};

use tercet_error_chain::chain;
use tokio::time::{Instant, sleep};

use crate::Loop;

pub(crate) type BoxError = Box<dyn Error + Send + Sync>;

/// An outage fails every round of every loop.
const WARN_EVERY: Duration = Duration::from_mins(5);

/// Runs the rounds of one loop: waits until each is due, records it on the board, and logs its failure.
#[derive(Debug)]
pub struct Rounds {
    health: Loop,
    every: Duration,
    /// The next round is due so long after that time.
    pause: (Duration, Instant),
    warned_at: Option<Instant>,
}

impl Rounds {
    /// The first round is due immediately. Each further one follows after a pause of `every`, but of at most 10 s
    /// after a failure. Call it in the task that runs the loop, because it takes the current board.
    pub fn new(name: &'static str, every: Duration) -> Self {
        Self {
            health: Loop::new(name),
            every,
            pause: (Duration::ZERO, Instant::now()),
            warned_at: None,
        }
    }

    /// Replaces the pause before the next round.
    pub fn next_in(&mut self, pause: Duration) {
        self.pause = (pause, Instant::now());
    }

    /// Waits until the next round is due. For a loop that may be woken, or must not be stopped within a round.
    pub async fn due(&self) {
        let (pause, since) = self.pause;
        if let Some(left) = pause.checked_sub(since.elapsed()) {
            sleep(left).await;
        }
    }

    /// Runs `round` when it is due. `None` if it has failed.
    pub fn run<T, E: Into<BoxError>>(
        &mut self,
        round: impl Future<Output = Result<T, E>>,
    ) -> impl Future<Output = Option<T>> {
        // The loop's own future stays small.
        let round = Box::pin(round);
        async move {
            self.due().await;
            let result = self.health.begun(round).await.map_err(Into::into);
            match &result {
                Ok(_) => {
                    self.health.succeeded();
                    self.warned_at = None;
                }
                Err(error) => self.failed(&**error),
            }
            self.next_in(self.health.pause(self.every));
            result.ok()
        }
    }

    fn failed(&mut self, error: &(dyn Error + 'static)) {
        self.health.failed_with(error);
        if self.warned_at.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            self.warned_at = Some(Instant::now());
            tracing::warn!(
                work = self.health.name,
                error = chain(error),
                "background work failed, retrying"
            );
        }
    }
}

/// [`Rounds`] that need nothing from each other, until this future is dropped.
pub async fn repeat<T, E, F>(name: &'static str, every: Duration, mut round: impl FnMut() -> F)
where
    E: Into<BoxError>,
    F: Future<Output = Result<T, E>>,
{
    let mut rounds = Rounds::new(name, every);
    loop {
        rounds.run(round()).await;
    }
}
