//! The fields of Stripe's objects that the tools read. Times are in seconds since the epoch.

use serde::{Deserialize, Serialize};
use tercet_payment_model::is_exchange_adjustment;
use uuid::Uuid;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Intent {
    pub id: String,
    pub created: i64,
    pub status: String,
    pub amount_received: i64,
    /// In lower case.
    pub currency: String,
    pub latest_charge: Option<String>,
    #[serde(default)]
    pub amount: i64,
    capture_method: Option<String>,
    metadata: Option<Metadata>,
}

/// What payment-service writes. Other programs may use the same names for other things.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Metadata {
    payment_id: Option<String>,
    refund_id: Option<String>,
    installation: Option<String>,
}

impl Intent {
    pub(crate) fn is_unnamed_before(&self, time: i64) -> bool {
        let metadata = self.metadata.as_ref();
        self.created < time && metadata.is_none_or(|it| it.installation.is_none())
    }

    /// `None` if it belongs to another program, or to another installation than the given one. An intent of an
    /// earlier release names no installation.
    pub(crate) fn payment_id(&self, installation: Option<Uuid>) -> Option<Uuid> {
        let metadata = self.metadata.as_ref()?;
        let both = metadata.installation.as_ref().zip(installation);
        let is_ours = both.is_none_or(|(named, ours)| *named == ours.to_string());
        metadata
            .payment_id
            .as_ref()
            .filter(|_| is_ours)?
            .parse()
            .ok()
    }

    /// Whether it was confirmed as a hold, and is not captured.
    pub fn is_uncaptured_hold(&self) -> bool {
        self.capture_method.as_deref() == Some("manual")
            && !self.is_captured()
            && self.status != "requires_confirmation"
    }

    pub fn is_captured(&self) -> bool {
        self.status == "succeeded"
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Refund {
    pub id: String,
    pub created: i64,
    pub amount: i64,
    status: Option<String>,
    pub(crate) payment_intent: Option<String>,
    failure_balance_transaction: Option<String>,
    metadata: Option<Metadata>,
}

impl Refund {
    /// `succeeded`, `failed`, or `pending` for every status that is not final.
    pub fn status(&self) -> &'static str {
        match self.status.as_deref() {
            Some("succeeded") => "succeeded",
            Some("failed" | "canceled") => "failed",
            _ => "pending",
        }
    }

    /// Whether it failed after its money had left the account.
    pub fn is_reversed(&self) -> bool {
        self.failure_balance_transaction.is_some()
    }

    /// Tercet's id.
    pub fn refund_id(&self) -> Option<&str> {
        self.metadata.as_ref()?.refund_id.as_deref()
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Dispute {
    pub id: String,
    pub created: i64,
    status: String,
    amount: i64,
    currency: String,
    pub(crate) payment_intent: Option<String>,
    balance_transactions: Vec<Transaction>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Transaction {
    amount: i64,
    /// That of the account's balance.
    currency: String,
    exchange_rate: Option<f64>,
    description: Option<String>,
}

impl Dispute {
    /// What it withholds, in the charge's currency. The status says only whether that is final.
    pub(crate) fn withheld(&self) -> crate::Dispute {
        let all = self.balance_transactions.iter();
        let largest = all
            .clone()
            .map(|it| it.amount.unsigned_abs())
            .max()
            .unwrap_or_default();
        let moved =
            all.filter(|it| !is_exchange_adjustment(it.description.as_deref(), it.amount, largest));
        let moved = moved.map(|it| self.convert(it));
        let is_returned = moved.clone().any(|it| it > 0);
        let amount = (-moved.sum::<i64>()).max(0);
        let status = match self.status.as_str() {
            "won" if amount == 0 => "won",
            // The money is about to come back.
            "won" if !is_returned => "under_review",
            "lost" | "won" | "prevented" | "warning_closed" => "lost",
            _ => "under_review",
        };
        let status = status.to_owned();
        crate::Dispute { amount, status }
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "a card amount has eight digits, and the result is rounded"
    )]
    fn convert(&self, it: &Transaction) -> i64 {
        let whole = self.amount * it.amount.signum();
        match it.exchange_rate {
            _ if it.currency == self.currency => it.amount,
            // Stripe has rounded the amount.
            Some(rate) if (whole as f64 * rate - it.amount as f64).abs() > 1.0 => {
                (it.amount as f64 / rate).round() as i64
            }
            _ => whole,
        }
    }
}

/// Only an event has the idempotency key of a request, and the time of a change. Stripe lists them for 30 days.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Event {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) created: i64,
    pub(crate) data: Data,
    pub(crate) request: Option<Request>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Data {
    pub(crate) object: Subject,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Subject {
    pub(crate) id: String,
    pub(crate) payment_intent: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Request {
    /// Null if no request has caused the event.
    pub(crate) id: Option<String>,
    pub(crate) idempotency_key: Option<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn dispute_withholds_its_transactions_in_the_charges_currency() {
        let eur = |amount: i64| json!({"amount": amount, "currency": "eur"});
        let gbp =
            |amount: i64, rate| json!({"amount": amount, "currency": "gbp", "exchange_rate": rate});
        for (status, moved, expected) in [
            ("warning_needs_response", json!([]), (0, "under_review")),
            (
                "lost",
                json!([eur(-5_000), {"amount": 50, "currency": "eur", "description": "Adjustment of lost dispute for ch_1"}]),
                (5_000, "lost"),
            ),
            (
                "in_arbitration",
                json!([eur(-5_000)]),
                (5_000, "under_review"),
            ),
            ("won", json!([eur(-5_000)]), (5_000, "under_review")),
            ("won", json!([eur(-5_000), eur(1_200)]), (3_800, "lost")),
            (
                "won",
                json!([gbp(-4_257, 0.8513), gbp(4_400, 0.88)]),
                (0, "won"),
            ),
            (
                "lost",
                json!([gbp(-4_257, 0.8513), gbp(880, 0.88)]),
                (4_000, "lost"),
            ),
        ] {
            let dispute = json!({
                "id": "du_1", "created": 1, "status": status, "amount": 5_000, "currency": "eur",
                "balance_transactions": moved,
            });
            let found = serde_json::from_value::<Dispute>(dispute)
                .unwrap()
                .withheld();
            assert_eq!((found.amount, &*found.status), expected, "{status} {moved}");
        }
    }
}
