//! The port over Stripe's HTTP API: form-encoded POST, JSON answers, `Idempotency-Key`.

use std::time::Duration;

use reqwest::RequestBuilder;
use secrecy::SecretString;
use serde::{Deserialize, de::DeserializeOwned};
use tercet_connect::{Invalid, Variables};
use tercet_service_kit::startup::Dependency;

use super::{
    client::{Answer, HttpClient, InvalidGateway},
    port::{CreatedRefund, Failure, Gateway, Intent, IntentId, NewIntent, NewRefund, UnknownCause},
    wire,
};
use crate::domain::{ListedRefund, PaymentId, Reason};

/// Stripe's limit.
const PAGE_MAX: &str = "100";
/// A charge has one refund of ours that succeeds, and perhaps a few that were created manually.
const PAGES_MAX: usize = 10;
/// Stripe requires the content type of a form even for a POST without fields.
const NO_FIELDS: [(&str, &str); 0] = [];

/// The processor at one URL.
#[derive(Debug, Clone)]
pub struct HttpGateway {
    client: HttpClient,
}

impl HttpGateway {
    /// `timeout` limits each call from its start to the end of its answer.
    #[expect(clippy::needless_pass_by_value, reason = "a released signature")]
    pub fn new(base: &str, key: SecretString, timeout: Duration) -> Result<Self, InvalidGateway> {
        Self::with_variables(base, &key, timeout, &Variables::default())
            .map_err(|_| InvalidGateway::Url)
    }

    /// The same with the files that the variables `PAYMENT_GATEWAY_…_FILE` name. They may be rotated.
    pub fn with_variables(
        base: &str,
        key: &SecretString,
        timeout: Duration,
        variables: &Variables,
    ) -> Result<Self, Invalid> {
        let client = HttpClient::new(base, key, timeout, variables)?;
        Ok(Self { client })
    }

    /// Sends a call that returns an intent, which some errors contain, too. An intent that is not
    /// `expected` decides nothing.
    async fn send_for_intent(
        &self,
        call: &'static str,
        request: RequestBuilder,
        expected: impl Fn(&wire::Intent) -> bool + Send,
    ) -> Result<Intent, Failure> {
        let answer = self.client.send(call, request).await?;
        if answer.status.is_success() {
            let intent: wire::Intent = parse(&answer.body)?;
            return if expected(&intent) {
                Ok(intent.into())
            } else {
                Err(wrong_object())
            };
        }
        let error = parse_error(&answer, expected)?;
        match error.as_ref().and_then(wire::Error::final_intent) {
            Some(intent) => Ok(intent),
            None => Err(wire::failure(answer.status, answer.retry_after, error)),
        }
    }

    /// Sends any other call. An error about another intent than `intent` decides nothing.
    async fn send_for<T: DeserializeOwned>(
        &self,
        call: &'static str,
        request: RequestBuilder,
        intent: Option<&IntentId>,
    ) -> Result<T, Failure> {
        let answer = self.client.send(call, request).await?;
        if answer.status.is_success() {
            return parse(&answer.body);
        }
        let error = parse_error(&answer, |received| {
            intent.is_none_or(|intent| received.id == intent.0)
        })?;
        Err(wire::failure(answer.status, answer.retry_after, error))
    }
}

impl Gateway for HttpGateway {
    async fn create_intent(&self, intent: &NewIntent) -> Result<Intent, Failure> {
        if !wire::has_iso_minor_units(intent.amount) {
            return Err(Failure::Refused {
                reason: Reason::from_code("CURRENCY_NOT_SUPPORTED"),
                detail: format!(
                    "not sent: {} has other minor units there",
                    intent.amount.currency()
                ),
            });
        }
        let payment_id = intent.payment_id.to_string();
        let request = self
            .client
            .post(&["payment_intents"])?
            .header("idempotency-key", format!("create:{payment_id}"))
            .form(&[
                ("amount", intent.amount.minor().to_string().as_str()),
                ("currency", &wire::currency(intent.amount)),
                ("payment_method", intent.payment_method.as_str()),
                ("payment_method_types[]", "card"),
                ("metadata[payment_id]", &payment_id),
            ]);
        let amount = intent.amount;
        self.send_for_intent("POST /v1/payment_intents", request, |received| {
            received.metadata.has_payment_id(&payment_id) && received.has_amount(amount)
        })
        .await
    }

    async fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
    ) -> Result<Intent, Failure> {
        let request = self
            .client
            .post(&["payment_intents", &intent.0, "confirm"])?
            .form(&NO_FIELDS)
            .header("idempotency-key", format!("charge:{payment_id}"));
        let call = "POST /v1/payment_intents/{id}/confirm";
        self.send_for_intent(call, request, |received| received.id == intent.0)
            .await
    }

    async fn cancel_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        // Without an idempotency key: repeating a cancel is harmless, and a 500 that is stored under a
        // key would be the answer to every later one.
        let request = self
            .client
            .post(&["payment_intents", &intent.0, "cancel"])?
            .form(&NO_FIELDS);
        let call = "POST /v1/payment_intents/{id}/cancel";
        self.send_for_intent(call, request, |received| received.id == intent.0)
            .await
    }

    async fn retrieve_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        let request = self.client.get(&["payment_intents", &intent.0])?;
        let call = "GET /v1/payment_intents/{id}";
        self.send_for_intent(call, request, |received| received.id == intent.0)
            .await
    }

    async fn find_intents(&self, payment_id: PaymentId) -> Result<Vec<Intent>, Failure> {
        let query = format!("metadata['payment_id']:'{payment_id}'");
        let request = self
            .client
            .get(&["payment_intents", "search"])?
            .query(&[("query", query.as_str()), ("limit", PAGE_MAX)]);
        let page: Page<wire::Intent> = self
            .send_for("GET /v1/payment_intents/search", request, None)
            .await?;
        let payment_id = payment_id.to_string();
        let mut received = page.data.iter();
        if !received.all(|intent| intent.metadata.has_payment_id(&payment_id)) {
            return Err(wrong_object());
        }
        Ok(page.data.into_iter().map(Intent::from).collect())
    }

    async fn create_refund(&self, refund: &NewRefund) -> Result<CreatedRefund, Failure> {
        let request = self
            .client
            .post(&["refunds"])?
            .header("idempotency-key", refund.idempotency_key.as_str())
            .form(&[
                ("payment_intent", refund.intent.0.as_str()),
                ("amount", &refund.amount_minor.to_string()),
                ("metadata[refund_id]", &refund.refund_id.to_string()),
                ("metadata[payment_id]", &refund.payment_id.to_string()),
            ]);
        let received: wire::Refund = self
            .send_for("POST /v1/refunds", request, Some(&refund.intent))
            .await?;
        if !received.is_answer_to(refund) {
            return Err(wrong_object());
        }
        let state = received.state().ok_or_else(|| unreadable("a refund"))?;
        let id = received.id;
        Ok(CreatedRefund { id, state })
    }

    async fn list_refunds(&self, intent: &IntentId) -> Result<Vec<ListedRefund>, Failure> {
        let mut refunds = Vec::new();
        let mut after: Option<String> = None;
        for _ in 0..PAGES_MAX {
            let mut query = vec![("payment_intent", intent.0.clone())];
            query.push(("limit", PAGE_MAX.to_owned()));
            query.extend(after.map(|id| ("starting_after", id)));
            let request = self.client.get(&["refunds"])?.query(&query);
            let page: Page<wire::Refund> = self
                .send_for("GET /v1/refunds", request, Some(intent))
                .await?;
            // The list of another charge contains none of our refunds, so we would refund again.
            let mut received = page.data.iter();
            if !received.all(|refund| refund.payment_intent.as_ref() == Some(&intent.0)) {
                return Err(wrong_object());
            }
            after = page.data.last().map(|refund| refund.id.clone());
            refunds.extend(page.data.iter().map(wire::Refund::listed));
            if !page.has_more {
                return Ok(refunds);
            }
        }
        // Our refund may be on a later page.
        Err(unreadable("the end of the list of refunds"))
    }
}

impl Dependency for HttpGateway {
    const EVERY: Duration = Duration::from_secs(10);
    /// A command is acknowledged before the processor is called.
    const IS_REQUIRED: bool = false;

    async fn check(&mut self) -> Result<(), String> {
        self.client.probe().await
    }
}

#[derive(Deserialize)]
struct Page<T> {
    data: Vec<T>,
    #[serde(default)]
    has_more: bool,
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(body).map_err(|_| unreadable("the answer"))
}

fn parse_error(
    answer: &Answer,
    expected: impl Fn(&wire::Intent) -> bool,
) -> Result<Option<wire::Error>, Failure> {
    let error = wire::parse_error(&answer.body);
    let intent = error.as_ref().and_then(|it| it.payment_intent.as_ref());
    match intent {
        Some(intent) if !expected(intent) => Err(wrong_object()),
        _ => Ok(error),
    }
}

fn unreadable(what: &str) -> Failure {
    Failure::Unknown {
        cause: UnknownCause::Inconclusive,
        detail: format!("cannot read {what}"),
    }
}

/// The answer belongs to another call: a proxy may have confused its connections.
fn wrong_object() -> Failure {
    Failure::Unknown {
        cause: UnknownCause::Inconclusive,
        detail: "the answer is about another object".to_owned(),
    }
}
