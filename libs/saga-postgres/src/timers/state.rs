//! What the timers work with.

use std::sync::Arc;

use sqlx::PgPool;
use tercet_postgres_liveness::Liveness;

use super::unapplied::HandedOver;
use crate::{options::EngineOptions, registry::Registry, sender::Sender, transitions::Transitions};

/// The part of the engine that acts when nothing arrives.
pub(crate) struct Timers {
    pub(crate) pool: PgPool,
    pub(crate) liveness: Liveness,
    pub(crate) options: EngineOptions,
    pub(crate) transitions: Arc<Transitions>,
    /// Knows which participants are away.
    pub(crate) sender: Arc<Sender>,
    pub(crate) handed_over: HandedOver,
}

impl Timers {
    pub(super) fn registry(&self) -> &Registry {
        &self.transitions.registry
    }
}
