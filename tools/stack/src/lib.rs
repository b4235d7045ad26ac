//! The whole system as real processes: databases, topics, the card processor and the services.
//!
//! Each stack has a run directory, with a log for each process, and a unique name for its databases and
//! topics, so that several stacks can share a PostgreSQL server and a Kafka broker.
//!
//! The hidden items are for `tercet-harness` only.

#![warn(missing_docs)]

mod databases;
mod debezium;
mod endpoints;
mod environment;
mod logins;
mod options;
mod part;
mod ports;
mod program;
mod running;
mod signals;

pub use databases::{Database, Databases};
pub use options::{Broker, StackOptions, Timings};
pub use part::Part;
pub use program::Programs;
pub use program::use_this_program;
pub use running::{Stack, Stage};
pub use signals::Paused;
