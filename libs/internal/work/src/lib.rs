#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod board;
mod queue;
mod rounds;
mod state;

pub use board::{
    Board, Loop, call_failed, inherit, polled, progressed, sqlstate, write_failed, wrote,
};
pub use queue::{Queue, hidden_rows};
pub use rounds::{Rounds, repeat};
pub use state::Entry;
