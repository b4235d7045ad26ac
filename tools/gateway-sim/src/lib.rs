//! A card processor simulator for development and tests: a subset of Stripe's HTTP API, with cards that
//! misbehave on purpose.
//!
//! Clients can rely on these guarantees:
//!
//! - A response is sent only after its effect is written to the file, so that a SIGKILL loses nothing.
//! - A payment intent is captured at most once, for any requests and any keys.
//! - Refunds never exceed the captured amount.
//! - An `Idempotency-Key` has one response until it expires, by default after 24 hours. The same request gets it with
//!   `Idempotent-Replayed: true`, a different request gets 400 `idempotency_error`, and a request that
//!   arrives while the first is running gets 409 `idempotency_key_in_use`.
//!
//! The card decides how a payment misbehaves ([`cards`]), so tests with different faults can share one
//! simulator.
//!
//! Reading order: [`settings`], [`startup`], `http` (routes and handlers), [`cards`], `model` (resources
//! and their states), `store` (one writer thread, one commit per batch), `webhooks`.

pub mod cards;
mod exposure;
mod http;
mod https;
mod model;
mod run;
pub mod settings;
pub mod startup;
mod store;
mod webhooks;

pub use run::run;
pub use settings::Settings;
pub use startup::{Application, StartError, build};
