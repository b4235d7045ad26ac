//! The steps of sagas that change this service's own database.
//!
//! They run inside the transaction that advances the saga, so the order, its event and the saga change in one commit.
//! After a crash none of them has changed, and the outcome that caused the step is delivered again.

use sqlx::PgConnection;
use tercet_order_model::shipping;
use tercet_outbox::{Appended, NewEvent, enqueue, enqueue_all};
use tercet_saga::Saga;
use tercet_saga_postgres::{LocalStep, Stuck};
use tracing::{Instrument as _, Span, info_span};

use super::{
    after_sale::balance::{self, tell_original},
    data::Local,
};
use crate::{
    domain::{CancelReason, Change, Order, OrderId, OrderState, SagaId},
    error::Error,
    outbox::{after_sale, events},
    store::orders,
};

/// A PENDING order ends as cancelled if this has a reason, and otherwise as confirmed.
struct Ending {
    id: OrderId,
    reason: Option<CancelReason>,
    span: Span,
}

/// Runs the steps of all sagas that advance in one transaction, and returns their events.
pub(super) async fn run_all<S: Saga<Local = Local>>(
    conn: &mut PgConnection,
    steps: Vec<LocalStep<'_, S>>,
    topic: &str,
) -> Result<Vec<Appended>, Error> {
    let mut endings = Vec::new();
    let mut appended = Vec::new();
    for LocalStep {
        saga, local, span, ..
    } in steps
    {
        let id = OrderId::from(saga.subject_id);
        let saga_id = SagaId::from(saga.saga_id);
        let cancelling = || info_span!(parent: span, "cancel_confirmed", tercet.order.id = %id);
        let event = match local {
            Local::ConfirmOrder => {
                let span = info_span!(parent: span, "confirm_order", tercet.order.id = %id);
                endings.push(Ending {
                    id,
                    reason: None,
                    span,
                });
                continue;
            }
            Local::CancelOrder(reason) => {
                let span = info_span!(parent: span, "cancel_order", tercet.order.id = %id);
                endings.push(Ending {
                    id,
                    reason: Some(reason),
                    span,
                });
                continue;
            }
            // `PublishRefusal` follows in the same transaction, and has the event.
            Local::MarkConfirmed => {
                orders::revert_cancel(conn, id).await?;
                continue;
            }
            Local::MarkCancelling => {
                mark_cancelling(conn, id, saga_id, topic)
                    .instrument(cancelling())
                    .await
            }
            Local::PublishRefusal { reason } => {
                publish_refusal(conn, id, reason, topic)
                    .instrument(cancelling())
                    .await
            }
            Local::MarkCancelled => {
                let cancelled = mark_cancelled(conn, id, topic);
                appended.extend(cancelled.instrument(cancelling()).await?);
                continue;
            }
            Local::CompleteReturn { .. } | Local::RefuseReturn { .. } => {
                let ended = end_return(conn, id, saga_id, local, topic);
                appended.extend(ended.instrument(span.clone()).await?);
                continue;
            }
        };
        appended.push(event?);
    }
    if !endings.is_empty() {
        appended.extend(finish_orders(conn, &endings, topic).await?);
    }
    Ok(appended)
}

/// Confirms or cancels PENDING orders. Every order comes here, so all share one statement, and so do their events.
async fn finish_orders(
    conn: &mut PgConnection,
    endings: &[Ending],
    topic: &str,
) -> Result<Vec<Appended>, Error> {
    let wanted: Vec<_> = endings
        .iter()
        .map(|ending| (ending.id, ending.reason.as_ref()))
        .collect();
    let orders = orders::finish(conn, OrderState::Pending, &wanted).await?;
    let mut new_events: Vec<NewEvent> = Vec::with_capacity(orders.len());
    for (order, ending) in orders.iter().zip(endings) {
        let event = ending.span.in_scope(|| match &order.cancel_reason {
            None => events::confirmed(order, topic),
            Some(reason) => events::cancelled(order, reason, topic),
        });
        new_events.push(event?);
    }
    let mut appended = enqueue_all(conn, new_events).await?;
    // The original has counted a replacement's units since it was placed, so a confirmation needs no lock on it.
    for order in orders
        .iter()
        .filter(|order| order.state == OrderState::Cancelled)
    {
        appended.extend(tell_original(conn, order, topic).await?);
    }
    Ok(appended)
}

pub(crate) async fn mark_cancelling(
    conn: &mut PgConnection,
    id: OrderId,
    saga_id: SagaId,
    topic: &str,
) -> Result<Appended, Error> {
    let order = orders::begin_cancel(conn, id, saga_id).await?;
    Ok(enqueue(conn, events::cancelling(&order, topic)?).await?)
}

pub(crate) async fn publish_refusal(
    conn: &mut PgConnection,
    id: OrderId,
    reason: String,
    topic: &str,
) -> Result<Appended, Error> {
    let order = orders::raise_version(conn, id).await?;
    Ok(enqueue(conn, events::cancel_refused(&order, reason, topic)?).await?)
}

pub(crate) async fn mark_cancelled(
    conn: &mut PgConnection,
    id: OrderId,
    topic: &str,
) -> Result<Vec<Appended>, Error> {
    let reason = orders::cancel_reason(conn, id).await?;
    let order = orders::cancel(conn, id, OrderState::Cancelling, &reason).await?;
    let mut appended = vec![enqueue(conn, events::cancelled(&order, &reason, topic)?).await?];
    appended.extend(tell_original(conn, &order, topic).await?);
    Ok(appended)
}

/// Ends the return that has the saga's id.
async fn end_return(
    conn: &mut PgConnection,
    id: OrderId,
    saga_id: SagaId,
    end: Local,
    topic: &str,
) -> Result<Vec<Appended>, Error> {
    let mut order = orders::lock(conn, id).await?;
    let taken = order.after_sale.find_return(saga_id.uuid()).cloned();
    let mut taken = taken.ok_or_else(|| Error::Internal("the order lacks this return".into()))?;
    match end {
        Local::CompleteReturn {
            refunded_minor,
            owed_minor,
        } => {
            taken.refunded_minor = Some(refunded_minor);
            taken.owed_minor = owed_minor;
        }
        Local::RefuseReturn { reason } => taken.refusal = Some(reason),
        _ => return Err(Error::Internal("this step ends no return".into())),
    }
    let before = order.after_sale.unaccounted_minor();
    let mut appended = vec![change_sale(conn, &mut order, Change::Return(taken), topic).await?];
    appended.extend(balance::publish(conn, &order, before, saga_id.uuid(), topic).await?);
    appended.extend(tell_original(conn, &order, topic).await?);
    Ok(appended)
}

/// Saves a change of a locked order, with its event.
pub(crate) async fn change_sale(
    conn: &mut PgConnection,
    order: &mut Order,
    change: Change,
    topic: &str,
) -> Result<Appended, Error> {
    let row = (order.id.uuid(), order.version);
    order.version += 1;
    let event = after_sale::event(order, &change, topic)?;
    order.after_sale.apply(change);
    shipping::save(conn, row, &order.units(), &order.after_sale, 1).await?;
    Ok(enqueue(conn, event).await?)
}

/// Publishes that the order's saga is stuck. An order that is missing or corrupt may be the reason, and must not keep
/// the saga from being marked.
pub(super) async fn publish_stuck(
    conn: &mut PgConnection,
    stuck: &Stuck,
    topic: &str,
) -> Result<(), Error> {
    let id = stuck.saga.subject_id.into();
    match orders::load(conn, id).await {
        Ok(Some(_)) => {}
        Err(error) if error.is_transient() => return Err(error),
        Ok(None) | Err(_) => return Ok(()),
    }
    let order = orders::raise_version(conn, id).await?;
    let event = events::stuck(&order, &stuck.step, &stuck.reason, topic)?;
    enqueue(conn, event).await?;
    Ok(())
}
