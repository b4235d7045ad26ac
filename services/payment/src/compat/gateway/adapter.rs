//! Lets the worker call any implementation of the released port.

use std::ops::Range;

use time::OffsetDateTime;

use super::{
    failure::Failure,
    port::{Gateway, IntentOptions, NewIntent},
};
use crate::{
    compat::dispute::DisputeDetails,
    domain::{PaymentId, ProcessorEvent, RefundList, disputes::dispute::Dispute},
    gateway::{
        CardKind, CardProcessor, CreatedRefund, HoldCall, HoldState, Intent, IntentId,
        IntentRequest, Intervals, NewRefund, ProcessorFailure,
    },
};

impl<G: Gateway> CardProcessor for G {
    fn intervals(&self) -> Intervals {
        Gateway::intervals(self)
    }

    async fn create_intent(&self, intent: &IntentRequest<'_>) -> Result<Intent, ProcessorFailure> {
        let new = NewIntent {
            payment_id: intent.payment_id,
            amount: intent.amount,
            payment_method: intent.payment_method.clone(),
            key_number: intent.key_number,
        };
        let options = IntentOptions {
            is_hold: intent.is_hold,
            reference: intent.reference,
        };
        Gateway::create_intent_with(self, &new, options)
            .await
            .map_err(Failure::into_live)
    }

    async fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        card: CardKind<'_>,
    ) -> Result<Intent, ProcessorFailure> {
        match card {
            CardKind::OneTime => Gateway::confirm_intent(self, intent, payment_id, key_number)
                .await
                .map_err(Failure::into_live),
            CardKind::Token(token) => {
                Gateway::confirm_token(self, intent, payment_id, key_number, token)
                    .await
                    .map_err(Failure::into_live)
            }
            CardKind::Saved => Gateway::confirm_saved_card(self, intent, payment_id, key_number)
                .await
                .map_err(Failure::into_live),
        }
    }

    async fn list_refunds(&self, intent: &IntentId) -> Result<RefundList, ProcessorFailure> {
        Gateway::list_refund_details(self, intent)
            .await
            .map_err(Failure::into_live)
    }

    async fn list_disputes(&self, intent: &IntentId) -> Result<Vec<Dispute>, ProcessorFailure> {
        let listed = Gateway::list_dispute_details(self, intent).await;
        let listed = listed.map_err(Failure::into_live)?;
        Ok(listed.into_iter().map(DisputeDetails::into_live).collect())
    }

    async fn call_hold(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        call: HoldCall<'_>,
    ) -> Result<HoldState, ProcessorFailure> {
        Gateway::call_hold(self, intent, payment_id, call)
            .await
            .map_err(Failure::into_live)
    }

    async fn cancel_intent(&self, intent: &IntentId) -> Result<Intent, ProcessorFailure> {
        Gateway::cancel_intent(self, intent)
            .await
            .map_err(Failure::into_live)
    }

    async fn retrieve_intent(&self, intent: &IntentId) -> Result<Intent, ProcessorFailure> {
        Gateway::retrieve_intent(self, intent)
            .await
            .map_err(Failure::into_live)
    }

    async fn find_intents(
        &self,
        payment_id: PaymentId,
        created: Range<OffsetDateTime>,
    ) -> Result<Vec<Intent>, ProcessorFailure> {
        Gateway::find_intents(self, payment_id, created)
            .await
            .map_err(Failure::into_live)
    }

    async fn find_payment(&self, intent: &IntentId) -> Result<Option<PaymentId>, ProcessorFailure> {
        Gateway::find_payment(self, intent)
            .await
            .map_err(Failure::into_live)
    }

    async fn create_refund(&self, refund: &NewRefund) -> Result<CreatedRefund, ProcessorFailure> {
        Gateway::create_refund(self, refund)
            .await
            .map_err(Failure::into_live)
    }

    async fn list_events(
        &self,
        since: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, ProcessorFailure> {
        Gateway::list_events(self, since)
            .await
            .map_err(Failure::into_live)
    }

    async fn list_challenge_events(
        &self,
        since: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, ProcessorFailure> {
        Gateway::list_challenge_events(self, since)
            .await
            .map_err(Failure::into_live)
    }
}
