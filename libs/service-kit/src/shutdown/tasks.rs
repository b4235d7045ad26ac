use std::collections::HashMap;
use std::error::Error;
use std::time::Duration;

use futures::{FutureExt as _, future::BoxFuture};
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Instrument;

use super::Shutdown;
use crate::work::Board;

/// The time for aborted tasks to be dropped, which happens at their next await.
const ABORT_TIMEOUT: Duration = Duration::from_secs(1);

type BoxError = Box<dyn Error + Send + Sync>;

/// A task's result: nothing, or an error for which the process must exit.
pub trait Outcome: Send + 'static {
    /// Converts it to a result.
    fn into_result(self) -> Result<(), BoxError>;
}

impl Outcome for () {
    fn into_result(self) -> Result<(), BoxError> {
        Ok(())
    }
}

impl<E: Into<BoxError> + Send + 'static> Outcome for Result<(), E> {
    fn into_result(self) -> Result<(), BoxError> {
        self.map_err(Into::into)
    }
}

/// Why the process exits without being asked to, or not gracefully.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Ended {
    /// A task returned before the shutdown.
    #[error("task {task} returned before the shutdown")]
    Early {
        /// Its name.
        task: &'static str,
    },
    /// A task failed.
    #[error("task {task} failed")]
    Failed {
        /// Its name.
        task: &'static str,
        /// Its error, or its panic.
        #[source]
        source: BoxError,
    },
    /// No longer returned: the process keeps running, and continues when the database is back.
    #[error("the database has not answered for {after:?}")]
    DatabaseSilent {
        /// The time without an answer.
        after: Duration,
    },
    /// Some tasks were still running after the grace period.
    #[error("still running after the grace period of {grace:?}: {}", tasks.join(", "))]
    GraceOver {
        /// The grace period.
        grace: Duration,
        /// The names of the aborted tasks.
        tasks: Vec<&'static str>,
    },
}

impl Ended {
    /// Always true: a restart may help.
    pub fn is_transient(&self) -> bool {
        true
    }
}

/// All long-running tasks of a process. If one of them stops before the shutdown, the process exits: a service that
/// works only in part is worse than one that is restarted.
#[derive(Debug)]
pub struct Tasks {
    shutdown: Shutdown,
    intake: Group,
    workers: Group,
    /// The current board of each task.
    pub(crate) board: Board,
}

impl Tasks {
    /// No tasks yet.
    pub fn new(shutdown: Shutdown) -> Self {
        Self {
            shutdown,
            intake: Group::default(),
            workers: Group::default(),
            board: Board::current(),
        }
    }

    /// Starts a task that accepts work. It must return when [`Shutdown::intake`] is cancelled.
    pub fn intake<T: Outcome>(
        &mut self,
        name: &'static str,
        task: impl Future<Output = T> + Send + 'static,
    ) {
        self.intake.spawn(name, self.board.clone(), task);
    }

    /// Starts a task that finishes work. It must return when [`Shutdown::workers`] is cancelled.
    pub fn spawn<T: Outcome>(
        &mut self,
        name: &'static str,
        task: impl Future<Output = T> + Send + 'static,
    ) {
        self.workers.spawn(name, self.board.clone(), task);
    }

    /// Runs until the shutdown, or until a task stops early, then shuts down gracefully.
    ///
    /// # Errors
    /// The first task that stopped early or failed; otherwise the tasks that still ran after the grace period.
    pub async fn run(mut self) -> Result<(), Ended> {
        let begun = self.shutdown.begun();
        let mut result = tokio::select! {
            () = begun.cancelled() => Ok(()),
            (task, result) = self.intake.next() => stopped_early(task, result),
            (task, result) = self.workers.next() => stopped_early(task, result),
        };
        if result.is_err() {
            // The caller logs the error.
            tracing::info!("a task stopped early: shutting down");
        }
        self.shutdown.begin(); // a task may have stopped early

        let drained = self.drain().await;
        if result.is_ok() {
            result = drained;
        }
        result
    }

    async fn drain(&mut self) -> Result<(), Ended> {
        let grace = self.shutdown.grace();
        let deadline = Instant::now() + grace;
        let mut failed = None;

        tokio::time::sleep(self.shutdown.not_serving()).await;
        self.shutdown.intake().cancel();
        let in_time = timeout_at(deadline, async {
            self.intake.drain(&mut failed).await;
            crate::owned::finished().await;
            self.shutdown.workers().cancel();
            self.workers.drain(&mut failed).await;
        });
        if in_time.await.is_ok() {
            return failed.map_or(Ok(()), Err);
        }

        self.shutdown.workers().cancel();
        let mut tasks: Vec<_> = self
            .intake
            .running()
            .chain(self.workers.running())
            .collect();
        if tasks.is_empty() {
            tasks.push("owned work");
        }
        self.intake.abort().await;
        self.workers.abort().await;
        Err(Ended::GraceOver { grace, tasks })
    }
}

fn stopped_early(task: &'static str, result: Result<(), BoxError>) -> Result<(), Ended> {
    Err(match result {
        Ok(()) => Ended::Early { task },
        Err(source) => Ended::Failed { task, source },
    })
}

#[derive(Debug, Default)]
struct Group {
    set: JoinSet<Result<(), BoxError>>,
    names: HashMap<Id, &'static str>,
}

impl Group {
    fn spawn<T: Outcome>(
        &mut self,
        name: &'static str,
        board: Board,
        task: impl Future<Output = T> + Send + 'static,
    ) {
        self.spawn_boxed(name, board, task.map(Outcome::into_result).boxed());
    }

    /// Not generic, so that tokio's task is compiled once.
    fn spawn_boxed(
        &mut self,
        name: &'static str,
        board: Board,
        task: BoxFuture<'static, Result<(), BoxError>>,
    ) {
        let id = self.set.spawn(board.scope(task).in_current_span()).id();
        self.names.insert(id, name);
    }

    /// The next task that stops. Never returns if there are no tasks.
    async fn next(&mut self) -> (&'static str, Result<(), BoxError>) {
        match self.set.join_next_with_id().await {
            Some(joined) => self.remove(joined),
            None => std::future::pending().await,
        }
    }

    async fn drain(&mut self, failed: &mut Option<Ended>) {
        while let Some(joined) = self.set.join_next_with_id().await {
            let (task, result) = self.remove(joined);
            match result {
                Ok(()) => tracing::debug!(task, "task finished"),
                Err(source) => {
                    tracing::error!(task, error = %source, "task failed during shutdown");
                    failed.get_or_insert(Ended::Failed { task, source });
                }
            }
        }
    }

    async fn abort(&mut self) {
        self.set.abort_all();
        let _ = timeout(ABORT_TIMEOUT, async {
            while self.set.join_next().await.is_some() {}
        })
        .await;
    }

    fn running(&self) -> impl Iterator<Item = &'static str> {
        self.names.values().copied()
    }

    /// Returns the name and the result of a task that has stopped.
    fn remove(
        &mut self,
        joined: Result<(Id, Result<(), BoxError>), JoinError>,
    ) -> (&'static str, Result<(), BoxError>) {
        let (id, result) = match joined {
            Ok((id, result)) => (id, result),
            Err(error) => (error.id(), Err(error.into())),
        };
        (self.names.remove(&id).unwrap_or("unnamed"), result)
    }
}
