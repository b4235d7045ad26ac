//! The whole system as real processes: databases, topics, the card processor and the three services.
//!
//! Each stack has a run directory, with a log for each process, and a unique name for its databases and
//! topics, so that several stacks can share a PostgreSQL server and a Kafka broker.

mod databases;
mod endpoints;
mod environment;
mod options;
mod ports;
mod program;
mod running;

pub use databases::{Database, Databases};
pub use options::{Broker, Part, StackOptions, Timings};
pub use program::use_this_program;
pub use running::{Stack, Stage};
