//! Stripe's events: which of them matter, and how a webhook proves that it comes from Stripe.

use std::time::Duration;

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde::Deserialize;
use serde_json::Value;
use sha2::Sha256;
use tercet_payment_model::{CHALLENGE_EVENT_TYPES, EVENT_TYPES};
use time::OffsetDateTime;

use crate::domain::{PaymentId, ProcessorEvent};

/// Between the signature's time and ours. Stripe signs each delivery again.
const AGE_MAX: Duration = Duration::from_mins(5);
/// Stripe's limit.
const ID_BYTES_MAX: usize = 255;

/// Its object has the API version of the account, not ours, so as little as possible is read.
#[derive(Deserialize)]
pub(in crate::gateway) struct Event {
    pub(in crate::gateway) id: String,
    #[serde(rename = "type")]
    kind: String,
    #[serde(with = "time::serde::timestamp")]
    created: OffsetDateTime,
    #[serde(default)]
    data: Value,
}

impl Event {
    /// `None`: it is not about a challenge, refund or dispute of a payment intent.
    pub(in crate::gateway) fn relevant(self) -> Option<ProcessorEvent> {
        let text = |path| self.data.pointer(path).and_then(Value::as_str);
        let ends_challenge = CHALLENGE_EVENT_TYPES.contains(&&*self.kind);
        let intent_id = text(if ends_challenge {
            "/object/id"
        } else {
            "/object/payment_intent"
        });
        let intent_id = intent_id.filter(|id| is_id(id, "pi_"))?;
        let payment_id = text("/object/metadata/payment_id");
        (ends_challenge || EVENT_TYPES.contains(&&*self.kind)).then(|| ProcessorEvent {
            intent_id: intent_id.to_owned(),
            payment_id: payment_id.and_then(|id| PaymentId::parse(id).ok()),
            id: self.id,
            kind: self.kind,
            created_at: self.created,
        })
    }
}

pub(in crate::gateway) fn is_id(text: &str, prefix: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    let rest = text.strip_prefix(prefix).unwrap_or_default();
    !rest.is_empty() && text.len() <= ID_BYTES_MAX && rest.bytes().all(is_allowed)
}

/// Why a webhook is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidWebhook {
    #[error("the header Stripe-Signature is missing or matches no webhook secret")]
    Signature,
    #[error("the time of the signature is more than five minutes from this machine's clock")]
    Age,
    #[error("the body is not an event with an ID such as evt_123")]
    Body,
}

/// Verifies a webhook, and then reads it. `secrets` are separated by commas or white space; one must match.
/// `None`: the event does not concern us.
pub(crate) fn read_webhook(
    signature: &str,
    body: &[u8],
    secrets: &str,
    now: OffsetDateTime,
) -> Result<Option<ProcessorEvent>, InvalidWebhook> {
    let values = |name| {
        let fields = signature.split(',');
        fields.filter_map(move |field| field.trim().strip_prefix(name))
    };
    let at = values("t=").next().ok_or(InvalidWebhook::Signature)?;
    let is_signed_with = |secret: &str| {
        Hmac::<Sha256>::new_from_slice(secret.as_bytes()).is_ok_and(|mac| {
            let mac = mac.chain_update(at).chain_update(".").chain_update(body);
            // Only `v1`, against a downgrade. The comparison takes constant time.
            let mut sent = values("v1=").filter_map(|sent| hex::decode(sent).ok());
            sent.any(|sent| mac.clone().verify_slice(&sent).is_ok())
        })
    };
    let secrets = secrets.split(|character: char| character == ',' || character.is_whitespace());
    if !secrets
        .filter(|secret| !secret.is_empty())
        .any(is_signed_with)
    {
        return Err(InvalidWebhook::Signature);
    }
    let age = at.parse().map(|at| now.unix_timestamp().abs_diff(at));
    if !age.is_ok_and(|age| age <= AGE_MAX.as_secs()) {
        return Err(InvalidWebhook::Age);
    }
    let event = serde_json::from_slice::<Event>(body).ok();
    let event = event.filter(|event| is_id(&event.id, "evt_"));
    Ok(event.ok_or(InvalidWebhook::Body)?.relevant())
}
