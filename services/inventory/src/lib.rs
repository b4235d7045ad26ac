//! The inventory service: stock and its reservations.
//!
//! | Guarantee | Where |
//! |---|---|
//! | a basket is reserved completely or not at all; nothing is oversold | a conditional update of locked rows in `store/reservations/reserve.rs`, and a CHECK of the table |
//! | a command is decided once; a repeated command returns the same outcome | `tercet-participant`, which runs each command of `app/` |
//! | a command that arrives after its undo is rejected | `tercet-participant`, whose guard stores the tombstone; the undo is `app/release_reservation.rs` |
//! | a SKU's stock equals the sums of its journal, including `archived_journal` | each transaction that changes a SKU's stock writes to the journal; a move between its shards does not |
//! | an outcome is published if and only if its transaction committed | `tercet-participant` stores it in the same transaction |
//!
//! A command passes `grpc/server`, `grpc/convert` and `app/<verb_noun>`, which uses `domain`, `store` and
//! `messaging/events`. The outbox relay publishes its outcome.

mod app;
mod compat;
pub mod domain;
mod grpc;
mod outbox;
mod run;
pub mod settings;
pub mod startup;
mod store;
#[cfg(test)]
mod tests;

pub use app::{Ack, Error};
#[doc(hidden)]
pub use compat::app::{App, ReserveStock};
pub use run::run;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
