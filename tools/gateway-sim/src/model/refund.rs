//! A refund of an intent's one charge.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Event, reversal_id};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RefundStatus {
    Pending,
    Succeeded,
    Failed,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Refund {
    pub(crate) id: String,
    pub(crate) intent: String,
    pub(crate) amount: i64,
    pub(crate) currency: String,
    pub(crate) status: RefundStatus,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) idempotency_key: Option<String>,
    pub(crate) created: i64,
    /// When a pending refund succeeds or fails, in milliseconds since the epoch.
    pub(crate) settles_at_ms: Option<i64>,
    /// Whether it fails at that time.
    #[serde(default)]
    pub(crate) fails_late: bool,
    /// When a refund that succeeded fails, in milliseconds since the epoch.
    #[serde(default)]
    pub(crate) fails_at_ms: Option<i64>,
}

impl Refund {
    /// The refund as of `now_ms`. A pending refund settles by time alone, without a timer that would have to
    /// survive a restart, so every reader must call this.
    pub(crate) fn at(mut self, now_ms: i64) -> Self {
        if self.status == RefundStatus::Pending
            && self.settles_at_ms.is_some_and(|settles| settles <= now_ms)
        {
            self.status = if self.fails_late {
                RefundStatus::Failed
            } else {
                RefundStatus::Succeeded
            };
        }
        if self.fails_at_ms.is_some_and(|fails| fails <= now_ms) {
            self.status = RefundStatus::Failed;
        }
        self
    }

    /// When its money came back, in milliseconds since the epoch. A refund that failed immediately moved none.
    pub(crate) fn returned_at_ms(&self) -> Option<i64> {
        let at = self.fails_at_ms.or(self.settles_at_ms);
        at.filter(|_| self.status == RefundStatus::Failed)
    }

    /// The event of a change after its creation, which happens at `at_ms`.
    pub(crate) fn event(&self, at_ms: i64) -> Event {
        let then = self.clone().at(at_ms);
        let kind = match then.status {
            RefundStatus::Failed => "refund.failed",
            RefundStatus::Pending | RefundStatus::Succeeded => "refund.updated",
        };
        Event::new(kind, then.render(), at_ms)
    }

    /// The object in Stripe's format.
    pub(crate) fn render(&self) -> Value {
        let reason = match self.fails_at_ms {
            Some(_) => "expired_or_canceled_card",
            None => "declined",
        };
        json!({
            "id": self.id,
            "object": "refund",
            "amount": self.amount,
            "created": self.created,
            "currency": self.currency,
            "failure_balance_transaction": self.returned_at_ms().map(|_| reversal_id(&self.id)),
            "failure_reason": (self.status == RefundStatus::Failed).then_some(reason),
            "metadata": self.metadata,
            "payment_intent": self.intent,
            "status": self.status,
        })
    }
}
