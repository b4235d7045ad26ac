//! Transactions that run to their end even if their caller is dropped.

use std::time::Duration;

use futures::FutureExt as _;
use sqlx::PgPool;
use tercet_postgres_liveness::Liveness;
use tercet_work::inherit;
use tokio_util::task::TaskTracker;
use tracing::Instrument as _;

use crate::error::Error;

/// The transactions in progress. A dropped caller must not cancel one halfway: sqlx would give the
/// connection, with the open transaction on it, to the next borrower.
#[derive(Clone)]
pub(crate) struct Tasks {
    tracker: TaskTracker,
    /// Ends transactions that wait for an unresponsive database.
    pub(crate) liveness: Liveness,
}

impl Tasks {
    pub(crate) fn new(pool: &PgPool, answer_timeout: Duration) -> Self {
        Self {
            tracker: TaskTracker::new(),
            liveness: Liveness::new(pool, answer_timeout),
        }
    }

    /// Runs `task` to its end.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        task: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> impl Future<Output = Result<T, Error>> + Send {
        let task = task.boxed(); // the caller's own future stays small
        async move {
            let task = self.tracker.spawn(inherit(task.in_current_span()));
            task.await.map_err(Error::Aborted)?
        }
    }

    /// [`run`](Self::run) for one transaction, which must end within
    /// [`answer_timeout`](crate::EngineOptions::answer_timeout).
    pub(crate) fn transaction<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> impl Future<Output = Result<T, Error>> + Send {
        let liveness = self.liveness.clone();
        self.run(async move { liveness.watch(work).await })
    }

    /// Runs `task` to its end in the background.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tracker.spawn(inherit(task));
    }

    /// Waits for all that is in progress.
    pub(crate) async fn finish(&self) {
        self.tracker.close();
        self.tracker.wait().await;
    }
}
