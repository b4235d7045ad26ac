//! A cardholder's dispute of an intent's one charge.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DisputeStatus {
    /// An inquiry: no money is withdrawn.
    WarningNeedsResponse,
    NeedsResponse,
    Won,
    Lost,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Dispute {
    pub(crate) id: String,
    pub(crate) intent: String,
    pub(crate) amount: i64,
    pub(crate) currency: String,
    pub(crate) status: DisputeStatus,
    pub(crate) created: i64,
    /// Of its last change, in milliseconds since the epoch.
    pub(crate) changed_at_ms: i64,
}

impl Dispute {
    /// Whether the processor has taken its amount from the account, and not returned it.
    pub(crate) fn is_withdrawn(&self) -> bool {
        matches!(
            self.status,
            DisputeStatus::NeedsResponse | DisputeStatus::Lost
        )
    }

    /// The object in Stripe's format.
    pub(crate) fn render(&self) -> Value {
        json!({
            "id": self.id,
            "object": "dispute",
            "amount": self.amount,
            "created": self.created,
            "currency": self.currency,
            "is_charge_refundable": !self.is_withdrawn(),
            "metadata": {},
            "payment_intent": self.intent,
            "reason": "fraudulent",
            "status": self.status,
        })
    }
}
