//! The port over Stripe's HTTP API: form-encoded POST, JSON answers, `Idempotency-Key`.

mod answer;
mod back_office;
mod confirm;
mod holds;
mod intents;
mod lists;

use std::{ops::Range, time::Duration};

use reqwest::RequestBuilder;
use secrecy::SecretString;
use serde::de::DeserializeOwned;
use tercet_connect::{Invalid, Variables};
use tercet_payment_model::{CHALLENGE_EVENT_TYPES, EVENT_TYPES};
use tercet_service_kit::startup::Dependency;
use time::OffsetDateTime;
use uuid::Uuid;

use self::{
    answer::{failure, parse, parse_error, unreadable, wrong_object},
    lists::seconds,
};
use super::{
    client::{HttpClient, NO_FIELDS},
    errors,
    port::{
        CardKind, CreatedRefund, Failure, Gateway, HoldCall, HoldState, Intent, IntentId,
        IntentRequest, NewRefund,
    },
    wire,
};
use crate::domain::{PaymentId, ProcessorEvent, Reason, RefundList, disputes::dispute::Dispute};

const RETRIEVE_INTENT: &str = "GET /v1/payment_intents/{id}";

/// The processor at one URL.
#[derive(Debug, Clone)]
pub(crate) struct HttpProcessor {
    client: HttpClient,
    installation: Option<String>,
}

impl HttpProcessor {
    /// `timeout` limits each call from its start to the end of its answer. `variables` may name files for the key
    /// and for TLS (`PAYMENT_GATEWAY_…_FILE`), which may be rotated.
    pub(crate) fn new(
        base: &str,
        key: &SecretString,
        timeout: Duration,
        variables: &Variables,
    ) -> Result<Self, Invalid> {
        let client = HttpClient::new(base, key, timeout, variables)?;
        let installation = None;
        Ok(Self {
            client,
            installation,
        })
    }

    /// Each intent names the installation, so that others on the same account leave it alone.
    pub(crate) fn for_installation(self, id: Uuid) -> Self {
        let installation = Some(id.to_string());
        Self {
            installation,
            ..self
        }
    }

    /// Sends a call that returns no intent. An error about another intent than `intent` decides nothing.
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
        Err(failure(&answer, error))
    }
}

impl Gateway for HttpProcessor {
    fn intervals(&self) -> super::Intervals {
        self.client.pace.intervals()
    }

    async fn create_intent(&self, intent: &IntentRequest<'_>) -> Result<Intent, Failure> {
        // The processor would not refuse it, but charge another amount.
        if let Err(error) = tercet_money::card::check_currency(intent.amount.currency()) {
            return Err(Failure::Refused {
                reason: Reason::from_code("CURRENCY_NOT_SUPPORTED"),
                detail: format!("not sent: {error}"),
            });
        }
        let installation = self.installation.as_deref();
        let mut created = self.create(intent, intent.reference, installation).await;
        // An earlier release may have used the key, without the reference or without both fields.
        let earlier = intent.reference.map(|_| installation);
        for installation in earlier.into_iter().chain([None]) {
            if created.as_ref().is_err_and(Failure::is_key_reused) {
                created = self.create(intent, None, installation).await;
            }
        }
        created
    }

    async fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        card: CardKind<'_>,
    ) -> Result<Intent, Failure> {
        self.confirm(intent, payment_id, key_number, card).await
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
        self.send_for_intent(RETRIEVE_INTENT, request, |received| received.id == intent.0)
            .await
    }

    async fn find_intents(
        &self,
        payment_id: PaymentId,
        created: Range<OffsetDateTime>,
    ) -> Result<Vec<Intent>, Failure> {
        let filter = [
            ("created[gte]", seconds(created.start)),
            ("created[lt]", seconds(created.end)),
        ];
        let select = |intent: wire::Intent| {
            let is_wanted = intent.metadata.payment_id() == Some(payment_id);
            Ok((intent.id.clone(), is_wanted.then(|| intent.into())))
        };
        self.list("GET /v1/payment_intents", &filter, select).await
    }

    async fn find_payment(&self, intent: &IntentId) -> Result<Option<PaymentId>, Failure> {
        let request = self.client.get(&["payment_intents", &intent.0])?;
        let answer = self.client.send(RETRIEVE_INTENT, request).await?;
        if answer.status.is_success() {
            let received: wire::Intent = parse(&answer.body)?;
            let payment_id = (received.id == intent.0).then(|| received.metadata.payment_id());
            return payment_id.ok_or_else(wrong_object);
        }
        match errors::parse_error(&answer.body) {
            Some(error) if error.code.as_deref() == Some("resource_missing") => Ok(None),
            error => Err(failure(&answer, error)),
        }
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

    async fn list_refunds(&self, intent: &IntentId) -> Result<RefundList, Failure> {
        let select = |refund: wire::Refund| match &refund.payment_intent {
            Some(id) if *id == intent.0 => Ok((refund.id.clone(), Some(refund))),
            // The list of another charge contains none of our refunds, so we would refund again.
            _ => Err(wrong_object()),
        };
        let filter = [("payment_intent", intent.0.clone())];
        let refunds = self.list("GET /v1/refunds", &filter, select).await?;
        let reason = |refund: &wire::Refund| Some((refund.id.clone(), refund.pending_reason()?));
        Ok(RefundList {
            refunds: refunds.iter().map(wire::Refund::listed).collect(),
            pending_reasons: refunds.iter().filter_map(reason).collect(),
        })
    }

    async fn list_disputes(&self, intent: &IntentId) -> Result<Vec<Dispute>, Failure> {
        let select = |dispute: super::disputes::Dispute| match &dispute.payment_intent {
            Some(id) if *id == intent.0 && dispute.is_inquiry() => Ok((dispute.id, None)),
            Some(id) if *id == intent.0 => {
                let dispute = dispute
                    .into_domain()
                    .ok_or_else(|| unreadable("a dispute"))?;
                Ok((dispute.id.clone(), Some(dispute)))
            }
            _ => Err(wrong_object()),
        };
        let filter = [("payment_intent", intent.0.clone())];
        self.list("GET /v1/disputes", &filter, select).await
    }

    async fn list_events(&self, since: OffsetDateTime) -> Result<Vec<ProcessorEvent>, Failure> {
        self.events(&EVENT_TYPES, since).await
    }

    async fn list_challenge_events(
        &self,
        since: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, Failure> {
        self.events(CHALLENGE_EVENT_TYPES, since).await
    }

    async fn call_hold(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        call: HoldCall<'_>,
    ) -> Result<HoldState, Failure> {
        holds::call(&self.client, intent, payment_id, call).await
    }
}

impl Dependency for HttpProcessor {
    const EVERY: Duration = Duration::from_secs(10);
    /// A command is acknowledged before the processor is called.
    const IS_REQUIRED: bool = false;

    async fn check(&mut self) -> Result<(), String> {
        self.client.probe().await
    }
}

fn key(call: &str, payment_id: PaymentId, number: u32) -> String {
    match number {
        0 => format!("{call}:{payment_id}"),
        n => format!("{call}:{payment_id}:r{n}"),
    }
}
