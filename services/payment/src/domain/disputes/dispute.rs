//! A cardholder's dispute of a charge, and the money that it moves.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use time::OffsetDateTime;

use crate::domain::{DisputeState, Money, Reason};

/// A dispute with its balance transactions. Only they say how much money it has moved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Dispute {
    /// The processor's ID.
    pub id: String,
    /// May differ from the charge's.
    pub amount: Money,
    pub state: DisputeState,
    /// The processor's own word, for example `PREVENTED`.
    pub processor_status: Option<Reason>,
    /// The cardholder's, for example `PRODUCT_NOT_RECEIVED`.
    pub reason: Reason,
    /// In the dispute's currency, oldest first, without fees. A withdrawal is negative.
    pub movements: Vec<i64>,
    /// By the processor's clock.
    pub created_at: OffsetDateTime,
}

impl Dispute {
    /// The amount is withdrawn, and returned if the dispute is won.
    pub(crate) fn usual_movements(amount: Money, state: DisputeState) -> Vec<i64> {
        let minor = amount.minor();
        match state {
            DisputeState::Open | DisputeState::Lost => vec![minor.saturating_neg()],
            DisputeState::Won => vec![minor.saturating_neg(), minor],
        }
    }

    pub(crate) fn withdrawn_minor(&self) -> i64 {
        let withdrawals = self.movements.iter().filter(|movement| **movement < 0);
        withdrawals.fold(0, |sum, movement| sum.saturating_sub(*movement))
    }

    pub(crate) fn reinstated_minor(&self) -> i64 {
        let returns = self.movements.iter().filter(|movement| **movement > 0);
        returns.fold(0, |sum, movement| sum.saturating_add(*movement))
    }

    /// What was withdrawn and has not come back.
    pub(crate) fn withheld_minor(&self) -> i64 {
        let withdrawn = self.withdrawn_minor();
        withdrawn.saturating_sub(self.reinstated_minor()).max(0)
    }

    /// A closed dispute as it was while it was open; `None` if it withdrew nothing.
    pub(crate) fn before_closing(&self) -> Option<Self> {
        let mut open = self.clone();
        open.state = DisputeState::Open;
        open.movements.retain(|movement| *movement < 0);
        (self.state != DisputeState::Open && !open.movements.is_empty()).then_some(open)
    }

    /// For an event, whose amount is what is withheld, or what a won dispute has returned. If no money moved, it
    /// is the disputed amount.
    pub(crate) fn published(&self) -> Self {
        let minor = match self.state {
            DisputeState::Open | DisputeState::Lost => self.withheld_minor(),
            DisputeState::Won => self.reinstated_minor(),
        };
        Self {
            amount: Money::new(minor, self.amount.currency()).unwrap_or(self.amount),
            ..self.clone()
        }
    }
}
