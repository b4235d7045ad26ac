//! The sagas of an order: their definitions, their engine, and the participants that they command.
//!
//! `place_order`, `place_with_hold`, `cancel_order` and `return_lines` are the definitions, from `tercet-order-model`.
//! They do no IO.

mod commands;
mod consumer;
mod engine;
mod failed_refunds;
pub(crate) mod local_steps;
mod participants;
pub mod replies;
mod reply_check;

pub use consumer::Outcomes;
pub use engine::engine;
pub use failed_refunds::FailedRefunds;
pub use participants::Services;
pub use tercet_order_model::saga::{cancel_order, place_order};
pub(crate) use tercet_order_model::saga::{place_with_hold, return_lines, variants};
