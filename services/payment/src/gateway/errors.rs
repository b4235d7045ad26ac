//! Stripe's errors: which of them prove that nothing was done, and what an operator is shown of them.

use std::time::Duration;

use reqwest::StatusCode;
use serde::Deserialize;

use super::{
    port::{self, Failure, FailureCause, IntentId, IntentState},
    redact::redact,
    wire::{Intent, declined},
};
use crate::domain::Reason;

#[derive(Deserialize)]
struct Envelope {
    error: Error,
}

#[derive(Deserialize)]
pub(super) struct Error {
    #[serde(rename = "type")]
    kind: String,
    pub(super) code: Option<String>,
    decline_code: Option<String>,
    message: Option<String>,
    param: Option<String>,
    pub(super) payment_intent: Option<Intent>,
}

pub(super) fn parse_error(body: &[u8]) -> Option<Error> {
    let envelope: Envelope = serde_json::from_slice(body).ok()?;
    Some(envelope.error)
}

impl Error {
    /// For operators: `HTTP 400 invalid_request_error parameter_missing (param amount): The message.`
    pub(super) fn describe(&self, status: StatusCode) -> String {
        let part = |before: &str, text: Option<&str>, after: &str| {
            let text = text.filter(|text| !text.is_empty());
            text.map_or_else(String::new, |text| [before, text, after].concat())
        };
        let parts = [
            format!("HTTP {} {}", status.as_u16(), self.kind),
            part(" ", self.code.as_deref(), ""),
            part(" (param ", self.param.as_deref(), ")"),
            part(": decline code ", self.decline_code.as_deref(), ""),
            part(": ", self.message.as_deref(), ""),
        ];
        redact(&parts.concat())
    }

    /// The permissions that the message of a 403 names.
    pub(super) fn permission_codes(&self) -> Vec<String> {
        let message = redact(self.message.as_deref().unwrap_or_default());
        let words = message.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let codes = words.filter(|word| word.starts_with("rak_"));
        codes.map(str::to_owned).collect()
    }

    /// Only the errors listed here say that nothing was done. After any other, the effect is not known: an intent
    /// that is not found may exist in another account, and a 401 or 403 ends when the key is corrected.
    fn is_refusal(&self, status: StatusCode) -> bool {
        let is_invalid = self.kind == "invalid_request_error";
        match status {
            StatusCode::BAD_REQUEST => is_invalid,
            StatusCode::PAYMENT_REQUIRED => is_invalid || self.kind == "card_error",
            StatusCode::NOT_FOUND => {
                let param = self.param.as_deref().unwrap_or_default();
                is_invalid && ["customer", "payment_method", "confirmation_token"].contains(&param)
            }
            _ => false,
        }
    }

    /// Returns whether it is a refusal whose message names this parameter.
    pub(super) fn is_refusal_about(&self, status: StatusCode, parameter: &str) -> bool {
        let message = self.message.as_deref().unwrap_or_default();
        self.is_refusal(status) && message.contains(parameter)
    }

    /// The intent in a final state that the error contains: after a decline, or because its state does not
    /// allow the call.
    pub(super) fn final_intent(&self) -> Option<port::Intent> {
        let intent = self.payment_intent.as_ref()?;
        let state = match self.kind.as_str() {
            "card_error" => {
                let code = self.code.as_deref();
                IntentState::Declined(declined(code, self.decline_code.as_deref()))
            }
            _ => intent.state(),
        };
        state.is_final().then(|| port::Intent {
            id: IntentId(intent.id.clone()),
            state,
        })
    }
}

/// The meaning of an answer that is no success.
pub(super) fn failure(
    status: StatusCode,
    retry_after: Option<Duration>,
    is_stored_error: bool,
    error: Option<Error>,
) -> Failure {
    let detail = match &error {
        Some(error) => error.describe(status),
        None => format!("HTTP {}", status.as_u16()),
    };
    let is_about_key = error
        .as_ref()
        .is_some_and(|error| error.kind == "idempotency_error");
    if let Some(error) = error.filter(|error| error.is_refusal(status)) {
        // Customers see the reason, so it has nothing of the message.
        let code = error.code.filter(|code| !code.is_empty());
        let reason = Reason::from_code(&code.unwrap_or(error.kind));
        return Failure::Refused { reason, detail };
    }
    let cause = match status {
        _ if is_stored_error => FailureCause::StoredError,
        // With a 409, the same type means that a call with this key is still running.
        StatusCode::BAD_REQUEST if is_about_key => FailureCause::KeyReused,
        StatusCode::TOO_MANY_REQUESTS => FailureCause::Busy {
            retry_after: retry_after.unwrap_or_default(),
        },
        _ => FailureCause::Inconclusive,
    };
    Failure::Unknown { cause, detail }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn failure_of(status: u16, body: &serde_json::Value) -> Failure {
        let body = serde_json::to_vec(body).unwrap();
        failure(
            StatusCode::from_u16(status).unwrap(),
            None,
            false,
            parse_error(&body),
        )
    }

    #[test]
    fn only_listed_errors_are_refusals() {
        let invalid =
            json!({"error": {"type": "invalid_request_error", "code": "charge_disputed"}});
        let Failure::Refused { reason, .. } = failure_of(400, &invalid) else {
            panic!("a 400 of that type is a refusal")
        };
        assert_eq!(reason.as_str(), "CHARGE_DISPUTED");

        let in_use =
            json!({"error": {"type": "idempotency_error", "code": "idempotency_key_in_use"}});
        for (status, body) in [
            (409, &in_use),
            (401, &invalid),
            (402, &json!({"error": {"type": "api_error"}})),
            (403, &invalid),
            (404, &invalid),
            (500, &invalid),
            (502, &json!("<html>")),
        ] {
            let failure = failure_of(status, body);
            assert!(
                matches!(
                    failure,
                    Failure::Unknown {
                        cause: FailureCause::Inconclusive,
                        ..
                    }
                ),
                "{status} {body}: {failure:?}"
            );
        }
    }

    #[test]
    fn reused_key_is_distinguished_from_a_key_in_use() {
        let body = json!({"error": {"type": "idempotency_error", "message": "Keys for requests"}});
        assert!(failure_of(400, &body).is_key_reused());
        assert!(!failure_of(409, &body).is_key_reused());
    }

    #[test]
    fn refusal_keeps_message_and_parameter_out_of_its_reason() {
        let body = json!({"error": {
            "type": "invalid_request_error", "param": "payment_method",
            "message": "pm_1A belongs\nto cus_2B.",
        }});
        for status in [400, 402, 404] {
            let Failure::Refused { reason, detail } = failure_of(status, &body) else {
                panic!("{status} is a refusal")
            };
            assert_eq!(reason.as_str(), "INVALID_REQUEST_ERROR");
            let rest = "invalid_request_error (param payment_method): pm_… belongs to cus_2B.";
            assert_eq!(detail, format!("HTTP {status} {rest}"));
        }
    }

    #[test]
    fn error_with_an_intent_in_a_final_state_is_a_result() {
        let state_in = |kind: &str, status: &str| {
            let body = json!({"error": {
                "type": kind, "code": "card_declined", "decline_code": "stolen_card",
                "payment_intent": {"id": "pi_1", "status": status, "last_payment_error": null},
            }});
            parse_error(&serde_json::to_vec(&body).unwrap())
                .unwrap()
                .final_intent()
                .map(|intent| intent.state)
        };
        let unexpected = "invalid_request_error";
        assert_eq!(
            state_in(unexpected, "succeeded"),
            Some(IntentState::Succeeded)
        );
        assert_eq!(
            state_in(unexpected, "canceled"),
            Some(IntentState::Canceled)
        );
        assert_eq!(state_in(unexpected, "requires_confirmation"), None);
        let Some(IntentState::Declined(reason)) = state_in("card_error", "requires_payment_method")
        else {
            panic!("a card error is a decline")
        };
        assert_eq!(
            reason.as_str(),
            "CARD_DECLINED",
            "the decline code stolen_card is withheld from the customer"
        );
    }
}
