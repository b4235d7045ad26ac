//! A payment whose amount is held first, and captured by a second command.

use std::time::Duration;

use time::OffsetDateTime;

use crate::domain::{
    CommandRef, HoldStage, Reason, Status,
    event::EventKind,
    payment::{Payment, PaymentDecision},
    refund::Origin,
};

/// The intent was cancelled at the processor, for example because the hold expired.
pub(crate) const HOLD_CANCELED: &str = "HOLD_CANCELED";

/// How a hold treats a bank that asks the customer to authenticate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HoldTerms {
    /// How long the customer has for the challenge.
    pub(crate) challenge_ttl: Duration,
    /// Where the bank sends the customer's browser afterwards.
    pub(crate) return_url: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hold {
    pub stage: HoldStage,
    pub return_url: Option<String>,
    pub challenge_until: OffsetDateTime,
    /// From when the row was read, by the database's clock.
    pub challenge_left: Duration,
    pub capture: Option<CommandRef>,
}

/// The effect of the command to capture.
#[derive(Debug)]
pub(crate) enum Capture {
    Begin,
    /// The hold has ended without this command.
    Done(Box<PaymentDecision>),
    /// The payment does not show the hold yet, or is being undone: a database was restored.
    NotHeld,
}

impl Payment {
    /// Publishes the stage that the hold has newly reached at the processor, if there is one.
    pub(crate) fn reach_stage(self, stage: Option<HoldStage>) -> PaymentDecision {
        let amount = self.amount;
        self.with_events(match stage {
            Some(HoldStage::Challenged) => Some(EventKind::Challenged),
            Some(HoldStage::Held) => Some(EventKind::Held { amount }),
            _ => None,
        })
    }

    pub(crate) fn request_capture(&self, stage: HoldStage) -> Capture {
        let is_undone = self.undo == Some(Origin::Undo) || self.is_reopened;
        let outcome = match self.status {
            Status::Charging | Status::OutcomeUnknown
                if stage == HoldStage::Held && !self.must_be_undone() =>
            {
                return Capture::Begin;
            }
            Status::Charging | Status::OutcomeUnknown | Status::Refunding => {
                return Capture::NotHeld;
            }
            Status::Charged | Status::Refunded if !is_undone => EventKind::Charged {
                amount: self.amount,
            },
            _ => EventKind::Declined {
                reason: self
                    .decline_reason
                    .clone()
                    .unwrap_or_else(|| Reason::from_code(HOLD_CANCELED)),
            },
        };
        Capture::Done(Box::new(self.clone().with_events([outcome])))
    }
}
