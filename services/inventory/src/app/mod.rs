//! The use cases, one file each. Each runs in a task of its own (`owned`), so that its transaction is not
//! cancelled when the caller's deadline passes or its connection breaks.
//!
//! Each command of a saga is a `Handler` of `tercet-participant`, which adds the guard, the outbox and the commit.

mod ack;
mod adjust_stock;
mod commit_reservation;
mod count_stock;
mod error;
mod expire_reservations;
mod get_reservation;
mod get_stock;
mod list_stock;
mod release_reservation;
mod reserve_stock;
mod restock_lines;
mod restore;
mod return_stock;
mod seed_demo;
mod shard_stock;
mod state;

pub use ack::Ack;
pub use error::Error;
pub(crate) use expire_reservations::run_sweeper;
pub(crate) use release_reservation::ReleaseReservation;
pub(crate) use reserve_stock::ReserveStock;
pub(crate) use restock_lines::RestockLines;
pub(crate) use return_stock::ReturnStock;
pub(crate) use state::App;
