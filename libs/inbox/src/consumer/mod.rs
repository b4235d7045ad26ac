//! The consumer: reads topics and calls a [`Handler`](crate::Handler) for each message until it is processed.
//!
//! One thread polls Kafka and does nothing else. Each partition has a task, which processes messages with
//! different ordering keys concurrently, and those with the same key in order. An offset is committed only
//! after the handler's own commit. A message that fails is retried and blocks its partition, unless the
//! handler reports that it can never be processed: then it is moved to the dead letters.
//!
//! Two processes may own a partition at the same time for a while, and offsets may go back. So only the inbox
//! row, in the handler's transaction, guarantees that a message has its effect once.

mod assignment;
mod attempts;
mod backoff;
mod health;
mod leave;
mod metrics;
mod offsets;
mod open_transactions;
mod options;
mod overflow;
mod poll;
mod redrives;
mod rewind;
mod run;
mod stall_detector;
mod watermarks;
mod window;
mod worker;

pub use health::Health;
pub use open_transactions::OpenTransactionCheck;
pub use options::ConsumerOptions;
pub use run::Consumer;
