//! The requests that create and confirm an intent, and the answers that contain one.

use reqwest::RequestBuilder;

use super::{
    HttpProcessor,
    answer::{failure, parse, parse_error, wrong_object},
    confirm::send_confirm,
    key,
};
use crate::{
    domain::PaymentId,
    gateway::{
        client::Answer,
        notes::note,
        port::{CardKind, Failure, Intent, IntentId, IntentRequest},
        wire,
    },
};

impl HttpProcessor {
    /// Sends a call that returns an intent.
    pub(super) async fn send_for_intent(
        &self,
        call: &'static str,
        request: RequestBuilder,
        expected: impl Fn(&wire::Intent) -> bool + Send,
    ) -> Result<Intent, Failure> {
        intent_in(&self.client.send(call, request).await?, expected)
    }

    /// `reference` and `installation` are given apart from `intent`, because a key must be repeated with the fields
    /// of its first use.
    pub(super) async fn create(
        &self,
        intent: &IntentRequest<'_>,
        reference: Option<&str>,
        installation: Option<&str>,
    ) -> Result<Intent, Failure> {
        let payment_id = intent.payment_id;
        let key = key("create", payment_id, intent.key_number);
        let card = &intent.payment_method;
        let method = card.confirmation_token().is_none().then(|| card.card());
        let request = self
            .client
            .post(&["payment_intents"])?
            .header("idempotency-key", key)
            .form(&[
                ("amount", Some(intent.amount.minor().to_string().as_str())),
                ("currency", Some(&wire::currency(intent.amount))),
                ("customer", card.customer()),
                ("payment_method", method),
                ("payment_method_types[]", Some("card")),
                ("metadata[payment_id]", Some(&payment_id.to_string())),
                ("metadata[installation]", installation),
                ("metadata[reference]", reference),
                // After a challenge the payment continues without us, also when its saga has given up.
                ("capture_method", intent.is_hold.then_some("manual")),
            ]);
        let amount = intent.amount;
        self.send_for_intent("POST /v1/payment_intents", request, |received| {
            received.metadata.payment_id() == Some(payment_id) && received.has_amount(amount)
        })
        .await
    }

    /// A key must be repeated with the same fields, also by another version of this service.
    pub(super) async fn confirm(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        card: CardKind<'_>,
    ) -> Result<Intent, Failure> {
        let is_saved_card = matches!(card, CardKind::Saved);
        let token = match card {
            CardKind::Token(token) => token.confirmation_token(),
            CardKind::OneTime | CardKind::Saved => None,
        };
        let fields = [
            // No customer is there to authenticate: such a card must be declined, not wait.
            ("error_on_requires_action", Some("true")),
            // A create accepts it only if it confirms, too.
            ("off_session", is_saved_card.then_some("true")),
            ("confirmation_token", token),
        ];
        let key = |number| key("charge", payment_id, number);
        let answer = send_confirm(&self.client, intent, key, key_number, fields).await?;
        intent_in(&answer, |received| received.id == intent.0)
    }
}

/// Returns the answer's intent, which some errors contain, too. An intent that is not `expected` decides nothing.
fn intent_in(answer: &Answer, expected: impl Fn(&wire::Intent) -> bool) -> Result<Intent, Failure> {
    if answer.status.is_success() {
        let intent: wire::Intent = parse(&answer.body)?;
        return if expected(&intent) {
            note(|notes| notes.charge_id = intent.charge_id());
            Ok(intent.into())
        } else {
            Err(wrong_object())
        };
    }
    let error = parse_error(answer, expected)?;
    if let Some(error) = &error
        && let Some(intent) = error.final_intent()
    {
        note(|notes| {
            notes.error = Some(error.describe(answer.status));
            notes.charge_id = error
                .payment_intent
                .as_ref()
                .and_then(wire::Intent::charge_id);
        });
        return Ok(intent);
    }
    Err(failure(answer, error))
}
