//! The card processor's records: what was really captured and refunded.

use std::{collections::BTreeMap, time::Duration};

use serde::Deserialize;
use uuid::Uuid;

/// Everything that the card processor did for us.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProcessorRecords {
    /// By payment id.
    pub payments: BTreeMap<Uuid, Account>,
    /// Charges and refunds that name no payment of ours, by the processor's id.
    pub strays: Vec<String>,
}

/// The card processor's records of one payment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Account {
    /// The state of each intent, by the processor's id.
    pub intents: BTreeMap<String, String>,
    pub charges: Vec<Charge>,
    /// Failed ones included.
    pub refunds: Vec<GatewayRefund>,
    pub disputes: Vec<Dispute>,
    /// Since the latest change of a refund or dispute, by the processor's clock.
    pub unchanged_for: Option<Duration>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Dispute {
    /// In minor units. Unless it is won: what its balance transactions have withdrawn and not returned.
    pub amount: i64,
    /// `needs_response`, `won`, `lost`, …
    pub status: String,
}

/// Captured money.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Charge {
    /// The processor's.
    pub id: String,
    /// In minor units.
    pub amount: i64,
    /// ISO-4217, in lower case.
    pub currency: String,
    pub idempotency_key: Option<String>,
}

/// A refund at the card processor.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct GatewayRefund {
    /// The processor's.
    pub id: String,
    /// In minor units.
    pub amount: i64,
    /// `succeeded`, `pending` or `failed`.
    pub status: String,
    pub idempotency_key: Option<String>,
    /// Tercet's id; a refund on the processor's own page has none.
    pub refund_id: Option<String>,
}

impl GatewayRefund {
    /// Whether an operator asked for it, here or at the processor; else it is a saga's.
    pub fn is_by_operator(&self) -> bool {
        let key = self.idempotency_key.as_deref();
        self.refund_id.is_none() || key.is_some_and(|key| key.starts_with("refund:"))
    }
}

impl Account {
    pub fn captured(&self) -> i64 {
        self.charges.iter().map(|charge| charge.amount).sum()
    }

    /// Whether an intent holds money on the card, or would after its challenge.
    pub fn has_open_hold(&self) -> bool {
        let mut states = self.intents.values();
        states.any(|it| it == "requires_capture" || it == "requires_action")
    }

    pub fn refunded(&self) -> i64 {
        self.succeeded_refunds().map(|refund| refund.amount).sum()
    }

    /// The amount that open disputes have withdrawn.
    pub fn disputed(&self) -> i64 {
        self.withdrawn_by(&["needs_response", "under_review"])
    }

    /// The amount that closed disputes have withdrawn and not returned.
    pub fn charged_back(&self) -> i64 {
        self.withdrawn_by(&["lost", "prevented"])
    }

    fn withdrawn_by(&self, statuses: &[&str]) -> i64 {
        let disputes = self.disputes.iter();
        let disputes = disputes.filter(|it| statuses.contains(&it.status.as_str()));
        disputes.map(|dispute| dispute.amount).sum()
    }

    /// A saga refunds once, and once more for each refund of an operator that fails meanwhile, and for each dispute
    /// that gives money back meanwhile.
    pub fn saga_refunds_max(&self) -> usize {
        let by_operator = self.refunds.iter().filter(|it| it.is_by_operator());
        1 + by_operator.filter(|it| it.status == "failed").count() + self.disputes.len()
    }

    pub(crate) fn changed(&mut self, ago: Duration) {
        self.unchanged_for = Some(self.unchanged_for.map_or(ago, |other| other.min(ago)));
    }

    /// The refunds that moved money.
    pub fn succeeded_refunds(&self) -> impl Iterator<Item = &GatewayRefund> {
        let refunds = self.refunds.iter();
        refunds.filter(|refund| refund.status == "succeeded")
    }
}

impl ProcessorRecords {
    /// The records of a payment; empty if the card processor does not know it.
    pub fn of(&self, payment_id: Uuid) -> &Account {
        const NOTHING: &Account = &Account {
            intents: BTreeMap::new(),
            charges: Vec::new(),
            refunds: Vec::new(),
            disputes: Vec::new(),
            unchanged_for: None,
        };
        self.payments.get(&payment_id).unwrap_or(NOTHING)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dispute_under_review_is_still_open() {
        let disputes = [
            ("needs_response", 1),
            ("under_review", 20),
            ("won", 300),
            ("lost", 4_000),
        ];
        let disputes = disputes.map(|(status, amount)| Dispute {
            amount,
            status: status.to_owned(),
        });
        let account = Account {
            disputes: disputes.to_vec(),
            ..Account::default()
        };
        assert_eq!((account.disputed(), account.charged_back()), (21, 4_000));
    }
}
