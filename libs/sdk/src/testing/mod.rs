//! Tests for a saga.
//!
//! | tool         | runs                                            | needs      |
//! |--------------|-------------------------------------------------|------------|
//! | [`Faults`]   | the steps and the real handlers, under every fault | PostgreSQL |
//! | [`sweep`]    | only the steps, with replies that you give       | nothing    |
//! | [`Dialogue`] | one run of the steps, as a conversation          | nothing    |

mod database;
mod fault;
mod faults;
mod process;

pub use faults::{Aftermath, Faults};
pub use tercet_saga::testing::{Conversation, Decision, Dialogue, Ending, Run, sweep};
