//! The end-to-end tests of `make test`: every way in which an order ends, and a crash during a refund.
//!
//! `make test` ends with the names of those that passed, so each name states a guarantee.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]
#![allow(
    dead_code,
    unused_imports,
    reason = "main.rs has the fixture's other users"
)]

mod confirmed_order;
mod endings;
mod evidence;
mod fixture;
mod refund_crash;
