//! The replies that this engine could not apply, kept in memory until it checks whether another engine has.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use tokio::time::Instant;
use uuid::Uuid;

use crate::store::HAND_OVER;

/// The sagas that wait for step 3 of [the hand-over](super::hand_over), the oldest first.
#[derive(Default)]
pub(crate) struct HandedOver(Mutex<VecDeque<Unapplied>>);

pub(super) struct Unapplied {
    since: Instant,
    pub(super) saga_id: Uuid,
    pub(super) command_id: String,
}

impl HandedOver {
    /// Adds a reply, which expires after [`HAND_OVER`].
    pub(super) fn push(&self, saga_id: Uuid, command_id: String) {
        self.lock().push_back(Unapplied {
            since: Instant::now(),
            saga_id,
            command_id,
        });
    }

    pub(super) fn pop_expired(&self) -> Option<Unapplied> {
        let mut replies = self.lock();
        replies.pop_front_if(|reply| reply.since.elapsed() >= HAND_OVER)
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Unapplied>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
