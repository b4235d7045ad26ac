//! The requests about a hold.

use super::{
    RETRIEVE_INTENT,
    answer::{failure, parse, parse_error, wrong_object},
    confirm::send_confirm,
    key,
};
use crate::{
    domain::PaymentId,
    gateway::{
        client::{Answer, HttpClient, NO_FIELDS},
        errors,
        notes::note,
        port::{Failure, HoldCall, HoldState, IntentId},
        wire,
    },
};

pub(super) async fn call(
    client: &HttpClient,
    intent: &IntentId,
    payment_id: PaymentId,
    call: HoldCall<'_>,
) -> Result<HoldState, Failure> {
    let use_sdk = use_stripe_sdk(call);
    let mut answer = send(client, intent, payment_id, call, use_sdk).await?;
    // Releases up to 0.1.9 left `false` out, and a key returns its stored result only for the fields of its first
    // use. The processor is asked which ones those were, because a restored database would not have that record.
    if use_sdk == Some(false) && failure(&answer, errors::parse_error(&answer.body)).is_key_reused()
    {
        answer = send(client, intent, payment_id, call, None).await?;
    }
    // The challenge that it shows may be over, and the hold released.
    if answer.is_replayed && answer.status.is_success() {
        answer = send(client, intent, payment_id, HoldCall::Retrieve, None).await?;
    }
    if !answer.status.is_success() {
        return Err(failure(
            &answer,
            parse_error(&answer, |received| received.id == intent.0)?,
        ));
    }
    let received: wire::Intent = parse(&answer.body)?;
    if received.id != intent.0 {
        return Err(wrong_object());
    }
    note(|notes| notes.charge_id = received.charge_id());
    Ok(received.hold_state())
}

/// Whether Stripe.js runs the challenge, which then has no redirect. `None` leaves the field out: it is off by
/// default, but a confirmation token turns it on unless the request says otherwise.
fn use_stripe_sdk(call: HoldCall<'_>) -> Option<bool> {
    match call {
        HoldCall::Confirm { return_url, .. } => return_url.is_none().then_some(true),
        HoldCall::ConfirmToken { return_url, .. } => Some(return_url.is_none()),
        HoldCall::Capture { .. } | HoldCall::Retrieve => None,
    }
}

async fn send(
    client: &HttpClient,
    intent: &IntentId,
    payment_id: PaymentId,
    call: HoldCall<'_>,
    use_sdk: Option<bool>,
) -> Result<Answer, Failure> {
    let use_sdk = use_sdk.map(|is_on| if is_on { "true" } else { "false" });
    let confirm = async |key_number, return_url: Option<&str>, token: Option<&str>| {
        let fields = [
            ("use_stripe_sdk", use_sdk),
            ("return_url", return_url),
            ("confirmation_token", token),
        ];
        let key = |number| key("hold", payment_id, number);
        send_confirm(client, intent, key, key_number, fields).await
    };
    let (name, request) = match call {
        HoldCall::Confirm {
            key_number,
            return_url,
        } => return confirm(key_number, return_url, None).await,
        HoldCall::ConfirmToken {
            key_number,
            return_url,
            token,
        } => return confirm(key_number, return_url, token.confirmation_token()).await,
        HoldCall::Capture { key_number } => (
            "POST /v1/payment_intents/{id}/capture",
            client
                .post(&["payment_intents", &intent.0, "capture"])?
                .header("idempotency-key", key("capture", payment_id, key_number))
                .form(&NO_FIELDS),
        ),
        HoldCall::Retrieve => (
            RETRIEVE_INTENT,
            client.get(&["payment_intents", &intent.0])?,
        ),
    };
    client.send(name, request).await
}
