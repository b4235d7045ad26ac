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
    pub(super) since: Instant,
    pub(super) saga_id: Uuid,
    pub(super) command_id: String,
}

impl HandedOver {
    pub(super) fn lock(&self) -> MutexGuard<'_, VecDeque<Unapplied>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn pop_expired(&self) -> Option<Unapplied> {
        (self.lock()).pop_front_if(|reply| reply.since.elapsed() >= HAND_OVER)
    }
}
