//! service-kit with real clients, signals and databases.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod admin;
mod balance;
mod calls;
mod channel;
mod closing;
mod database;
mod echo;
mod embedded_migrations;
mod graceful_shutdown;
mod limits;
mod location;
mod migrations;
mod outage;
mod reflection;
mod refusal;
mod settings;
mod startup;
mod work;
