#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod by_index;
mod cloud_events;
pub mod debezium;
mod enqueue;
mod error;
mod event;
mod find;
mod kafka;
mod last_published;
mod leases;
mod metrics;
mod options;
mod pending;
mod pool;
mod publish_order;
mod publisher;
pub mod quarantine;
mod record;
mod relay;
pub mod republish;
mod resend;
mod retention;
mod row;
mod select;
mod spans;
mod stored_records;
mod wake;
mod worklist;

pub use enqueue::{Enqueued, enqueue, enqueue_all, enqueue_in};
pub use error::Error;
pub use event::{Appended, NewEvent};
pub use find::{StoredEvent, find_event};
pub use kafka::KafkaPublisher;
pub use options::RelayOptions;
pub use pending::{Backlog, backlog};
pub use publisher::{PublishError, Publisher, Record};
pub use record::{Content, NewRecord, enqueue_record};
pub use relay::{Health, Pass, Relay};
pub use retention::purge;
pub use stored_records::stored_records;
pub use wake::Wake;

/// This SQL creates the tables and functions of the outbox. Copy it into a migration of your service.
pub const SCHEMA: &str = include_str!("../schema.sql");

/// This SQL adds what [`enqueue_record`] needs: records that are published as they are given, and versions that the
/// outbox counts. Copy it into a migration after [`SCHEMA`].
pub const RECORDS_SCHEMA: &str = include_str!("../records.sql");

/// This SQL adds the rows of [`SCHEMA`] that a copy of the schema alone lacks.
pub const INSERT_PARTITIONS: &str =
    "INSERT INTO outbox_partitions SELECT generate_series(0, 31) ON CONFLICT DO NOTHING";
