//! The relay: publishes the committed events of the outbox, each at least once, and those of an aggregate in order.
//!
//! 1. It leases partitions of the outbox (`leases`). If it crashes, the leases expire, and another relay continues.
//! 2. It reads their pending events from the table (`read`). Events of this process usually come from memory instead
//!    (`handover`), which only saves the read.
//! 3. It sends those that [`AggregateQueues`](crate::publish_order::AggregateQueues) allows. A crash loses nothing,
//!    because their pending rows are still there.
//! 4. It deletes the pending rows of those that the broker has acknowledged (`reports`). After a crash before that, an
//!    event is published again with the same id, by which consumers recognise it.
//!
//! No lock and no transaction waits for a record in flight, so a slow broker blocks nothing in the database.

mod activation;
mod handover;
mod health;
mod inspection;
mod link;
mod maintenance;
mod pace;
mod pass;
mod read;
mod reports;
mod run;
mod state;

pub use health::Health;
pub use pass::Pass;
pub use state::Relay;
