//! The fields of Stripe's objects that we read, and what they mean for a payment.

use serde::Deserialize;
use time::OffsetDateTime;

use super::{
    disputes::events::is_id,
    port::{self, HoldState, IntentId, IntentState, NewRefund},
};
use crate::domain::{ListedRefund, Money, PaymentId, Reason, RefundId, RefundState};

#[derive(Deserialize)]
pub(super) struct Intent {
    pub(super) id: String,
    status: String,
    #[serde(default)]
    amount: i64,
    #[serde(default)]
    currency: String,
    #[serde(default)]
    pub(super) metadata: Metadata,
    last_payment_error: Option<CardError>,
    latest_charge: Option<String>,
    client_secret: Option<String>,
    #[serde(default)]
    next_action: serde_json::Value,
}

#[derive(Deserialize)]
struct CardError {
    code: Option<String>,
    decline_code: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Refund {
    pub(super) id: String,
    status: Option<String>,
    #[serde(default)]
    amount: i64,
    pub(super) payment_intent: Option<String>,
    #[serde(default)]
    pub(super) metadata: Metadata,
    failure_reason: Option<String>,
    pending_reason: Option<String>,
    failure_balance_transaction: Option<String>,
    #[serde(default)]
    created: i64,
}

/// Our IDs, which we set when we create an object.
#[derive(Deserialize, Default)]
pub(super) struct Metadata {
    payment_id: Option<String>,
    refund_id: Option<String>,
}

/// Lower case, as Stripe writes them.
pub(super) fn currency(amount: Money) -> String {
    amount.currency().code().to_ascii_lowercase()
}

impl Metadata {
    pub(super) fn payment_id(&self) -> Option<PaymentId> {
        PaymentId::parse(self.payment_id.as_deref()?).ok()
    }
}

impl Intent {
    pub(super) fn has_amount(&self, amount: Money) -> bool {
        self.amount == amount.minor() && self.currency == currency(amount)
    }

    /// The charge that captured the money. A declined one is in no report.
    pub(super) fn charge_id(&self) -> Option<String> {
        let id = self.latest_charge.as_ref();
        id.filter(|id| self.status == "succeeded" && is_id(id, ""))
            .cloned()
    }

    pub(super) fn hold_state(self) -> HoldState {
        let redirect = self.next_action.pointer("/redirect_to_url/url");
        match self.state() {
            IntentState::Open if self.status == "requires_capture" => HoldState::Held,
            IntentState::Open => HoldState::Open,
            IntentState::RequiresAction => HoldState::Challenged {
                client_secret: self.client_secret.unwrap_or_default().into(),
                redirect_url: redirect.and_then(|url| url.as_str()).map(Into::into),
            },
            IntentState::Succeeded => HoldState::Captured,
            IntentState::Declined(reason) => HoldState::Declined(reason),
            IntentState::Canceled => HoldState::Canceled,
        }
    }

    pub(super) fn state(&self) -> IntentState {
        match (self.status.as_str(), &self.last_payment_error) {
            ("succeeded", _) => IntentState::Succeeded,
            ("canceled", _) => IntentState::Canceled,
            ("requires_payment_method", Some(error)) => {
                let code = error.code.as_deref();
                IntentState::Declined(declined(code, error.decline_code.as_deref()))
            }
            ("requires_action", _) => IntentState::RequiresAction,
            // processing, and any state that Stripe may add.
            _ => IntentState::Open,
        }
    }
}

impl From<Intent> for port::Intent {
    fn from(intent: Intent) -> Self {
        let state = intent.state();
        Self {
            id: IntentId(intent.id),
            state,
        }
    }
}

impl Refund {
    pub(super) fn is_answer_to(&self, request: &NewRefund) -> bool {
        self.metadata.refund_id.as_deref() == Some(&request.refund_id.to_string())
            && self.amount == request.amount_minor
    }

    pub(super) fn state(&self) -> Option<RefundState> {
        match self.status.as_deref()? {
            "succeeded" => Some(RefundState::Succeeded),
            "pending" | "requires_action" => Some(RefundState::Pending),
            "failed" | "canceled" => Some(RefundState::Failed),
            _ => None,
        }
    }

    /// Why it is not finished: Stripe's reason, or else a status that says more than `pending`.
    pub(super) fn pending_reason(&self) -> Option<Reason> {
        let status = self.status.as_deref().filter(|status| *status != "pending");
        let reason = self.pending_reason.as_deref().or(status);
        let is_pending = self
            .state()
            .is_none_or(|state| state == RefundState::Pending);
        reason.filter(|_| is_pending).map(Reason::from_code)
    }

    /// A refund in an unknown state counts as pending.
    pub(super) fn listed(&self) -> ListedRefund {
        let refund_id = self.metadata.refund_id.as_deref();
        ListedRefund {
            id: self.id.clone(),
            refund_id: refund_id.and_then(|id| RefundId::parse(id).ok()),
            amount_minor: self.amount,
            state: self.state().unwrap_or(RefundState::Pending),
            failure_reason: self.failure_reason.as_deref().map(Reason::from_code),
            is_reversed: self.failure_balance_transaction.is_some(),
            created_at: time(self.created),
        }
    }
}

pub(super) fn time(seconds: i64) -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

/// The decline reason that the customer may see. Issuers require that the others (lost card, stolen card,
/// suspected fraud) are withheld from the cardholder.
pub(super) fn declined(code: Option<&str>, decline_code: Option<&str>) -> Reason {
    const VISIBLE: [&str; 6] = [
        "authentication_required",
        "insufficient_funds",
        "expired_card",
        "incorrect_cvc",
        "incorrect_number",
        "card_not_supported",
    ];
    if code == Some("payment_intent_authentication_failure") {
        return Reason::from_code("AUTHENTICATION_FAILED");
    }
    let decline_code = decline_code.filter(|code| VISIBLE.contains(code));
    let code = code.filter(|code| VISIBLE.contains(code));
    Reason::from_code(decline_code.or(code).unwrap_or("card_declined"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unfinished_refund_has_its_reason_or_its_status() {
        for (status, reason, expected) in [
            (
                "pending",
                Some("insufficient_funds"),
                Some("INSUFFICIENT_FUNDS"),
            ),
            ("pending", None, None),
            ("requires_action", None, Some("REQUIRES_ACTION")),
            ("on_hold", None, Some("ON_HOLD")),
        ] {
            let refund = json!({"id": "re_1", "status": status, "pending_reason": reason});
            let refund: Refund = serde_json::from_value(refund).unwrap();
            assert_eq!(refund.listed().state, RefundState::Pending);
            assert_eq!(refund.pending_reason(), expected.map(Reason::from_code));
        }
    }

    #[test]
    fn unknown_states_are_not_final() {
        for status in ["processing", "requires_capture", "new"] {
            let intent = Intent {
                id: "pi_1".into(),
                status: status.into(),
                amount: 1,
                currency: "eur".into(),
                metadata: Metadata::default(),
                last_payment_error: None,
                latest_charge: None,
                client_secret: None,
                next_action: serde_json::Value::Null,
            };
            assert_eq!(intent.state(), IntentState::Open, "{status}");
        }
    }
}
