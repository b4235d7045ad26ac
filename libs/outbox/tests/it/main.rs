//! The outbox on a real PostgreSQL, and on a real Kafka where its behaviour matters.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "tests"
)]

mod backlog;
mod blocked;
mod concurrent_relays;
mod crashes;
mod database_errors;
mod enqueue;
mod kafka;
mod large_events;
mod late_copies;
mod leases;
mod leaving;
mod operator_reads;
mod partial_outage;
mod passes;
mod process;
mod quarantine;
mod records;
mod rejected_record;
mod retention;
mod support;
mod suspended_broker;
mod suspended_relay;
mod tables;
mod topic;
mod version;
mod wake;
