//! The released dispute, whose balance transactions are in a second type.

use time::OffsetDateTime;

use crate::domain::{DisputeState, Money, Reason, disputes::dispute as live};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dispute {
    pub id: String,
    pub amount: Money,
    pub state: DisputeState,
    pub reason: Reason,
    pub created_at: OffsetDateTime,
}

/// A dispute with its balance transactions.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DisputeDetails {
    pub dispute: Dispute,
    pub processor_status: Option<Reason>,
    pub movements: Vec<i64>,
}

/// With the usual movements.
impl From<Dispute> for DisputeDetails {
    fn from(dispute: Dispute) -> Self {
        Self {
            movements: live::Dispute::usual_movements(dispute.amount, dispute.state),
            processor_status: None,
            dispute,
        }
    }
}

impl Dispute {
    pub(super) fn from_live(dispute: live::Dispute) -> Self {
        DisputeDetails::from_live(dispute).dispute
    }

    pub(super) fn into_live(self) -> live::Dispute {
        DisputeDetails::from(self).into_live()
    }
}

impl DisputeDetails {
    pub(super) fn from_live(dispute: live::Dispute) -> Self {
        Self {
            dispute: Dispute {
                id: dispute.id,
                amount: dispute.amount,
                state: dispute.state,
                reason: dispute.reason,
                created_at: dispute.created_at,
            },
            processor_status: dispute.processor_status,
            movements: dispute.movements,
        }
    }

    pub(super) fn into_live(self) -> live::Dispute {
        live::Dispute {
            id: self.dispute.id,
            amount: self.dispute.amount,
            state: self.dispute.state,
            processor_status: self.processor_status,
            reason: self.dispute.reason,
            movements: self.movements,
            created_at: self.dispute.created_at,
        }
    }
}
