//! The state that the use cases share.

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use sqlx::PgPool;
use tercet_outbox::Wake;
use tercet_participant::{Direction, Endpoint, Participant};

use super::{
    after_sale::restock_lines::Restock, commit_reservation::Commit, release_reservation::Release,
    reserve_stock::Reserve, return_stock::Return,
};

/// All commands lock the same stock rows, so under load it is normal to wait for as long as a large batch takes.
const LOCK_TIMEOUT: Duration = Duration::from_millis(250);

/// The use cases are its methods. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct App {
    pub(super) pool: PgPool,
    pub(super) participant: Participant,
    pub(crate) reservations: Endpoint<Reserve>,
    pub(crate) recovered_reservations: Endpoint<Reserve>,
    pub(crate) commits: Endpoint<Commit>,
    pub(crate) releases: Endpoint<Release>,
    pub(crate) returns: Endpoint<Return>,
    pub(crate) undone_commits: Endpoint<Return>,
    pub(crate) restocks: Endpoint<Restock>,
    pub(super) is_paused: Arc<AtomicBool>,
}

impl App {
    /// `wake` notifies the outbox relay; `reservation_ttl_max` caps the TTL that a saga asks for.
    pub(crate) fn new(
        pool: PgPool,
        wake: Wake,
        topic: String,
        reservation_ttl_max: Duration,
    ) -> Self {
        let participant =
            Participant::new(pool.clone(), wake, topic).with_lock_timeout(LOCK_TIMEOUT);
        Self {
            reservations: participant.endpoint(Reserve::new(reservation_ttl_max)),
            recovered_reservations: participant
                .endpoint(Reserve::for_recovery(reservation_ttl_max)),
            commits: participant.endpoint(Commit),
            releases: participant.endpoint(Release),
            returns: participant.endpoint(Return(Direction::Forward)),
            undone_commits: participant.endpoint(Return(Direction::Backward)),
            restocks: participant.endpoint(Restock),
            is_paused: Arc::default(),
            participant,
            pool,
        }
    }
}
