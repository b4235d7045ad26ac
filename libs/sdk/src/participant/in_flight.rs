//! Lets the repeats of a slow command wait in memory.
//!
//! A saga repeats its command while the handler still runs. The guard would make each repeat wait too, but with a
//! connection, so a few slow handlers would take the whole pool.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use tokio::{
    sync::{oneshot, watch},
    time::Instant,
};

use super::{execute::Admitted, request::NoAck};
use crate::error::Error;

/// Longer than the usual pauses between a saga's repeats.
const ERROR_KEPT: Duration = Duration::from_mins(5);

/// A command's id and epoch.
type Key = (String, i64);
/// Closed when the transaction has ended.
type End = watch::Receiver<()>;

/// The commands whose transactions run in this process. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct InFlight(Arc<Mutex<Commands>>);

#[derive(Default)]
struct Commands {
    running: HashMap<Key, End>,
    /// The errors that no caller has got.
    errors: HashMap<Key, (Instant, NoAck)>,
}

impl InFlight {
    /// Runs `transaction` to its end, after any other with this key. If that one fails after its caller has gone, its
    /// error is returned instead, so that the saga still counts and shows it.
    pub(super) async fn run(
        &self,
        key: Key,
        spawn: impl FnOnce(BoxFuture<'static, ()>),
        transaction: BoxFuture<'static, Admitted>,
    ) -> Admitted {
        let ended = loop {
            if let Some((_, error)) = self.commands().errors.remove(&key) {
                return Err(error);
            }
            match self.enter(key.clone()) {
                Ok(ended) => break ended,
                Err(mut other) => drop(other.changed().await),
            }
        };
        let (all, (caller, answer)) = (self.clone(), oneshot::channel());
        spawn(Box::pin(async move {
            let ack = transaction.await;
            let mut commands = all.commands();
            commands.running.remove(&key);
            if let Err(Err(error)) = caller.send(ack) {
                commands
                    .errors
                    .retain(|_, (at, _)| at.elapsed() < ERROR_KEPT);
                commands.errors.insert(key, (Instant::now(), error));
            }
            drop(ended);
        }));
        answer
            .await
            .map_err(|_| Error::from(tercet_participant::Error::Aborted))?
    }

    fn enter(&self, key: Key) -> Result<watch::Sender<()>, End> {
        match self.commands().running.entry(key) {
            // Otherwise its task was aborted.
            Entry::Occupied(other) if other.get().has_changed().is_ok() => Err(other.get().clone()),
            entry => {
                let (ended, end) = watch::channel(());
                entry.insert_entry(end);
                Ok(ended)
            }
        }
    }

    fn commands(&self) -> MutexGuard<'_, Commands> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio_util::task::TaskTracker;

    use super::*;

    #[tokio::test]
    async fn waiting_repeat_gets_the_error_only_if_the_first_caller_is_gone() {
        for (is_waiting, expected) in [(false, "first"), (true, "repeat")] {
            let (all, tasks) = (InFlight::default(), TaskTracker::new());
            let run = |text: &'static str| {
                let transaction = std::future::ready(Err(Error::from(text).into())).boxed();
                let mut call = Box::pin(all.run(
                    ("book".to_owned(), 1),
                    |it| drop(tasks.spawn(it)),
                    transaction,
                ));
                // The runtime has one thread, so no transaction runs before the test awaits.
                assert!(call.as_mut().now_or_never().is_none());
                call
            };
            let (first, repeat) = (run("first"), run("repeat"));
            let first = is_waiting.then_some(first);
            assert!(matches!(repeat.await, Err(NoAck::Handler(it)) if it.error == expected));
            if let Some(first) = first {
                assert!(matches!(first.await, Err(NoAck::Handler(it)) if it.error == "first"));
            }
        }
    }
}
