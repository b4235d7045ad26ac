//! Divides a pool among kinds of work.
//!
//! One connection stays free for the libraries. Two more, or one in a small pool, are only for kinds that have none yet.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The right to use one connection.
pub(super) type Place = [OwnedSemaphorePermit; 2];

#[derive(Clone, Debug)]
pub(super) struct Places {
    /// This kind's first place.
    first: Arc<Semaphore>,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    count: usize,
    all: Arc<Semaphore>,
    /// The second and later places of all kinds.
    further: Arc<Semaphore>,
    /// Each caller that waits holds a clone.
    waiting: Arc<()>,
}

impl Places {
    pub(super) fn new(pool_size: usize) -> Self {
        let count = pool_size.max(2) - 1;
        let shared = Shared {
            count,
            all: Arc::new(Semaphore::new(count)),
            further: Arc::new(Semaphore::new(
                (count / 2)
                    .min(count.saturating_sub(2))
                    .max(count.saturating_sub(3)),
            )),
            waiting: Arc::default(),
        };
        Self {
            first: Arc::new(Semaphore::new(1)),
            shared: Arc::new(shared),
        }
    }

    pub(super) fn other_kind(&self) -> Self {
        Self {
            first: Arc::new(Semaphore::new(1)),
            shared: Arc::clone(&self.shared),
        }
    }

    pub(super) async fn take(&self) -> sqlx::Result<Place> {
        let _waiting = Arc::clone(&self.shared.waiting);
        let of_kind = tokio::select! {
            biased;
            place = Arc::clone(&self.first).acquire_owned() => place,
            place = Arc::clone(&self.shared.further).acquire_owned() => place,
        };
        match (of_kind, Arc::clone(&self.shared.all).acquire_owned().await) {
            (Ok(of_kind), Ok(of_all)) => Ok([of_kind, of_all]),
            _ => Err(sqlx::Error::PoolClosed),
        }
    }

    pub(super) fn used(&self) -> usize {
        self.shared.count - self.shared.all.available_permits()
    }

    /// Also during a shutdown, which must not wait for a lock.
    pub(super) fn are_wanted(&self) -> bool {
        Arc::strong_count(&self.shared.waiting) > 1 || self.shared.all.is_closed()
    }

    pub(super) fn close(&self) {
        self.shared.all.close();
        self.shared.further.close();
    }
}
