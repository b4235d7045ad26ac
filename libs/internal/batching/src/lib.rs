//! Groups work that arrives at the same time. Many callers share one transaction, and each awaits its own result.
//!
//! A commit, a round trip and the start of a statement cost the same for one row and for a hundred. A [`Batcher`] uses
//! that under load, and adds no delay otherwise:
//!
//! - Without load, an item starts immediately, alone.
//! - Items that arrive while a batch is running form the next one.
//! - Under load, a batch also waits while more items keep arriving. So work that one step has finished together stays
//!   together in the next.
//!
//! That wait ends when the arrivals pause or the batch is full, and after 40 ms at the latest.
//!
//! | when | then |
//! |---|---|
//! | a batch fails | each item is run again alone, so that one bad item does not fail the others. These runs are concurrent, and the next batch does not wait for them |
//! | an item alone takes longer than 50 ms, for example because it waits for a lock | the next batch starts beside it |
//! | a caller is dropped | its item is run anyway |
//! | two items have the same [key](Batch::key), or a batch reaches its [`Limits`] | the later items wait for the next batch |
//!
//! Otherwise one batch runs at a time. The number of waiting items is that of the callers, so limit those.
//!
//! # Example
//!
//! ```rust
//! use std::convert::Infallible;
//! use tercet_batching::{Batch, Batcher, Job, Limits};
//!
//! struct Insert;
//!
//! impl Batch for Insert {
//!     type Item = String;
//!     type Key = String;
//!     type Output = usize;
//!     type Error = Infallible;
//!
//!     fn key(&self, item: &String) -> String {
//!         item.clone()
//!     }
//!
//!     async fn run(&self, jobs: &[Job<String>]) -> Result<Vec<usize>, Infallible> {
//!         // INSERT … SELECT … FROM unnest($1)
//!         Ok(jobs.iter().map(|job| job.item.len()).collect())
//!     }
//! }
//!
//! #[tokio::main]
//! async fn main() {
//!     let rows = Batcher::new(Insert, Limits::default());
//!     assert_eq!(rows.submit("espresso cup".to_owned()).await.unwrap(), 12);
//! }
//! ```

#![warn(missing_docs)]

mod batcher;
mod detached;
mod gathering;
mod queue;

pub use batcher::{Batch, Batcher, Error, Job};
pub use detached::{detached, spawn_detached_with};
pub use queue::Limits;
