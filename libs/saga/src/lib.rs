#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod apply;
mod builder;
mod data;
mod deadlines;
mod definition;
mod delay;
mod effect;
mod enum_names;
mod error;
mod input;
mod instance;
mod operator;
pub mod recovery;
mod restored;
mod results;
mod retry;
mod rule_set;
mod rules;
mod saga_deadline;
mod step;
mod terms;
#[cfg(feature = "testing")]
pub mod testing;
mod transition;

pub use data::lost_fields;
pub use definition::{Definition, DefinitionId};
pub use effect::{
    Effect, Entry, LogEntry, NOT_SHOWN, STEP_ERROR, STEP_LEFT_OUT, STEP_SKIPPED, SendCommand,
    Transition,
};
pub use enum_names::UnknownName;
pub use error::{DefinitionError, Unrunnable};
pub use input::{
    CALL_PUT_OFF, CALL_QUEUED, CALL_STORED, CAUGHT_UP, COMMAND_REJECTED, Closing, DECISION, DELAY,
    EndState, Input, Judgement, MAY_BE_BEHIND, NO_ACK, OUTCOME_PENDING, RESTORED, SendFailure,
    TIME_IS_UP,
};
pub use instance::{Direction, Failure, Instance, Status, Wait, command_id};
pub use results::{Results, StepRef};
pub use retry::{Jitter, Timing};
pub use rule_set::Rules;
pub use rules::RETRY_INFIX;
pub use step::{Class, Notice, Otherwise, Reply, Saga, Step, Verdict};
pub use terms::Terms;
pub use transition::{Saved, advance, skip, start};
