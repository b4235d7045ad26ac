#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod board;
mod state;

pub use board::{Board, Loop, call_failed, inherit, polled, sqlstate, write_failed, wrote};
pub use state::Entry;
