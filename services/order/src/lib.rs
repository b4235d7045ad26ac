//! order-service takes orders, and runs the sagas that place them, cancel them and take returns.
//!
//! An order passes `grpc` → `app` → `store` and `outbox`. Its `saga` sends commands by gRPC, and their outcomes return
//! from Kafka through the `inbox`. The crate's README leads through the files.

use std::sync::LazyLock;

use include_dir::include_dir;
use sqlx::migrate::Migrator;
use tercet_service_kit::database::embedded_migrations;

mod app;
mod domain;
mod error;
mod gateway;
mod grpc;
mod inbox;
mod outbox;
mod run;
mod saga;
mod settings;
mod startup;
mod store;

pub use run::run;

/// The schema of this service's database.
pub(crate) static MIGRATOR: LazyLock<Migrator> =
    LazyLock::new(|| embedded_migrations(&include_dir!("$CARGO_MANIFEST_DIR/$MIGRATIONS")));

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;

#[cfg(test)]
mod tests;
