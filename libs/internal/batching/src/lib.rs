#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod batcher;
mod detached;
mod gathering;
mod queue;

pub use batcher::{Batch, Batcher, Error, Job};
pub use detached::{detached, spawn_detached_with};
pub use queue::Limits;
