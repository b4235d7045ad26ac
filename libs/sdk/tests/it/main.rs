//! Services of the SDK on real PostgreSQL, gRPC and Kafka.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod beside;
mod commands;
mod guest;
mod handlers;
mod hotel;
mod installations;
mod lender;
mod library;
mod market;
mod mistakes;
mod office;
mod one_process;
mod outside;
mod released;
mod results;
mod retention;
mod retry;
mod rules;
mod sagas;
mod start_once;
mod sweep;
mod transactions;
mod types;
mod versions;
mod work;

// That project's handlers import `crate::bank`.
use released::with_bank::bank;
