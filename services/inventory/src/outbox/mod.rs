//! The events of reservations, as published on Kafka.

pub mod events;
