use std::sync::LazyLock;

use futures::{FutureExt as _, future::BoxFuture};
use tokio::{sync::oneshot, task::JoinHandle};
use tokio_util::task::TaskTracker;
use tracing::Instrument;

use crate::server::CurrentCall;
use crate::work::inherit;

/// All owned work of this process. A graceful shutdown waits for it.
static WORK: LazyLock<TaskTracker> = LazyLock::new(TaskTracker::new);

/// Why work has no result.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Aborted {
    /// It panicked, or the process is exiting.
    #[error("the task was aborted")]
    Ended(#[source] tokio::task::JoinError),
    /// No longer returned: work that waits for an unresponsive database gets that database's error.
    #[error("the database does not answer")]
    Silent,
}

impl Aborted {
    /// Always true. The work may be incomplete, so it must be idempotent.
    pub fn is_transient(&self) -> bool {
        true
    }
}

/// Runs `work` in its own task, which finishes also if the caller is dropped.
///
/// tonic drops a handler's future when the deadline passes or the client disconnects, possibly between a COMMIT
/// and its response. A dropped `begin` even leaves a transaction open on a pooled connection. So every
/// transaction of an RPC must run in here, while the handler only awaits it.
///
/// Work of a call that takes a minute, which is longer than any transaction can, waits for an unreachable host. The
/// connections to the database are closed then, and `work` gets an error from sqlx.
///
/// # Errors
/// `work` panics.
pub fn owned<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> impl Future<Output = Result<T, Aborted>> + Send {
    let (sender, result) = oneshot::channel();
    let work = work.map(|value| drop(sender.send(value))).boxed();
    async move {
        spawn(work).await.map_err(Aborted::Ended)?;
        Ok((result.await).unwrap_or_else(|_| unreachable!("finished work has sent its result")))
    }
}

/// Not generic: tokio's task is compiled again for each type of future and of result, which takes seconds.
fn spawn(work: BoxFuture<'static, ()>) -> JoinHandle<()> {
    let work = match CurrentCall::get() {
        Some(call) => call.run_transaction(work).boxed(),
        None => work,
    };
    WORK.spawn(inherit(work).in_current_span())
}

/// Makes the work that libraries detach, such as a participant's commands, owned work too.
pub(crate) fn own_detached_work() {
    tercet_batching::spawn_detached_with(spawn);
}

/// Waits until all owned work is finished.
pub(crate) async fn finished() {
    WORK.close(); // lets wait() return; later work still runs and is waited for
    WORK.wait().await;
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::sync::oneshot;

    use super::{finished, owned};

    #[tokio::test]
    async fn dropping_the_caller_does_not_cancel_the_work() {
        let (go, wait) = oneshot::channel::<()>();
        let (done, result) = oneshot::channel::<&str>();
        let call = owned(async move {
            wait.await.unwrap();
            done.send("committed").unwrap();
        });
        let dropped = tokio::time::timeout(Duration::from_millis(1), call).await;
        assert!(dropped.is_err());

        go.send(()).unwrap();
        assert_eq!(result.await.unwrap(), "committed");
        finished().await;
    }

    #[tokio::test]
    async fn a_panic_is_an_error() {
        let result = owned(async { panic!("on purpose") }).await;
        assert!(result.unwrap_err().is_transient());
    }
}
