//! The orchestrator's side of the saga protocol, for services that have `.proto` files of their own.
//!
//! [`client`] sends commands by gRPC, [`consumer`] takes their outcomes from Kafka, and [`admin`] serves operators.
//! The participant's side is `tercet_participant::protocol`.

pub mod admin;
pub mod client;
pub mod consumer;
