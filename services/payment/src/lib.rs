//! The payment service: each order is charged at most once, and each of its refunds is paid at most once.
//!
//! | Rule | Where |
//! |---|---|
//! | each command is decided once, and duplicates get the same outcome | `tercet-participant`, which runs each command of `app/` |
//! | no command waits for the card processor | `app/charge_payment.rs` replies after its transaction; the worker continues |
//! | open payments survive a crash | each is due and leased in its row: `app/run_worker.rs` claims it when the lease expires |
//! | a missing answer decides nothing | `gateway/port.rs` separates definite answers; `app/attempt/` decides only by those, and by errors that the processor has stored under a key |
//! | one pure function decides what a result changes | `domain/verdict.rs` |
//! | a challenge cannot move money: only a capture does | `app/attempt/hold.rs`, `app/capture_payment.rs` |
//! | an undo is decided together with the outcome of its charge | `domain/payment.rs`, saved by `app/record_attempt.rs` in one transaction |
//! | a refund is repeated only after reading the processor's list, and under the same idempotency key unless that has a stored error or a failed refund, was used for another request, or may have expired | `domain/refund.rs`, `app/attempt/refund.rs` |
//! | a webhook decides nothing: it only leads to the check that polling leads to | `app/processor_events.rs`, `app/check_payment.rs`, `domain/check.rs`; for a challenge, `app/challenges.rs` |
//! | an outcome is published if and only if it happened | `tercet-participant` stores it in the same transaction |
//!
//! The files in the order in which a charge passes them: `grpc/server` → `grpc/convert` →
//! `app/charge_payment` → `store` ▸ commit, reply ▸ `app/run_worker` → `app/advance_payment` → `app/attempt` →
//! `gateway/http` → `app/record_attempt` → `domain/verdict` → `app/transition` → `messaging/events` → `store` →
//! outbox relay.

mod app;
mod compat;
pub mod domain;
pub mod gateway;
mod grpc;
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
