//! The labs, one file each. A file begins with its story, and then has both sides.

mod cancel_or_claim;
mod check_then_insert;
mod choreography;
mod double_refund;
mod double_submit;
mod dual_write;
mod event_sourcing;
mod expired_lock;
mod ghost_reservation;
mod id_gap;
mod late_challenge;
mod lost_ack;
mod lost_update;
mod oversell;
mod relay_order;
mod saga_in_memory;
mod timeout;
mod two_phase_commit;
mod undo_first;
mod write_skew;

use crate::lab::Lab;

/// By subject: events, money, stock, sagas, and other designs.
pub(crate) const ALL: [&Lab; 20] = [
    &dual_write::LAB,
    &lost_ack::LAB,
    &check_then_insert::LAB,
    &relay_order::LAB,
    &id_gap::LAB,
    &double_submit::LAB,
    &timeout::LAB,
    &double_refund::LAB,
    &late_challenge::LAB,
    &oversell::LAB,
    &cancel_or_claim::LAB,
    &ghost_reservation::LAB,
    &saga_in_memory::LAB,
    &undo_first::LAB,
    &lost_update::LAB,
    &expired_lock::LAB,
    &write_skew::LAB,
    &two_phase_commit::LAB,
    &choreography::LAB,
    &event_sourcing::LAB,
];
