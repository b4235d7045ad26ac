//! Finds the payment for the processor's ID of a refund, which an operator has entered.

use tercet_admin::ExternalIds;

use super::{
    HttpProcessor,
    answer::{failure, parse, wrong_object},
};
use crate::gateway::{disputes::events::is_id, errors, port::Failure, wire};

/// The processor's ID of a refund is stored only if the refund failed or Tercet did not request it.
impl ExternalIds for HttpProcessor {
    type Error = Failure;

    /// Returns the ID of the refund's payment, or else of its intent.
    async fn translate(&self, id: &str) -> Result<Option<String>, Failure> {
        if !is_id(id, "re_") {
            return Ok(None);
        }
        let request = self.client.get(&["refunds", id])?;
        let answer = self.client.send("GET /v1/refunds/{id}", request).await?;
        if answer.status.is_success() {
            let refund: wire::Refund = parse(&answer.body)?;
            let payment_id = refund.metadata.payment_id().map(|id| id.to_string());
            let translated = (refund.id == id).then(|| payment_id.or(refund.payment_intent));
            return translated.ok_or_else(wrong_object);
        }
        match errors::parse_error(&answer.body) {
            Some(error) if error.code.as_deref() == Some("resource_missing") => Ok(None),
            error => Err(failure(&answer, error)),
        }
    }
}
