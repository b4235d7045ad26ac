//! Money can leave a payment without a return or a cancellation: by a dispute, or by a refund that the order has not
//! asked for. The warehouse must know that before it packs.
//!
//! Each payment event that can change the amount states it, and the order keeps that of the highest version. So an
//! event that comes again after a crash changes nothing, and no inbox row is needed.

use sqlx::PgConnection;
use tercet_contracts::current::events::v1 as pb;
use tercet_crash_point::commit;
use tercet_inbox::{BoxError, Envelope, HandleError};
use tercet_order_model::saga::steps::REFUND_RETURN;
use tercet_outbox::{Appended, enqueue};
use tercet_service_kit::owned;
use uuid::Uuid;

use super::{failed_refunds::FailedRefunds, table::is};
use crate::layers::{
    domain::{OrderId, OrderState, PaymentId},
    error::Error,
    messaging::events,
    store::orders,
};

#[derive(Clone, Copy, Debug)]
struct Withdrawal {
    event_id: Uuid,
    order_id: OrderId,
    payment_id: PaymentId,
    payment_version: i64,
    withdrawn_minor: i64,
}

/// Returns whether the event states the amount.
pub(super) async fn handle(
    store: &FailedRefunds,
    envelope: &Envelope,
) -> Result<bool, HandleError> {
    let Some(withdrawal) = read(envelope).map_err(HandleError::Poison)? else {
        return Ok(false);
    };
    let store = store.clone();
    let saved = owned(async move { save(&store, withdrawal).await }).await;
    let saved = saved.unwrap_or_else(|aborted| Err(aborted.into()));
    saved.map_err(HandleError::Transient)?;
    Ok(true)
}

async fn save(store: &FailedRefunds, withdrawal: Withdrawal) -> Result<(), BoxError> {
    let mut tx = store.pool.begin().await?;
    let saved = apply(&mut tx, withdrawal, &store.order_topic).await;
    let event = commit("order.withdrawal", tx, saved).await?;
    store.wake.committed(Vec::from_iter(event));
    Ok(())
}

async fn apply(
    conn: &mut PgConnection,
    withdrawal: Withdrawal,
    topic: &str,
) -> Result<Option<Appended>, BoxError> {
    let mut order = match orders::lock(conn, withdrawal.order_id).await {
        // An order that is archived or corrupt must not stop the events of others.
        Err(Error::OrderNotFound(_) | Error::Corrupt { .. }) => return Ok(None),
        found => found?,
    };
    let sale = &mut order.after_sale;
    if order.payment_id != withdrawal.payment_id
        || order.state == OrderState::Cancelled
        || withdrawal.payment_version <= sale.withdrawn_version
    {
        return Ok(None);
    }
    let has_changed = sale.withdrawn_minor != withdrawal.withdrawn_minor;
    sale.withdrawn_minor = withdrawal.withdrawn_minor;
    sale.withdrawn_version = withdrawal.payment_version;
    orders::save_withdrawn(conn, &order).await?;
    if !has_changed {
        return Ok(None);
    }
    let order = orders::raise_version(conn, order.id).await?;
    let event = events::payment_withdrawn(&order, withdrawal.event_id, topic)?;
    Ok(Some(enqueue(conn, event).await?))
}

/// `None` for any other event. Of the replies only a return's counts: the others end with a cancelled order.
fn read(envelope: &Envelope) -> Result<Option<Withdrawal>, BoxError> {
    let step = envelope.command_id().map(|id| id.split(':').nth(1));
    if step.is_some_and(|step| step != Some(REFUND_RETURN)) {
        return Ok(None);
    }
    macro_rules! fields {
        ($($name:ident),+) => {
            match envelope.ce_type().unwrap_or_default() {
                $(name if is::<pb::$name>(name) => {
                    let event: pb::$name = serde_json::from_slice(&envelope.payload)?;
                    (event.order_id, event.payment_id, event.withdrawn_minor)
                })+
                _ => return Ok(None),
            }
        };
    }
    let (order_id, payment_id, withdrawn_minor) = fields!(
        DisputeOpened,
        DisputeClosed,
        PaymentRefunded,
        RefundFailed,
        FailedRefundResolved
    );
    if withdrawn_minor < 0 {
        return Err("withdrawnMinor is negative".into());
    }
    let ids = (OrderId::parse(&order_id), PaymentId::parse(&payment_id));
    match (ids, envelope.aggregate_version()) {
        ((Ok(order_id), Ok(payment_id)), Some(payment_version)) => Ok(Some(Withdrawal {
            event_id: envelope.ce_id().unwrap_or_else(Uuid::now_v7),
            order_id,
            payment_id,
            payment_version,
            withdrawn_minor,
        })),
        // A participant that reports no withdrawals needs neither the ids nor the version.
        _ if withdrawn_minor == 0 => Ok(None),
        _ => Err("orderId, paymentId or ce_aggregateversion is missing or invalid".into()),
    }
}
