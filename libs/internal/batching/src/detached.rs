//! Work that goes on when its caller is dropped, in a task that the program can supervise.

use std::sync::OnceLock;

use futures::{FutureExt as _, future::BoxFuture};
use tokio::{sync::oneshot, task::JoinHandle};
use tracing::Instrument as _;

type Spawn = fn(BoxFuture<'static, ()>) -> JoinHandle<()>;

static SPAWN: OnceLock<Spawn> = OnceLock::new();

/// Sets how [`detached`] starts its tasks, for example so that a shutdown waits for them. The first call counts.
pub fn spawn_detached_with(spawn: Spawn) {
    SPAWN.get_or_init(|| spawn);
}

/// Runs `work` to its end, also if the caller is dropped. `None` if it panics, or the process is exiting.
#[expect(
    clippy::disallowed_methods,
    reason = "for programs without supervised tasks"
)]
pub async fn detached<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let (sender, result) = oneshot::channel();
    let work = work.map(|value| drop(sender.send(value))).boxed();
    drop(match SPAWN.get() {
        Some(spawn) => spawn(work),
        None => tokio::spawn(work.in_current_span()),
    });
    result.await.ok()
}
