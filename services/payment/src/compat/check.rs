//! The released check, whose disputes have no balance transactions.

use std::collections::{HashMap, HashSet};

use super::{
    dispute::Dispute,
    payment::{Decision, Payment},
};
use crate::domain::{ListedRefund, RefundId, RefundState, disputes::check as live};

/// The refunds and disputes that are recorded.
#[derive(Debug, Clone, Default)]
pub struct Recorded {
    pub open: Option<RefundId>,
    pub succeeded: HashSet<RefundId>,
    pub refunds: HashMap<String, RefundState>,
    pub disputes: Vec<Dispute>,
}

/// The processor's lists for one charge, newest first.
#[derive(Debug, Clone, Default)]
pub struct Listed {
    pub refunds: Vec<ListedRefund>,
    pub disputes: Vec<Dispute>,
}

/// The differences, to be saved in one transaction.
#[derive(Debug, Clone)]
pub struct Differences {
    pub payment: Payment,
    pub decisions: Vec<Decision>,
    pub failed: Vec<RefundId>,
    pub refunds: Vec<ListedRefund>,
    pub disputes: Vec<Dispute>,
    pub must_repeat: bool,
}

impl Differences {
    /// For disputes that move their whole amounts.
    pub fn find(payment: &Payment, recorded: Recorded, listed: &Listed) -> Self {
        let payment = payment.to_live();
        let refunds = live::Recorded {
            open: recorded.open,
            succeeded: recorded.succeeded,
            refunds: recorded.refunds,
        };
        let convert =
            |all: Vec<Dispute>| -> Vec<_> { all.into_iter().map(Dispute::into_live).collect() };
        let mut found =
            live::Differences::of_refunds(&payment, refunds, &listed.refunds, |_| false);
        found.add_disputes(
            convert(recorded.disputes),
            &convert(listed.disputes.clone()),
        );
        Self::from_live(found)
    }

    pub fn is_empty(&self) -> bool {
        self.refunds.is_empty() && self.disputes.is_empty() && self.failed.is_empty()
    }

    fn from_live(found: live::Differences) -> Self {
        let decisions = found.decisions.into_iter().map(Decision::from_live);
        Self {
            payment: Payment::from_live(found.payment),
            decisions: decisions.collect(),
            failed: found.failed,
            refunds: found.refunds,
            disputes: found.disputes.into_iter().map(Dispute::from_live).collect(),
            must_repeat: found.must_repeat,
        }
    }
}
