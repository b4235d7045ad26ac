//! Runs background loops, and names the work that fails, hangs or does not get done.
//!
//! | for | use |
//! |---|---|
//! | a loop that pauses between its rounds | [`repeat`], or [`Rounds`] if the rounds share state or set their pause |
//! | a loop that events wake | [`Loop::round`] |
//! | a long round | [`progressed`] after each batch, because 30 s without progress count as a hang |
//! | a table that a worker should empty | [`Queue`], which judges the table instead of the worker's reports |
//! | a single write | [`wrote`] and [`write_failed`]; for a request, [`call_failed`] |
//!
//! They report to a [`Board`], which `tercet-service-kit` shows as the work check. Another program runs its tasks in
//! [`Board::scope`], and calls [`Board::tick`] each second. Without a board, the loops run and nothing is recorded.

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
