use std::sync::Arc;
use std::time::Duration;

use tercet_telemetry::metrics::definitions::RPC_SHED;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::timeout;

/// Limits the number of calls in progress, and counts the responses that are not fully sent.
///
/// A call is in progress until its response begins, so that streams which last for minutes do not count towards
/// the limit. A graceful shutdown waits for them anyway.
#[derive(Debug, Clone)]
pub(super) struct InFlight {
    permits: Arc<Semaphore>,
    unsent: watch::Sender<usize>,
}

/// A call in progress, until dropped.
#[derive(Debug)]
pub(super) struct CallInProgress {
    permit: CallPermit,
    unsent: Unsent,
}

/// Counts a call towards the limit until all clones are dropped.
#[derive(Debug, Clone)]
pub(crate) struct CallPermit {
    _permit: Arc<OwnedSemaphorePermit>,
}

/// A response that is not fully sent, until dropped.
#[derive(Debug)]
pub(super) struct Unsent {
    count: watch::Sender<usize>,
}

impl InFlight {
    pub(super) fn new(max: usize) -> Self {
        RPC_SHED.add(0, &[]); // `rate` misses the first increase of a counter that was not exported before
        Self {
            permits: Arc::new(Semaphore::new(max)),
            unsent: watch::Sender::new(0),
        }
    }

    /// Begins a call, unless the limit is reached.
    pub(super) fn begin(&self) -> Option<CallInProgress> {
        let permit = Arc::clone(&self.permits).try_acquire_owned().ok()?;
        self.unsent.send_modify(|count| *count += 1);
        Some(CallInProgress {
            permit: CallPermit {
                _permit: Arc::new(permit),
            },
            unsent: Unsent {
                count: self.unsent.clone(),
            },
        })
    }

    /// Waits until no call has been in progress and no response unsent for `idle`.
    pub(super) async fn idle_for(&self, idle: Duration) {
        // The sender lives in `self`, so no wait can fail.
        let mut unsent = self.unsent.subscribe();
        loop {
            let _ = unsent.wait_for(|count| *count == 0).await;
            if timeout(idle, unsent.changed()).await.is_err() {
                return;
            }
        }
    }
}

impl CallInProgress {
    /// For work that may continue after the response.
    pub(super) fn permit(&self) -> CallPermit {
        self.permit.clone()
    }

    /// The response has begun: the call no longer counts towards the limit.
    pub(super) fn response_begun(self) -> Unsent {
        self.unsent
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        self.count
            .send_modify(|count| *count = count.saturating_sub(1));
    }
}
