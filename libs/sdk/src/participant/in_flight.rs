//! Lets the repeats of a slow command wait in memory.
//!
//! A saga repeats its command while the handler still runs. The guard would make each repeat wait too, but with a
//! connection, so a few slow handlers would take the whole pool.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tercet_batching::detached;
use tercet_participant::Ack;
use tokio::sync::{oneshot, watch};
use tonic::Status;

/// A command's id and epoch.
type Key = (String, i64);
/// Closed when the transaction has ended, after its error if its caller did not get that.
type End = watch::Receiver<Option<Status>>;

/// The commands whose transactions run in this process. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct InFlight(Arc<Mutex<HashMap<Key, End>>>);

impl InFlight {
    /// Runs `transaction` to its end, after any other with this key. If that one fails after its caller has timed out,
    /// its error is returned instead, so that the saga still shows it.
    pub(super) async fn run(
        &self,
        key: Key,
        transaction: impl Future<Output = Result<Ack, Status>> + Send + 'static,
    ) -> Result<Ack, Status> {
        let ended = loop {
            match self.enter(key.clone()) {
                Ok(ended) => break ended,
                Err(mut other) => {
                    let _ = other.changed().await;
                    other.borrow().clone().map_or(Ok(()), Err)?;
                }
            }
        };
        let all = self.clone();
        let (caller, _waiting) = oneshot::channel::<()>();
        let run = detached(async move {
            let ack = transaction.await;
            all.by_key().remove(&key);
            ended.send_replace(ack.as_ref().err().filter(|_| caller.is_closed()).cloned());
            ack
        });
        run.await
            .ok_or_else(|| Status::unavailable("the service is stopping"))?
    }

    fn enter(&self, key: Key) -> Result<watch::Sender<Option<Status>>, End> {
        match self.by_key().entry(key) {
            // Otherwise its task was aborted.
            Entry::Occupied(other) if other.get().has_changed().is_ok() => Err(other.get().clone()),
            place => {
                let (ended, end) = watch::channel(None);
                place.insert_entry(end);
                Ok(ended)
            }
        }
    }

    fn by_key(&self) -> MutexGuard<'_, HashMap<Key, End>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn waiting_repeat_gets_the_error_only_if_the_first_caller_is_gone() {
        for (is_waiting, expected) in [(false, "first"), (true, "repeat")] {
            let all = InFlight::default();
            let run = |text: &'static str| {
                let transaction = std::future::ready(Err(Status::aborted(text)));
                let mut call = Box::pin(all.run(("book".to_owned(), 1), transaction));
                // The runtime has one thread, so no transaction runs before the test awaits.
                assert!(call.as_mut().now_or_never().is_none());
                call
            };
            let (first, repeat) = (run("first"), run("repeat"));
            let first = is_waiting.then_some(first);
            assert_eq!(repeat.await.unwrap_err().message(), expected);
            if let Some(first) = first {
                assert_eq!(first.await.unwrap_err().message(), "first");
            }
        }
    }
}
