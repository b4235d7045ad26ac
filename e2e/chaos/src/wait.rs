//! Bounded waits.

use std::time::Duration;

use anyhow::anyhow;
use tokio::time::{Instant, sleep, timeout_at};

/// For anything to start or recover. It only ends a run that would hang, so it suits a slow machine.
pub(crate) const WAIT_MAX: Duration = Duration::from_mins(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Repeats `attempt` until it succeeds. After [`WAIT_MAX`], the error has `what` and the last failure.
pub(crate) async fn until<T>(
    what: &str,
    mut attempt: impl AsyncFnMut() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let (deadline, mut last) = (Instant::now() + WAIT_MAX, anyhow!("no response"));
    while Instant::now() < deadline {
        match timeout_at(deadline, attempt()).await {
            Ok(Ok(found)) => return Ok(found),
            Ok(Err(error)) => last = error,
            Err(_) => break,
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(last.context(format!("not seen within {WAIT_MAX:?}: {what}")))
}
