//! A shop of three programs, each with its own database.
//!
//! `order` runs a saga for each order. It sends commands to `inventory` and
//! `payment` by gRPC, and their replies come back through an outbox, Kafka and an
//! inbox. README.md has an order for reading.

// The programs. None of them uses another's module.
pub mod inventory;
pub mod order;
pub mod payment;

// The way of an event.
pub mod consumer;
pub mod events;
pub mod inbox;
pub mod outbox;
pub mod producer;
pub mod relay;

// The way of a command.
pub mod grpc;
pub mod guard;
pub mod layer;
pub mod participant;
pub mod step;

// What every program needs to run.
pub mod crash;
pub mod migrations;
pub mod polling;
pub mod service;
pub mod shutdown;
pub mod trace;

#[allow(clippy::pedantic, reason = "generated from shop.proto")]
pub mod proto {
    tonic::include_proto!("shop");

    pub const DESCRIPTORS: &[u8] = tonic::include_file_descriptor_set!("shop");
}
