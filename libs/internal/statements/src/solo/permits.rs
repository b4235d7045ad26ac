//! Divides a pool among kinds of work.
//!
//! One connection stays free for the libraries. Two more, or one in a small pool, are only for kinds that have none yet.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The right to use one connection.
#[derive(Debug)]
pub(super) struct Permit {
    pub(super) is_first_of_kind: bool,
    _permits: [OwnedSemaphorePermit; 2],
}

/// Who waits for a permit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Demand {
    None,
    /// They probably wait for a lock too.
    Retries,
    Urgent,
}

#[derive(Clone, Debug)]
pub(super) struct Permits {
    /// This kind's first permit.
    first: Arc<Semaphore>,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    count: usize,
    all: Arc<Semaphore>,
    /// The second and later permits of all kinds.
    further: Arc<Semaphore>,
    /// Each caller that waits holds a clone of one of these.
    waiting: Arc<()>,
    retrying: Arc<()>,
}

impl Permits {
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
            retrying: Arc::default(),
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

    pub(super) async fn take(&self, is_retry: bool) -> sqlx::Result<Permit> {
        let _waiting = Arc::clone(if is_retry {
            &self.shared.retrying
        } else {
            &self.shared.waiting
        });
        let (of_kind, is_first_of_kind) = tokio::select! {
            biased;
            permit = Arc::clone(&self.first).acquire_owned() => (permit, true),
            permit = Arc::clone(&self.shared.further).acquire_owned() => (permit, false),
        };
        match (of_kind, Arc::clone(&self.shared.all).acquire_owned().await) {
            (Ok(of_kind), Ok(of_all)) => Ok(Permit {
                is_first_of_kind,
                _permits: [of_kind, of_all],
            }),
            _ => Err(sqlx::Error::PoolClosed),
        }
    }

    pub(super) fn used(&self) -> usize {
        self.shared.count - self.shared.all.available_permits()
    }

    /// A transaction that gives up its permit also loses its position in the lock's queue. On a row that is always busy,
    /// none would ever get to the front. So one of each kind stays, unless no connection at all is left.
    pub(super) fn demand(&self, is_first_of_kind: bool) -> Demand {
        let Shared {
            all,
            waiting,
            retrying,
            ..
        } = &*self.shared;
        match [waiting, retrying].map(|it| Arc::strong_count(it) > 1) {
            _ if all.is_closed() => Demand::Urgent,
            _ if is_first_of_kind && all.available_permits() > 0 => Demand::None,
            [true, _] => Demand::Urgent,
            [false, true] if !is_first_of_kind => Demand::Retries,
            [false, _] => Demand::None,
        }
    }

    pub(super) fn close(&self) {
        self.shared.all.close();
        self.shared.further.close();
    }
}
