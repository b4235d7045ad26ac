#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod consumer;
pub mod dead_letters;
mod dedupe;
mod envelope;
mod error;
mod handler;
mod oldest_record;
mod retention;
mod structured;

pub use consumer::{Consumer, ConsumerOptions, Health, OpenTransactionCheck};
pub use dedupe::{RECORD_ALL, Seen, record, record_all};
pub use envelope::Envelope;
pub use error::Error;
pub use handler::{BoxError, HandleError, Handled, Handler};
pub use retention::purge;

/// This SQL creates the tables of the inbox and its dead letters. Copy it into a migration of your service.
pub const INBOX_SCHEMA: &str = include_str!("../schema/inbox.sql");

/// This SQL creates an index, in a migration after [`INBOX_SCHEMA`]. Without it, [`purge`] reads the whole table once
/// the first rows have been purged.
pub const PURGE_INDEX: &str = include_str!("../schema/purge_index.sql");

/// This SQL creates an index, in a migration after [`INBOX_SCHEMA`]. Without it, counting and listing the dead letters
/// also reads all that were redriven.
pub const DEAD_LETTER_INDEX: &str = include_str!("../schema/dead_letter_index.sql");

#[cfg(test)]
mod tests;
