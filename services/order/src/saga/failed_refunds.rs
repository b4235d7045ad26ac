//! A refund can fail weeks after its saga has finished. The payment's events then mark the order, and clear the
//! mark when the customer has the money. The payment's version orders them, so no inbox row is needed.

use sqlx::PgPool;
use tercet_contracts::current::events::v1 as pb;
use tercet_crash_point::commit;
use tercet_inbox::{BoxError, Envelope, HandleError, Handled};
use tercet_outbox::{Wake, enqueue};
use tercet_service_kit::owned;
use uuid::Uuid;

use super::table::is;
use crate::layers::{
    domain::{OrderId, PaymentId},
    messaging::events,
    store::orders::{self, RefundFailure},
};

/// Applies those events to their orders.
#[derive(Clone, Debug)]
pub struct FailedRefunds {
    pub pool: PgPool,
    pub order_topic: String,
    pub wake: Wake,
}

impl FailedRefunds {
    pub(super) async fn handle(&self, envelope: &Envelope) -> Result<Handled, HandleError> {
        let Some(failure) = read(envelope).map_err(HandleError::Poison)? else {
            return Ok(Handled::Skipped);
        };
        let cause = envelope.ce_id().unwrap_or_else(Uuid::now_v7);
        let this = self.clone();
        let saved = owned(async move { this.save(&failure, cause).await }).await;
        let saved = saved.unwrap_or_else(|aborted| Err(aborted.into()));
        saved.map_err(HandleError::Transient)?;
        Ok(Handled::Done)
    }

    async fn save(&self, failure: &RefundFailure, cause: Uuid) -> Result<(), BoxError> {
        let mut tx = self.pool.begin().await?;
        let saved = async {
            let Some(order) = orders::set_refund_failure(&mut tx, failure).await? else {
                return Ok(None);
            };
            let event = events::refund_failure(&order, cause, &self.order_topic)?;
            Ok::<_, BoxError>(Some(enqueue(&mut tx, event).await?))
        };
        let saved = saved.await;
        let event = commit("order.refund_failure", tx, saved).await?;
        self.wake.committed(Vec::from_iter(event));
        Ok(())
    }
}

/// `None` for any other event.
fn read(envelope: &Envelope) -> Result<Option<RefundFailure>, BoxError> {
    let (order_id, payment_id, reason) = match envelope.ce_type().unwrap_or_default() {
        name if is::<pb::RefundFailed>(name) => {
            let event: pb::RefundFailed = serde_json::from_slice(&envelope.payload)?;
            if !is_reason(&event.reason) {
                return Err("the reason is not an UPPER_SNAKE code".into());
            }
            if event.owed_minor == 0 {
                return Ok(None);
            }
            (event.order_id, event.payment_id, Some(event.reason))
        }
        name if is::<pb::FailedRefundResolved>(name) => {
            let event: pb::FailedRefundResolved = serde_json::from_slice(&envelope.payload)?;
            (event.order_id, event.payment_id, None)
        }
        _ => return Ok(None),
    };
    let version = envelope.aggregate_version();
    Ok(Some(RefundFailure {
        order_id: OrderId::parse(&order_id)?,
        payment_id: PaymentId::parse(&payment_id)?,
        payment_version: version.ok_or("ce_aggregateversion is missing or not a number")?,
        reason,
    }))
}

fn is_reason(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_';
    (1..=63).contains(&text.len()) && text.bytes().all(is_allowed)
}
