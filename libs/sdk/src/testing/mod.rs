//! Tools that test a saga.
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
mod runs;

pub(crate) use fault::fails_at;
pub use faults::{Aftermath, Faults, Setup};
pub use tercet_saga::testing::{CommandResult, Conversation, Dialogue, Ending, Run, sweep};
