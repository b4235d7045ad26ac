//! The steps of sagas that change this service's own database. They run inside the transition's
//! transaction, so the order, its event and the saga change in one commit.

use sqlx::PgConnection;
use tercet_order_model::shipping;
use tercet_outbox::{Appended, NewEvent, enqueue, enqueue_all};
use tercet_saga::Saga;
use tercet_saga_postgres::{BoxError, LocalStep, Stuck};
use tracing::info_span;

use super::{cancel_order, place_order, return_lines};
use crate::layers::{
    domain::{Change, OrderId, OrderState, SagaId, Sale},
    messaging::{after_sale, events},
    store::orders,
};

/// Confirms or cancels PENDING orders. All orders share one statement, and so do all events.
pub(super) async fn place_order<S: Saga<Local = place_order::Local>>(
    conn: &mut PgConnection,
    steps: Vec<LocalStep<'_, S>>,
    id_and_reference: fn(&S::Data) -> (OrderId, &str),
    topic: &str,
) -> Result<Vec<Appended>, BoxError> {
    let (mut endings, mut spans) = (Vec::new(), Vec::new());
    for step in &steps {
        let (id, reference) = id_and_reference(step.data);
        let (reason, span) = match &step.local {
            place_order::Local::ConfirmOrder => (
                None,
                info_span!(parent: step.span, "confirm_order", tercet.order.id = %id),
            ),
            place_order::Local::CancelOrder(reason) => (
                Some(reason),
                info_span!(parent: step.span, "cancel_order", tercet.order.id = %id),
            ),
        };
        endings.push((id, reason));
        spans.push((span, reference));
    }
    let orders = orders::finish(conn, OrderState::Pending, &endings).await?;
    let mut new_events = Vec::with_capacity(orders.len());
    for (order, (span, reference)) in orders.iter().zip(&spans) {
        let event = span.in_scope(|| match &order.cancel_reason {
            None => events::confirmed(order, topic),
            Some(reason) => events::cancelled(order, reason, topic),
        })?;
        new_events.push(events::with_reference(event, reference));
    }
    Ok(enqueue_all(conn, new_events).await?)
}

/// Cancels a CONFIRMED order, in several steps.
pub(crate) async fn cancel_order(
    conn: &mut PgConnection,
    (id, saga_id): (OrderId, SagaId),
    local: cancel_order::Local,
    topic: &str,
) -> Result<(), BoxError> {
    let event = match local {
        cancel_order::Local::MarkCancelling => {
            let order = orders::begin_cancel(conn, id, saga_id).await?;
            events::cancelling(&order, topic)?
        }
        // `PublishRefusal` follows in the same transaction and publishes the event.
        cancel_order::Local::MarkConfirmed => return Ok(orders::revert_cancel(conn, id).await?),
        cancel_order::Local::PublishRefusal(reason) => {
            let order = orders::raise_version(conn, id).await?;
            events::cancel_refused(&order, reason, topic)?
        }
        cancel_order::Local::MarkCancelled => {
            let reason = orders::cancel_reason(conn, id).await?;
            let order = orders::cancel(conn, id, OrderState::Cancelling, &reason).await?;
            events::cancelled(&order, &reason, topic)?
        }
    };
    publish(conn, id, event).await?;
    Ok(())
}

/// Completes or refuses the return that has the saga's id.
pub(super) async fn end_return(
    conn: &mut PgConnection,
    (id, saga_id): (OrderId, SagaId),
    result: return_lines::Local,
    topic: &str,
) -> Result<(), BoxError> {
    let mut sale = orders::lock_sale(conn, id)
        .await?
        .ok_or("the order does not exist")?;
    let mut ended = sale
        .after()
        .find_return(saga_id.uuid())
        .ok_or("the order lacks this return")?
        .clone();
    match result {
        Ok(minor) => ended.refunded_minor = Some(minor),
        Err(reason) => ended.refusal = Some(reason),
    }
    change_sale(conn, &mut sale, Change::Return(ended), topic).await
}

/// Saves a change of a locked order, with its event.
pub(crate) async fn change_sale<E>(
    conn: &mut PgConnection,
    sale: &mut Sale,
    change: Change,
    topic: &str,
) -> Result<(), E>
where
    E: From<sqlx::Error> + From<serde_json::Error> + From<tercet_outbox::Error>,
{
    let row = (sale.order.id.uuid(), sale.order.version);
    sale.order.version += 1;
    let event = after_sale::event(sale, &change, topic)?;
    sale.details.after_sale.apply(change);
    shipping::save(conn, row, &sale.order.units(), sale.after(), 1).await?;
    enqueue(conn, event).await?;
    Ok(())
}

/// Publishes that the order's saga is stuck. An order that is missing or corrupt may be the reason, and must not keep
/// the saga from being marked.
pub(super) async fn publish_stuck(
    conn: &mut PgConnection,
    stuck: &Stuck,
    topic: &str,
) -> Result<(), BoxError> {
    let id = stuck.saga.subject_id.into();
    match orders::load(conn, id).await {
        Ok(Some(_)) => {}
        Err(error) if error.is_transient() => return Err(error.into()),
        Ok(None) | Err(_) => return Ok(()),
    }
    let order = orders::raise_version(conn, id).await?;
    let event = events::stuck(&order, &stuck.step, &stuck.reason, topic)?;
    publish(conn, id, event).await?;
    Ok(())
}

/// Enqueues an event with the order's reference.
pub(super) async fn publish(
    conn: &mut PgConnection,
    id: OrderId,
    event: NewEvent,
) -> Result<Appended, BoxError> {
    let reference = orders::reference(conn, id).await?;
    Ok(enqueue(conn, events::with_reference(event, &reference)).await?)
}
