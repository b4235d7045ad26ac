//! Test a saga without a broker, a database or a clock.
//!
//! | tool         | tests                                                                           |
//! |--------------|---------------------------------------------------------------------------------|
//! | [`Dialogue`] | one run, as a conversation: the saga sends a command, you answer, and so on     |
//! | [`sweep`]    | that the saga completes or compensates, whichever step fails and however it fails |
//!
//! Every method panics with the saga's timeline if the saga does something else.
#![allow(
    clippy::panic,
    clippy::missing_panics_doc,
    reason = "a failed expectation is a panic, as in any test"
)]
#![allow(
    clippy::needless_pass_by_value,
    reason = "a dialogue reads better without references"
)]

mod dialogue;
mod expect;
mod sweep;

pub use dialogue::{Conversation, Dialogue};
pub use expect::Ending;
pub use sweep::{CommandResult, Run, sweep};
