//! Wakes the callers that wait for one saga each. A transition costs the same, however many wait for other sagas.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tokio::sync::watch;
use uuid::Uuid;

use crate::participants::SagaRef;

/// By the id of a saga or of its subject. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Watchers(Arc<Mutex<HashMap<Uuid, watch::Sender<()>>>>);

/// Waits for one saga to finish or to sleep. [`Engine::watch`](crate::Engine::watch) creates it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Watch {
    id: Uuid,
    watchers: Watchers,
    /// `None` only while it is dropped.
    settled: Option<watch::Receiver<()>>,
}

impl Watchers {
    pub(crate) fn add(&self, id: Uuid) -> Watch {
        Watch {
            id,
            watchers: self.clone(),
            settled: Some(self.by_id().entry(id).or_default().subscribe()),
        }
    }

    pub(crate) fn wake(&self, saga: &SagaRef) {
        let by_id = self.by_id();
        let ids = [saga.saga_id, saga.subject_id];
        for watchers in ids.iter().filter_map(|id| by_id.get(id)) {
            watchers.send_replace(());
        }
    }

    fn by_id(&self) -> MutexGuard<'_, HashMap<Uuid, watch::Sender<()>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Watch {
    /// Waits until this engine has finished the saga or put it to sleep, since the watch was made or last returned.
    pub async fn settled(&mut self) {
        if let Some(settled) = &mut self.settled {
            // The sender outlives its last receiver.
            let _ = settled.changed().await;
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.settled = None;
        let mut by_id = self.watchers.by_id();
        if by_id.get(&self.id).is_some_and(watch::Sender::is_closed) {
            by_id.remove(&self.id);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn only_the_watchers_of_a_saga_wake_and_none_is_left_behind() {
        let (watchers, saga) = (Watchers::default(), SagaRef::new(Uuid::now_v7()));
        let watches = [saga.saga_id, saga.subject_id, Uuid::nil()].map(|id| watchers.add(id));
        drop(watchers.add(saga.saga_id));
        watchers.wake(&saga);
        let woken = watches.map(|mut watch| watch.settled().now_or_never().is_some());
        assert_eq!(woken, [true, true, false]);
        assert!(watchers.by_id().is_empty());
    }
}
