//! What the timers work with.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use sqlx::PgPool;
use tercet_saga::DefinitionId;
use uuid::Uuid;

use super::{unapplied::HandedOver, unreadable::Unreadable};
use crate::{
    options::EngineOptions, registry::Registry, sender::Sender, tasks::Tasks,
    transitions::Transitions,
};

/// The part of the engine that acts when nothing arrives.
pub(crate) struct Timers {
    pub(crate) pool: PgPool,
    pub(crate) tasks: Tasks,
    pub(crate) options: EngineOptions,
    pub(crate) transitions: Arc<Transitions>,
    /// Knows which participants are away.
    pub(crate) sender: Arc<Sender>,
    pub(crate) handed_over: HandedOver,
    /// [`EngineBuilder::paused_subjects`](crate::EngineBuilder::paused_subjects)
    pub(crate) paused_subjects: Option<&'static str>,
    /// The sagas that run in transactions of their own just now.
    pub(crate) alone: Mutex<HashSet<Uuid>>,
    pub(crate) unreadable: Mutex<Unreadable>,
}

impl Timers {
    pub(super) fn alone(&self) -> MutexGuard<'_, HashSet<Uuid>> {
        self.alone.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn unreadable(&self) -> MutexGuard<'_, Unreadable> {
        self.unreadable
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn registry(&self) -> &Registry {
        &self.transitions.registry
    }

    /// Whether this engine has these steps.
    pub(super) fn runs_here(&self, definition: &DefinitionId) -> bool {
        let mut registered = self.registry().definitions();
        registered.any(|own| own == definition)
    }

    /// Whether only another program has these steps, according to [`EngineOptions::beside`]. The hash counts too,
    /// because that program cannot run a saga that has its kind and version but other steps.
    pub(super) fn runs_elsewhere(&self, definition: &DefinitionId) -> bool {
        self.options.beside.contains(definition) && !self.runs_here(definition)
    }
}
