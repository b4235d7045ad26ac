#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

pub mod admin;
mod admission;
mod delivery;
mod engine;
mod error;
mod intervention;
mod metrics;
mod options;
mod outline;
mod parking;
mod participants;
mod parts;
#[cfg(feature = "protocol")]
pub mod protocol;
mod queue;
mod registry;
mod sender;
mod store;
mod tasks;
mod timers;
mod transitions;
mod watchers;

pub use admission::{Admission, AdmissionLimits, Overloaded};
pub use delivery::Delivery;
pub use engine::{AnyKind, Engine, EngineBuilder, FollowUp, Starting};
pub use error::Error;
pub use intervention::{Action, Intervention, Refusal};
pub use options::EngineOptions;
pub use outline::{Outline, StepOutline};
pub use participants::{
    Abandoned, Ack, BoxError, LocalStep, OnCommit, OtherVersion, OutcomeEvent, Outgoing,
    Participants, ParticipantsFn, ReadError, SagaRef, SendError, Stuck, participants_fn,
};
pub use store::{CORRUPT_ROW, INBOX_NAME, UNKNOWN_DEFINITION};
#[doc(hidden)]
pub use store::{FORMER_DATA, SAGA_TERMS, STEP_ARGUMENTS, STEP_DECISION, STEP_RESULT};
pub use tercet_inbox::INBOX_SCHEMA;
pub use transitions::NewSaga;
pub use watchers::Watch;

/// This SQL creates the engine's tables. Copy it into a migration of your own, beside [`INBOX_SCHEMA`].
pub const SCHEMA: &str = include_str!("../schema.sql");

/// This SQL creates an index. Copy it into a migration after [`SCHEMA`] if a step
/// [may wait](tercet_saga::Step::may_wait). Without it, the timers' scans read each sleeping saga in the last five
/// minutes before its limit.
pub const SLEEP_INDEX: &str = include_str!("../sleep_index.sql");
