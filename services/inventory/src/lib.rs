//! inventory-service reserves and sells stock, and never more than there is.
//!
//! A command passes `grpc` → `inbox` → `app` → `store`, and its outcome is saved in the `outbox`. The crate's README
//! leads through the files.

mod app;
mod domain;
mod grpc;
mod inbox;
mod outbox;
mod run;
mod settings;
mod startup;
mod store;
#[cfg(test)]
mod tests;

pub use run::run;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
