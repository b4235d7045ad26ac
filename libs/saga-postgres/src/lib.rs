#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

pub mod admin;
mod admission;
mod compat;
mod delivery;
mod engine;
mod error;
mod intervene;
mod intervention;
mod kind;
mod metrics;
mod options;
mod other_version;
mod outcomes;
mod parking;
mod participants;
mod participants_fn;
mod quarantine;
mod queue;
mod row;
mod sender;
mod shared;
mod store;
mod tasks;
mod timers;
mod transition;
mod versions;
mod window;
mod worker;

pub use admission::{Admission, AdmissionLimits, Overloaded};
#[allow(deprecated, reason = "the former name keeps working")]
pub use compat::Fed;
pub use delivery::Delivery;
pub use engine::{AnyKind, Engine, EngineBuilder, FollowUp, NewSaga, Starting};
pub use error::Error;
pub use intervention::{Action, Intervention, Refusal};
pub use options::EngineOptions;
pub use other_version::OtherVersion;
pub use participants::{
    Ack, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError, SagaRef,
    SendError,
};
pub use participants_fn::{ParticipantsFn, participants_fn};
pub use quarantine::{CORRUPT_ROW, UNKNOWN_DEFINITION};
pub use tercet_inbox::INBOX_SCHEMA;

/// The tables, for a migration of your own, beside [`INBOX_SCHEMA`].
pub const SCHEMA: &str = include_str!("../schema.sql");
