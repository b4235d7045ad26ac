use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

/// Gives load balancers time to see `NOT_SERVING` before connections are refused.
const NOT_SERVING_MAX: Duration = Duration::from_millis(500);

/// The state of the process's graceful shutdown. All clones share it.
#[derive(Debug, Clone)]
pub struct Shutdown {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    grace: Duration,
    begun: CancellationToken,
    intake: CancellationToken,
    workers: CancellationToken,
}

impl Shutdown {
    /// A shutdown that may take `grace` in total and starts with [`begin`](Self::begin).
    pub fn new(grace: Duration) -> Self {
        crate::owned::own_detached_work();
        let inner = Inner {
            grace,
            begun: CancellationToken::new(),
            intake: CancellationToken::new(),
            workers: CancellationToken::new(),
        };
        Self {
            inner: Arc::new(inner),
        }
    }

    /// Like [`new`](Self::new), and SIGTERM or SIGINT starts it, too. A second signal exits immediately.
    ///
    /// # Errors
    /// The signal handlers cannot be installed.
    pub fn on_signals(grace: Duration) -> std::io::Result<Self> {
        let shutdown = Self::new(grace);
        listen(shutdown.clone())?;
        Ok(shutdown)
    }

    /// Starts the shutdown. [`Tasks::run`](super::Tasks::run) executes its phases.
    pub fn begin(&self) {
        self.inner.begun.cancel();
    }

    /// Cancelled first: report `NOT_SERVING`, but keep serving.
    pub fn begun(&self) -> CancellationToken {
        self.inner.begun.clone()
    }

    /// Cancelled second: accept no new work, finish the current.
    pub fn intake(&self) -> CancellationToken {
        self.inner.intake.clone()
    }

    /// Cancelled last, when no new work can arrive: finish and return.
    pub fn workers(&self) -> CancellationToken {
        self.inner.workers.clone()
    }

    pub(super) fn grace(&self) -> Duration {
        self.inner.grace
    }

    pub(super) fn not_serving(&self) -> Duration {
        NOT_SERVING_MAX.min(self.inner.grace / 10)
    }
}

#[cfg(unix)]
#[expect(clippy::disallowed_methods, reason = "lives as long as the process")]
fn listen(shutdown: Shutdown) -> std::io::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};

    const EXIT_CODE: i32 = 130;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => tracing::info!("SIGTERM: shutting down"),
            _ = interrupt.recv() => tracing::info!("SIGINT: shutting down"),
        }
        shutdown.begin();
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::warn!("second signal: exiting immediately");
        std::process::exit(EXIT_CODE);
    });
    Ok(())
}
