use std::sync::Arc;

use tokio::task::futures::TaskLocalFuture;

use super::deadline::Deadline;
use super::in_flight::CallPermit;
use crate::access::Caller;
use crate::database::DatabaseHealth;

tokio::task_local! {
    static CURRENT: CurrentCall;
}

/// The call that a task works for. It is passed on to the tasks of [`owned`](crate::owned).
#[derive(Debug, Clone)]
pub(crate) struct CurrentCall {
    pub(crate) caller: Option<Arc<Caller>>,
    /// Its method, unless that only reads.
    pub(super) write: Option<Arc<str>>,
    pub(super) deadline: Deadline,
    pub(super) database: Option<DatabaseHealth>,
    /// The call counts towards the limit until its work is finished, also if the caller has gone: its transaction
    /// still needs a connection.
    pub(super) _permit: CallPermit,
}

impl CurrentCall {
    /// The call that this task works for, if any.
    pub(crate) fn get() -> Option<Self> {
        CURRENT.try_with(Clone::clone).ok()
    }

    /// Runs `work` for this call.
    pub(crate) fn run<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> {
        CURRENT.scope(self, work)
    }

    /// Runs a transaction for this call. Its connection is closed if the database never answers.
    pub(crate) async fn run_transaction<T>(self, transaction: impl Future<Output = T>) -> T {
        match self.database.clone() {
            Some(database) => self.run(database.watch(transaction)).await,
            None => self.run(transaction).await,
        }
    }
}
