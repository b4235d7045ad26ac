//! The released check, whose disputes have no balance transactions.

use crate::domain::{Differences, Dispute, DisputeDetails, ListedRefund, Payment, Recorded};

/// The processor's lists for one charge, newest first.
#[derive(Debug, Clone, Default)]
pub struct Listed {
    pub refunds: Vec<ListedRefund>,
    pub disputes: Vec<Dispute>,
}

impl Differences {
    /// For disputes that move their whole amounts.
    pub fn find(payment: &Payment, mut recorded: Recorded, listed: &Listed) -> Self {
        let details = |all: Vec<Dispute>| {
            all.into_iter()
                .map(DisputeDetails::from)
                .collect::<Vec<_>>()
        };
        let disputes = details(std::mem::take(&mut recorded.disputes));
        let mut found = Self::of_refunds(payment, recorded, &listed.refunds, |_| false);
        found.add_disputes(disputes, &details(listed.disputes.clone()));
        found
    }
}

/// With the usual movements.
impl From<Dispute> for DisputeDetails {
    fn from(dispute: Dispute) -> Self {
        Self {
            movements: dispute.usual_movements(),
            processor_status: None,
            dispute,
        }
    }
}
