//! The inventory service on a real PostgreSQL, as its restricted role, and on a real Kafka.
//!
//! One file per use case. Every test ends with a check of the invariants: stock, journal, reservations and
//! events agree.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "tests"
)]

mod adjust_stock;
mod baskets;
mod batches;
mod commit_reservation;
mod concurrency;
mod cost;
mod duplicates;
mod expire_reservations;
mod hot_sku;
mod list_stock;
mod mark;
mod races;
mod release_reservation;
mod reserve_stock;
mod return_stock;
mod roles;
mod schema;
mod seed_demo;
mod startup;
mod statements;
mod support;
