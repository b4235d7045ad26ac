#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod error;
mod event;
mod handler;
mod participant;
#[cfg(feature = "protocol")]
pub mod protocol;

pub use error::Error;
pub use event::{
    COMMAND_ID_HEADER, CORRELATION_ID_HEADER, Event, FINAL, INFO, OUTCOME_HEADER, OpenCommand,
    SAGA_ID_HEADER,
};
pub use handler::{AdmittedCommand, Handler, Outcome};
pub use participant::{Ack, Endpoint, Participant, Transaction};
pub use tercet_command_guard::{CommandKey, Direction, KeptOutcome, lock_step};
