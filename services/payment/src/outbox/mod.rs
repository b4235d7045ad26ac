//! Payment events as Kafka messages.

pub mod events;
