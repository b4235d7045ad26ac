//! Against a real PostgreSQL, behind a proxy that fails like a network.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod frozen_server;
mod support;
mod unreachable_host;
