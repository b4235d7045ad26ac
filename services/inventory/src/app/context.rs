//! The entry point of all use cases.

use std::{sync::Arc, time::Duration};

use sqlx::PgPool;
use tercet_batching::Batcher;
use tercet_outbox::Wake;

use super::{
    commands::{CommitReservation, ReleaseReservation, ReserveStock, ReturnStock},
    groups::Group,
    inner::Inner,
};

/// The use cases are its methods. Cheap to clone.
#[derive(Debug, Clone)]
pub struct App {
    pub(super) inner: Arc<Inner>,
    pub(super) reserving: Batcher<Group<ReserveStock>>,
    pub(super) committing: Batcher<Group<CommitReservation>>,
    pub(super) releasing: Batcher<Group<ReleaseReservation>>,
    pub(super) returning: Batcher<Group<ReturnStock>>,
}

impl App {
    /// `wake` notifies the outbox relay; `reservation_ttl_max` caps the TTL that a saga asks for.
    pub fn new(pool: PgPool, wake: Wake, topic: String, reservation_ttl_max: Duration) -> Self {
        let inner = Arc::new(Inner {
            pool,
            wake,
            topic,
            reservation_ttl_max,
        });
        Self {
            reserving: Group::batcher(&inner),
            committing: Group::batcher(&inner),
            releasing: Group::batcher(&inner),
            returning: Group::batcher(&inner),
            inner,
        }
    }
}
