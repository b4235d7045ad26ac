//! The use cases, one file each. Each runs in a task of its own (`owned`), so that its transaction is not
//! cancelled when the caller's deadline passes or its connection breaks.
//!
//! Each command of a saga is a `Handler` of `tercet-participant`, which adds the guard, the outbox and the commit.

mod ack;
mod commit_reservation;
mod error;
mod expire_reservations;
mod release_reservation;
mod reserve_stock;
mod return_stock;
mod state;

// An order's path ends here. The other subjects have folders.
mod after_sale {
    pub(super) mod restock_lines;
}
mod restore;
mod back_office {
    pub(super) mod adjust_stock;
    pub(super) mod count_stock;
    pub(super) mod get_reservation;
    pub(super) mod get_stock;
    pub(super) mod list_stock;
    pub(super) mod seed_demo;
    pub(super) mod shard_stock;
}

pub(crate) use ack::Ack;
pub(crate) use after_sale::restock_lines::RestockLines;
pub(crate) use error::Error;
pub(crate) use expire_reservations::run_sweeper;
pub(crate) use release_reservation::ReleaseReservation;
pub(crate) use reserve_stock::ReserveStock;
pub(crate) use return_stock::ReturnStock;
pub(crate) use state::App;
