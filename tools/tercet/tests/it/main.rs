//! Tests of the `tercet` program as a process.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a panic reports a failed expectation"
)]

mod command_line;
mod demo;
mod explain;
mod new;
mod reconcile;
mod reconcile_exports;
mod renamed;
mod stopped;
