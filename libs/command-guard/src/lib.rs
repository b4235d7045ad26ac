#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod admission;
mod backward;
mod command;
mod error;
mod forward;
mod lock;
mod outcome;
mod row;

pub use admission::{Admission, BackwardAdmission};
pub use backward::{admit_backward, admit_backward_all};
pub use command::{CommandKey, Direction};
pub use error::Error;
pub use forward::{admit_forward, admit_forward_all};
pub use lock::lock_step;
pub use outcome::{
    DecidedCommand, Kept, KeptOutcome, admit_executed_in, keep_outcome, keep_outcomes,
    keep_outcomes_in,
};

/// This SQL creates the table `command_guards`. Copy it into a migration of your service.
pub const SCHEMA: &str = include_str!("../schema.sql");
