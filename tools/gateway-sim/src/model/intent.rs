//! A payment intent, which is captured at most once.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cards;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum IntentStatus {
    RequiresPaymentMethod,
    RequiresConfirmation,
    /// Waits for the cardholder's authentication, without end.
    RequiresAction,
    /// The amount is held.
    RequiresCapture,
    Succeeded,
    Canceled,
}

impl IntentStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::RequiresPaymentMethod => "requires_payment_method",
            Self::RequiresConfirmation => "requires_confirmation",
            Self::RequiresAction => "requires_action",
            Self::RequiresCapture => "requires_capture",
            Self::Succeeded => "succeeded",
            Self::Canceled => "canceled",
        }
    }
}

/// A capture, and the idempotency key of its request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Charge {
    pub(crate) id: String,
    pub(crate) idempotency_key: Option<String>,
    pub(crate) created: i64,
}

/// Why a card was declined.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Decline {
    pub(crate) decline_code: String,
    pub(crate) message: String,
}

impl Decline {
    pub(crate) const AUTHENTICATION_NOT_HANDLED: &str = "authentication_not_handled";
    pub(crate) const AUTHENTICATION_REQUIRED: &str = "authentication_required";
    pub(crate) const AUTHENTICATION_FAILURE: &str = "payment_intent_authentication_failure";

    /// The error in Stripe's format.
    pub(crate) fn render(&self) -> Value {
        let code = match self.decline_code.as_str() {
            Self::AUTHENTICATION_NOT_HANDLED | Self::AUTHENTICATION_REQUIRED => {
                Self::AUTHENTICATION_REQUIRED
            }
            Self::AUTHENTICATION_FAILURE => Self::AUTHENTICATION_FAILURE,
            _ => "card_declined",
        };
        json!({
            "type": "card_error",
            "code": code,
            "decline_code": self.decline_code,
            "message": self.message,
        })
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Intent {
    pub(crate) id: String,
    pub(crate) amount: i64,
    /// Lower case, as in Stripe's API.
    pub(crate) currency: String,
    pub(crate) status: IntentStatus,
    pub(crate) payment_method: Option<String>,
    pub(crate) customer: Option<String>,
    /// Whether its last confirm said that the customer is not present.
    #[serde(default)]
    pub(crate) off_session: bool,
    /// Its last confirm's `allowed_payment_method_types`.
    #[serde(default)]
    pub(crate) allowed_type: Option<String>,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) charge: Option<Charge>,
    pub(crate) last_decline: Option<Decline>,
    pub(crate) created: i64,
    pub(crate) canceled_at: Option<i64>,
    /// The card that decides the behavior. Unlike `payment_method`, it is not cleared by a decline.
    pub(crate) card: Option<String>,
    /// Number of confirms. Stored, because some cards treat the first one differently.
    pub(crate) confirm_calls: u32,
    pub(crate) refund_calls: u32,
    /// Set by `POST /sim/release`.
    pub(crate) released: bool,
    /// `capture_method=manual`: a confirm only holds the amount.
    #[serde(default)]
    pub(crate) is_manual: bool,
    #[serde(default)]
    pub(crate) capture_calls: u32,
    /// Set by a confirm with a `return_url`, unless `use_stripe_sdk` is on.
    pub(crate) redirect: Option<Redirect>,
}

/// The challenge's page, and where it sends the browser.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Redirect {
    pub(crate) url: String,
    pub(crate) return_url: String,
}

/// The intent's state does not allow the operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UnexpectedState(pub(crate) IntentStatus);

impl Intent {
    /// Whether it has the card with this token, saved or not.
    pub(crate) fn has_card(&self, token: &str) -> bool {
        let card = self.card.as_deref().and_then(cards::find);
        card.is_some_and(|card| card.token == token)
    }

    pub(crate) fn check_confirmable(&self) -> Result<(), UnexpectedState> {
        match self.status {
            IntentStatus::RequiresConfirmation => Ok(()),
            other => Err(UnexpectedState(other)),
        }
    }

    /// The bank approves a confirm. The amount is held, and captured too unless that is left to the client.
    pub(crate) fn approve(&mut self, charge: Charge) -> Result<(), UnexpectedState> {
        self.check_confirmable()?;
        self.status = IntentStatus::RequiresCapture;
        if self.is_manual {
            Ok(())
        } else {
            self.capture(charge)
        }
    }

    /// Captures the amount. The only function that does, and it fails the second time: the caller loads and
    /// saves the intent in one write transaction.
    pub(crate) fn capture(&mut self, charge: Charge) -> Result<(), UnexpectedState> {
        if self.status != IntentStatus::RequiresCapture {
            return Err(UnexpectedState(self.status));
        }
        self.status = IntentStatus::Succeeded;
        self.charge = Some(charge);
        Ok(())
    }

    /// The card was declined: the client may confirm the intent again with another card.
    pub(crate) fn decline(&mut self, decline: Decline) -> Result<(), UnexpectedState> {
        self.check_confirmable()?;
        self.status = IntentStatus::RequiresPaymentMethod;
        self.payment_method = None;
        self.last_decline = Some(decline);
        Ok(())
    }

    /// Prevents any capture. Fails for an intent that was captured or cancelled before.
    pub(crate) fn cancel(&mut self, now: i64) -> Result<(), UnexpectedState> {
        match self.status {
            IntentStatus::RequiresPaymentMethod
            | IntentStatus::RequiresConfirmation
            | IntentStatus::RequiresAction
            | IntentStatus::RequiresCapture => {
                self.status = IntentStatus::Canceled;
                self.canceled_at = Some(now);
                Ok(())
            }
            other => Err(UnexpectedState(other)),
        }
    }

    pub(crate) fn charge_id(&self) -> Option<String> {
        self.charge.as_ref().map(|charge| charge.id.clone())
    }

    pub(crate) fn captured(&self) -> i64 {
        self.charge.as_ref().map_or(0, |_| self.amount)
    }

    pub(crate) fn held(&self) -> i64 {
        if self.status == IntentStatus::RequiresCapture {
            self.amount
        } else {
            0
        }
    }

    /// It has the form of Stripe's, and protects nothing.
    pub(crate) fn client_secret(id: &str) -> String {
        format!("{id}_secret_simulated")
    }

    fn next_action(&self) -> Option<Value> {
        (self.status == IntentStatus::RequiresAction).then(|| match &self.redirect {
            Some(redirect) => json!({"type": "redirect_to_url", "redirect_to_url": redirect}),
            None => json!({"type": "use_stripe_sdk", "use_stripe_sdk": {}}),
        })
    }

    /// The object in Stripe's format.
    pub(crate) fn render(&self) -> Value {
        json!({
            "id": self.id,
            "object": "payment_intent",
            "amount": self.amount,
            "allowed_payment_method_types": self.allowed_type.as_ref().map(|only| [only]),
            "amount_capturable": self.held(),
            "amount_received": self.captured(),
            "canceled_at": self.canceled_at,
            "capture_method": if self.is_manual { "manual" } else { "automatic" },
            "client_secret": Self::client_secret(&self.id),
            "created": self.created,
            "currency": self.currency,
            "customer": self.customer,
            "last_payment_error": self.last_decline.as_ref().map(Decline::render),
            "latest_charge": self.charge_id(),
            "livemode": false,
            "metadata": self.metadata,
            "next_action": self.next_action(),
            "payment_method": self.payment_method,
            "payment_method_types": ["card"],
            "status": self.status,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intent() -> Intent {
        Intent {
            id: "pi_1".into(),
            amount: 100,
            currency: "eur".into(),
            status: IntentStatus::RequiresConfirmation,
            payment_method: Some("pm_card_visa".into()),
            customer: None,
            off_session: false,
            allowed_type: None,
            metadata: BTreeMap::new(),
            charge: None,
            last_decline: None,
            created: 0,
            canceled_at: None,
            card: None,
            confirm_calls: 0,
            refund_calls: 0,
            released: false,
            is_manual: false,
            capture_calls: 0,
            redirect: None,
        }
    }

    fn charge(id: &str) -> Charge {
        Charge {
            id: id.into(),
            idempotency_key: None,
            created: 0,
        }
    }

    #[test]
    fn second_capture_fails() {
        let mut intent = intent();
        intent.approve(charge("ch_1")).unwrap();
        assert_eq!(
            intent.approve(charge("ch_2")),
            Err(UnexpectedState(IntentStatus::Succeeded))
        );
        assert_eq!(intent.charge.unwrap().id, "ch_1");
    }

    #[test]
    fn cancelled_intent_cannot_be_captured_nor_captured_intent_cancelled() {
        let mut cancelled = intent();
        cancelled.cancel(1).unwrap();
        assert!(cancelled.approve(charge("ch_1")).is_err());
        let mut captured = intent();
        captured.approve(charge("ch_1")).unwrap();
        assert_eq!(
            captured.cancel(1),
            Err(UnexpectedState(IntentStatus::Succeeded))
        );
    }
}
