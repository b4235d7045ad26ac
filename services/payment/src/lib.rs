//! payment-service charges each order at most once, and pays each of its refunds at most once.
//!
//! A command passes `grpc` → `inbox` → `app` → `store`, and is acknowledged. A worker of `app` then calls the card
//! processor through `gateway`, and saves the outcome in the `outbox`. The crate's README leads through the files.

mod app;
mod compat;
pub mod domain;
pub mod gateway;
mod grpc;
mod inbox;
mod outbox;
mod run;
pub mod settings;
pub mod startup;
mod store;
mod webhooks;

pub use app::{
    Ack, App, Error, EventOptions, QueueReceiver, QueueSender, RecordRepayment, RefundPart,
    RefundPayment, Worker, worker_queue,
};
#[doc(hidden)]
pub use compat::root::*;
pub use run::run;
pub use store::{
    StoreError,
    gateway_attempts::StoredCall,
    payments::{Filter, Lease},
    refunds::{PartialRefund, PartialRefundState},
};
pub use webhooks::Webhooks;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;

#[cfg(test)]
mod tests;
