//! The requests about a hold.

use super::{
    RETRIEVE_INTENT,
    answer::{failure, parse, parse_error, wrong_object},
    key,
};
use crate::{
    domain::PaymentId,
    gateway::{
        client::{Answer, HttpClient, NO_FIELDS},
        notes::note,
        port::{HoldCall, HoldState, IntentId, ProcessorFailure},
        wire,
    },
};

pub(super) async fn call(
    client: &HttpClient,
    intent: &IntentId,
    payment_id: PaymentId,
    call: HoldCall<'_>,
) -> Result<HoldState, ProcessorFailure> {
    let mut answer = send(client, intent, payment_id, call).await?;
    // The challenge that it shows may be over, and the hold released.
    if answer.is_replayed && answer.status.is_success() {
        answer = send(client, intent, payment_id, HoldCall::Retrieve).await?;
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

async fn send(
    client: &HttpClient,
    intent: &IntentId,
    payment_id: PaymentId,
    call: HoldCall<'_>,
) -> Result<Answer, ProcessorFailure> {
    let post = |action| client.post(&["payment_intents", &intent.0, action]);
    let confirm = |key_number, return_url: Option<&str>, token: Option<&str>| {
        let request = post("confirm")?
            .header("idempotency-key", key("hold", payment_id, key_number))
            .form(&[
                ("use_stripe_sdk", return_url.is_none().then_some("true")),
                ("return_url", return_url),
                ("confirmation_token", token),
            ]);
        Ok::<_, ProcessorFailure>(("POST /v1/payment_intents/{id}/confirm", request))
    };
    let (name, request) = match call {
        HoldCall::Confirm {
            key_number,
            return_url,
        } => confirm(key_number, return_url, None)?,
        HoldCall::ConfirmToken {
            key_number,
            return_url,
            token,
        } => confirm(key_number, return_url, token.confirmation_token())?,
        HoldCall::Capture { key_number } => (
            "POST /v1/payment_intents/{id}/capture",
            post("capture")?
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
