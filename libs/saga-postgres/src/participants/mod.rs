//! What a program implements for a kind of saga, and two ready implementations.

mod contract;
mod function;
mod other_version;

pub use contract::{
    Abandoned, Ack, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError,
    SagaRef, SendError, Stuck,
};
pub use function::{ParticipantsFn, participants_fn};
pub use other_version::OtherVersion;
