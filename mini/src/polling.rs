//! Background loops. Their work is in tables, so they can stop at any moment.

use std::time::Duration;

use anyhow::Result;
use futures::future::join_all;
use tokio::{sync::Mutex, time::sleep};
use tracing::warn;

use crate::shutdown;

const PAUSE_WHEN_IDLE: Duration = Duration::from_millis(100);
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(1);
const LONGEST_BACKOFF: Duration = Duration::from_mins(1);

/// What one pass of a loop has found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pass {
    Worked,
    Idle,
}

/// Repeats `pass` in so many concurrent loops. At the shutdown, each finishes the
/// pass that it has begun.
pub async fn repeat<F>(workers: usize, pass: impl Fn() -> F)
where
    F: Future<Output = Result<Pass>>,
{
    // Idle workers pause in turn, so together they poll as often as one would.
    let turns = Mutex::new(());

    let worker = |_| async {
        while !shutdown::is_requested() {
            match pass().await {
                Ok(Pass::Worked) => {}
                Ok(Pass::Idle) => {
                    let _turn = turns.lock().await;
                    sleep(PAUSE_WHEN_IDLE).await;
                }
                Err(error) => {
                    warn!("background work failed, will retry: {error:#}");
                    sleep(PAUSE_AFTER_ERROR).await;
                }
            }
        }
    };
    join_all((0..workers).map(worker)).await;
}

/// Returns the pause after so many attempts: 2 s, 4 s, and so on up to a minute.
pub fn backoff(attempts: i32) -> Duration {
    let seconds = 2_u64.saturating_pow(attempts.unsigned_abs());
    Duration::from_secs(seconds).min(LONGEST_BACKOFF)
}
