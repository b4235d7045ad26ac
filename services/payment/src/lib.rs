//! payment-service charges each order at most once, and pays each of its refunds at most once.
//!
//! A command passes `grpc` → `inbox` → `app` → `store`, and is acknowledged. A worker of `app` then calls the card
//! processor through `gateway`, and saves the outcome in the `outbox`. The crate's README leads through the files.

mod app;
mod domain;
mod gateway;
mod grpc;
mod inbox;
mod outbox;
mod run;
mod settings;
mod startup;
mod store;
mod webhooks;

pub use run::run;
pub use startup::MIGRATIONS;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;

#[cfg(test)]
mod tests;
