//! Stops a program gracefully. A kill at any moment is safe too, but the work that
//! it interrupts then waits for the end of its lease.

use std::{process, sync::LazyLock, time::Duration};

use anyhow::Result;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

/// Docker kills a container ten seconds after its SIGTERM.
const GRACE: Duration = Duration::from_secs(8);

static REQUEST: LazyLock<CancellationToken> = LazyLock::new(CancellationToken::new);

/// Lets SIGTERM or Ctrl-C request the shutdown, and limits how long that takes.
pub fn on_signal() -> Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;

    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        info!("shutting down");
        REQUEST.cancel();

        sleep(GRACE).await;
        warn!("work is still running after {GRACE:?}, exiting without it");
        process::exit(1);
    });
    Ok(())
}

/// Returns whether a loop should end instead of taking new work.
pub fn is_requested() -> bool {
    REQUEST.is_cancelled()
}

/// Waits until the shutdown is requested.
pub async fn requested() {
    REQUEST.cancelled().await;
}
