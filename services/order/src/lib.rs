//! order-service takes orders, and runs the sagas that place them, cancel them and take returns.
//!
//! An order passes `grpc` → `app` → `store` and `outbox`. Its `saga` sends commands by gRPC, and their outcomes return
//! from Kafka through the `inbox`. The crate's README leads through the files.

use std::sync::LazyLock;

use include_dir::include_dir;
use sqlx::migrate::Migrator;
use tercet_service_kit::database::embedded_migrations;

mod compat;
mod inbox;
mod run;
mod startup;

/// Private, so that each can change. Their folders are beside this file: `crate::layers::app` is `src/app`.
#[path = ""]
mod layers {
    pub(crate) mod app;
    pub(crate) mod domain;
    pub(crate) mod error;
    pub(crate) mod gateway;
    pub(crate) mod grpc;
    pub(crate) mod outbox;
    pub(crate) mod saga;
    pub(crate) mod settings;
    pub(crate) mod store;
}

pub use run::run;

#[doc(hidden)]
pub use compat::root::*;

/// The schema of this service's database.
pub static MIGRATOR: LazyLock<Migrator> =
    LazyLock::new(|| embedded_migrations(&include_dir!("$CARGO_MANIFEST_DIR/$MIGRATIONS")));

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;

#[cfg(test)]
mod tests;
