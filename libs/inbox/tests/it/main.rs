//! The inbox and the consumer on a real PostgreSQL and a real Kafka.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "tests"
)]

mod abandoned;
mod churn;
mod cloud_events;
mod consumer;
mod crashes;
mod joining;
mod leaving;
mod other_producers;
mod outages;
mod paused;
mod record;
mod redrive;
mod redrive_requests;
mod rewind;
mod stall;
mod support;
mod topics;
mod unresponsive_database;
mod work;
