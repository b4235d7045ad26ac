//! The book's listings, or a port of them, on PostgreSQL, Kafka and the simulator. `PORTING.md` has the protocol.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "tests"
)]

mod judge;
mod mechanisms;
mod mutations;
mod process;
mod rules;
mod shop;
mod trio;
mod world;

/// The tests that a port must pass. `make listings` selects them by this name.
mod listings {
    mod events;
    mod orders;
    mod payments;
    mod requests;
    mod sagas;
    mod stock;
}
