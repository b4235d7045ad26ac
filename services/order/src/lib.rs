//! order-service: products, orders, and the sagas that place orders, cancel them and take returns.
//!
//! An order passes through these files: `grpc/server.rs` → `grpc/convert.rs` → `app/place_order.rs` (one
//! transaction for idempotency key, order, saga and event) → `saga/place.rs` (the steps) → `saga/commands.rs` and
//! `saga/participants.rs` (commands to inventory-service and payment-service) → `saga/consumer.rs` (their
//! outcomes) → the next step … → `saga/local_steps.rs`.
//!
//! A layer uses only those before it: `domain`, `error`, `messaging`, `store`, `saga`, `app`, `grpc`. The functions
//! for operators are in `operations`, which none of these uses. A copy of this service needs nothing of `compat`.
//!
//! Rules: the client never sends a price. The ids of everything that a step creates are saved before its
//! command is sent. A call that has an idempotency key commits its changes together with that key.

use std::sync::LazyLock;

use include_dir::include_dir;
use sqlx::migrate::Migrator;
use tercet_service_kit::database::embedded_migrations;

mod compat;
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
