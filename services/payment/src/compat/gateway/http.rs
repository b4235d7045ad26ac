//! The HTTP adapter behind the released port.

use std::{ops::Range, time::Duration};

use secrecy::SecretString;
use tercet_admin::ExternalIds;
use tercet_connect::{Invalid, Variables};
use tercet_service_kit::startup::Dependency;
use time::OffsetDateTime;

use super::{
    failure::Failure,
    port::{Gateway, IntentOptions, NewIntent},
};
use crate::{
    compat::dispute::{Dispute, DisputeDetails},
    domain::{ListedRefund, PaymentId, PaymentMethod, ProcessorEvent, RefundList},
    gateway::{
        CardKind, CardProcessor as _, CreatedRefund, HoldCall, HoldState, HttpProcessor, Intent,
        IntentId, IntentRequest, Intervals, InvalidGateway, NewRefund,
    },
};

/// The processor at one URL.
#[derive(Debug, Clone)]
pub struct HttpGateway(HttpProcessor);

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
        HttpProcessor::new(base, key, timeout, variables).map(Self)
    }
}

impl Gateway for HttpGateway {
    fn intervals(&self) -> Intervals {
        self.0.intervals()
    }

    async fn create_intent(&self, intent: &NewIntent) -> Result<Intent, Failure> {
        self.create_intent_with(intent, IntentOptions::default())
            .await
    }

    async fn create_intent_with(
        &self,
        intent: &NewIntent,
        options: IntentOptions<'_>,
    ) -> Result<Intent, Failure> {
        let request = IntentRequest {
            payment_id: intent.payment_id,
            amount: intent.amount,
            payment_method: intent.payment_method.clone(),
            key_number: intent.key_number,
            is_hold: options.is_hold,
            reference: options.reference,
        };
        self.0
            .create_intent(&request)
            .await
            .map_err(Failure::from_live)
    }

    async fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
    ) -> Result<Intent, Failure> {
        self.0
            .confirm_intent(intent, payment_id, key_number, CardKind::OneTime)
            .await
            .map_err(Failure::from_live)
    }

    async fn confirm_saved_card(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
    ) -> Result<Intent, Failure> {
        self.0
            .confirm_intent(intent, payment_id, key_number, CardKind::Saved)
            .await
            .map_err(Failure::from_live)
    }

    async fn confirm_token(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        token: &PaymentMethod,
    ) -> Result<Intent, Failure> {
        self.0
            .confirm_intent(intent, payment_id, key_number, CardKind::Token(token))
            .await
            .map_err(Failure::from_live)
    }

    async fn list_refunds(&self, intent: &IntentId) -> Result<Vec<ListedRefund>, Failure> {
        Ok(self.list_refund_details(intent).await?.refunds)
    }

    async fn list_refund_details(&self, intent: &IntentId) -> Result<RefundList, Failure> {
        self.0
            .list_refunds(intent)
            .await
            .map_err(Failure::from_live)
    }

    async fn list_disputes(&self, intent: &IntentId) -> Result<Vec<Dispute>, Failure> {
        let listed = self.list_dispute_details(intent).await?.into_iter();
        let moving = listed.filter(|details| !details.movements.is_empty());
        Ok(moving.map(|details| details.dispute).collect())
    }

    async fn list_dispute_details(
        &self,
        intent: &IntentId,
    ) -> Result<Vec<DisputeDetails>, Failure> {
        let listed = self.0.list_disputes(intent).await;
        let listed = listed.map_err(Failure::from_live)?;
        Ok(listed.into_iter().map(DisputeDetails::from_live).collect())
    }

    async fn call_hold(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        call: HoldCall<'_>,
    ) -> Result<HoldState, Failure> {
        self.0
            .call_hold(intent, payment_id, call)
            .await
            .map_err(Failure::from_live)
    }

    async fn cancel_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        self.0
            .cancel_intent(intent)
            .await
            .map_err(Failure::from_live)
    }

    async fn retrieve_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        self.0
            .retrieve_intent(intent)
            .await
            .map_err(Failure::from_live)
    }

    async fn find_intents(
        &self,
        payment_id: PaymentId,
        created: Range<OffsetDateTime>,
    ) -> Result<Vec<Intent>, Failure> {
        self.0
            .find_intents(payment_id, created)
            .await
            .map_err(Failure::from_live)
    }

    async fn find_payment(&self, intent: &IntentId) -> Result<Option<PaymentId>, Failure> {
        self.0
            .find_payment(intent)
            .await
            .map_err(Failure::from_live)
    }

    async fn create_refund(&self, refund: &NewRefund) -> Result<CreatedRefund, Failure> {
        self.0
            .create_refund(refund)
            .await
            .map_err(Failure::from_live)
    }

    async fn list_events(&self, since: OffsetDateTime) -> Result<Vec<ProcessorEvent>, Failure> {
        self.0.list_events(since).await.map_err(Failure::from_live)
    }

    async fn list_challenge_events(
        &self,
        since: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, Failure> {
        self.0
            .list_challenge_events(since)
            .await
            .map_err(Failure::from_live)
    }
}

impl ExternalIds for HttpGateway {
    type Error = Failure;

    async fn translate(&self, id: &str) -> Result<Option<String>, Failure> {
        self.0.translate(id).await.map_err(Failure::from_live)
    }
}

impl Dependency for HttpGateway {
    const EVERY: Duration = HttpProcessor::EVERY;
    const IS_REQUIRED: bool = HttpProcessor::IS_REQUIRED;

    async fn check(&mut self) -> Result<(), String> {
        self.0.check().await
    }
}
