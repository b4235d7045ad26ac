#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod batcher;
mod gathering;
mod queue;

pub use batcher::{Batch, Batcher, Error, Job};
pub use queue::Limits;
