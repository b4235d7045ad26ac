//! An operator's request to check a payment. It is queued like an event of the processor, so it survives a restart
//! and is repeated until it succeeds.

use tercet_payment_model::recovery::REQUESTED_CHECK;

use crate::{
    app::{App, Error},
    domain::{EventId, PaymentId, ProcessorEvent},
};

impl App {
    /// `false`: nothing was captured, so there is nothing to check.
    pub(crate) async fn request_check(&self, id: PaymentId) -> Result<bool, Error> {
        let payment = self.load_payment(id).await?.payment;
        let intent_id = payment.gateway_intent_id;
        let Some(intent_id) = intent_id.filter(|_| payment.captured_minor > 0) else {
            return Ok(false);
        };
        self.receive_event(ProcessorEvent {
            id: format!("check_{}", EventId::new()),
            kind: REQUESTED_CHECK.to_owned(),
            intent_id,
            payment_id: Some(id),
            created_at: payment.updated_at,
        })
        .await
    }
}
