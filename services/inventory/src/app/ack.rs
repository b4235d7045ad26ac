//! The reply to a saga's command. This service decides each command in its first transaction, so none is ever in
//! progress.

use tercet_participant::KeptOutcome;

use super::error::Error;

/// How a command is acknowledged.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Ack {
    /// Received for the first time; the outcome is published on Kafka.
    Accepted,
    /// Received before; this is its outcome.
    Decided(Box<KeptOutcome>),
}

impl TryFrom<tercet_participant::Ack> for Ack {
    type Error = Error;

    fn try_from(ack: tercet_participant::Ack) -> Result<Self, Error> {
        match ack {
            tercet_participant::Ack::Accepted => Ok(Self::Accepted),
            tercet_participant::Ack::Decided(outcome) => Ok(Self::Decided(outcome)),
            tercet_participant::Ack::InProgress => Err(Error::Undecided),
        }
    }
}

impl From<Ack> for tercet_participant::Ack {
    fn from(ack: Ack) -> Self {
        match ack {
            Ack::Accepted => Self::Accepted,
            Ack::Decided(outcome) => Self::Decided(outcome),
        }
    }
}
