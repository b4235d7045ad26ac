//! The request that confirms an intent, for a charge or for a hold.

use crate::gateway::{
    client::{Answer, HttpClient},
    errors::parse_error,
    port::{Failure, IntentId},
};

const CALL: &str = "POST /v1/payment_intents/{id}/confirm";
const ALLOWED_TYPES: &str = "allowed_payment_method_types";
/// Added to the key's number for the second request. No payment has that many keys otherwise.
const SECOND_KEY: u32 = 100;

/// Confirms the intent, which has `payment_method_types`, as a confirmation token of Stripe.js 9 requires.
///
/// A token of Stripe.js 10 requires `allowed_payment_method_types` instead, and only Stripe's refusal shows which one a
/// token is. The second request has its own key, because Stripe may have stored that refusal.
pub(super) async fn send_confirm(
    client: &HttpClient,
    intent: &IntentId,
    key: impl Fn(u32) -> String,
    key_number: u32,
    fields: [(&str, Option<&str>); 3],
) -> Result<Answer, Failure> {
    let post = |number: u32| {
        let request = client.post(&["payment_intents", &intent.0, "confirm"]);
        request.map(|request| request.header("idempotency-key", key(number)))
    };
    let answer = client.send(CALL, post(key_number)?.form(&fields)).await?;
    let error = parse_error(&answer.body);
    if !error.is_some_and(|error| error.is_refusal_about(answer.status, ALLOWED_TYPES)) {
        return Ok(answer);
    }
    let types = format!("{ALLOWED_TYPES}[]");
    let fields = [&fields[..], &[(&types, Some("card"))]].concat();
    let request = post(key_number + SECOND_KEY)?.form(&fields);
    client.send(CALL, request).await
}
