//! Events about orders: domain → event for the outbox. Each has the order's id and its reference.
//!
//! What a saga or a payment's event causes can happen again after a restore. Those events are built by [`once`].

use prost::Name;
use serde::Serialize;
use tercet_contracts::{
    command::{CORRELATION_ID_HEADER, SAGA_ID_HEADER},
    events::v1 as pb,
};
use tercet_outbox::NewEvent;
use tercet_telemetry::spans;
use uuid::Uuid;

use crate::domain::{CancelReason, EventId, Order};

pub(crate) fn placed(order: &Order, topic: &str) -> serde_json::Result<NewEvent> {
    let replaces_order_id = order.replaces_order_id.map(|id| id.to_string());
    let event = pb::OrderPlaced {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        customer_id: order.customer_id.as_str().to_owned(),
        currency: order.currency.to_string(),
        total_minor: order.total_minor,
        lines: priced_lines(order),
        adjustments: adjustments(order),
        customer_present: order.customer_present,
        replaces_order_id: replaces_order_id.unwrap_or_default(),
        ..Default::default()
    };
    new_event(order, topic, &event)
}

pub(crate) fn confirmed(order: &Order, topic: &str) -> serde_json::Result<NewEvent> {
    let event = pb::OrderConfirmed {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        payment_id: order.payment_id.to_string(),
        reservation_id: order.reservation_id.to_string(),
        customer_id: order.customer_id.as_str().to_owned(),
        currency: order.currency.to_string(),
        total_minor: order.total_minor,
        lines: priced_lines(order),
        adjustments: adjustments(order),
        ..Default::default()
    };
    once(order, order.id.uuid(), topic, &event)
}

fn priced_lines(order: &Order) -> Vec<pb::PricedLine> {
    let lines = order.lines.iter().map(|line| pb::PricedLine {
        sku: line.sku.to_string(),
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
    });
    lines.collect()
}

fn adjustments(order: &Order) -> Vec<pb::Adjustment> {
    let adjustments = order.adjustments.iter().map(|adjustment| pb::Adjustment {
        kind: adjustment.kind.clone(),
        name: adjustment.name.clone(),
        amount_minor: adjustment.amount_minor,
        sku: adjustment.sku.clone(),
    });
    adjustments.collect()
}

pub(crate) fn cancelling(order: &Order, topic: &str) -> serde_json::Result<NewEvent> {
    let event = pb::OrderCancelling {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        ..Default::default()
    };
    once(order, order.latest_saga_id().uuid(), topic, &event)
}

/// The order stays confirmed.
pub(crate) fn cancel_refused(
    order: &Order,
    reason: String,
    topic: &str,
) -> serde_json::Result<NewEvent> {
    let event = pb::OrderCancelRefused {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        reason,
        ..Default::default()
    };
    once(order, order.latest_saga_id().uuid(), topic, &event)
}

pub(crate) fn cancelled(
    order: &Order,
    reason: &CancelReason,
    topic: &str,
) -> serde_json::Result<NewEvent> {
    let missing_lines = reason.missing_lines.iter().map(|line| pb::MissingLine {
        sku: line.sku.to_string(),
        requested: line.requested,
        available: line.available,
    });
    let event = pb::OrderCancelled {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        reason: reason.reason.clone(),
        message: reason.message.clone(),
        missing_lines: missing_lines.collect(),
        ..Default::default()
    };
    once(order, order.id.uuid(), topic, &event)
}

/// A refund has failed, or, if the order has no such flag any more, the customer has the money. `cause` is the
/// payment's event, also for the next.
pub(crate) fn refund_failure(
    order: &Order,
    cause: Uuid,
    topic: &str,
) -> serde_json::Result<NewEvent> {
    let order_id = order.id.to_string();
    let reference = order.published_reference();
    let Some(reason) = order.refund_failure.clone() else {
        let event = pb::OrderRefundResolved {
            order_id,
            reference,
            ..Default::default()
        };
        return once(order, cause, topic, &event);
    };
    let event = pb::OrderRefundFailed {
        order_id,
        reference,
        reason,
        ..Default::default()
    };
    once(order, cause, topic, &event)
}

pub(crate) fn payment_withdrawn(
    order: &Order,
    cause: Uuid,
    topic: &str,
) -> serde_json::Result<NewEvent> {
    let event = pb::OrderPaymentWithdrawn {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        withdrawn_minor: order.after_sale.unaccounted_minor(),
        currency: order.currency.to_string(),
        ..Default::default()
    };
    once(order, cause, topic, &event)
}

pub(crate) fn stuck(
    order: &Order,
    step: &str,
    reason: &str,
    topic: &str,
) -> serde_json::Result<NewEvent> {
    let event = pb::OrderStuck {
        order_id: order.id.to_string(),
        reference: order.published_reference(),
        step: step.to_owned(),
        reason: reason.to_owned(),
        ..Default::default()
    };
    new_event(order, topic, &event)
}

/// An event of which the order has one for each `subject`. It has the same id however often it is built.
pub(super) fn once<E: Name + Serialize>(
    order: &Order,
    subject: Uuid,
    topic: &str,
    event: &E,
) -> serde_json::Result<NewEvent> {
    let id = EventId::of_fact(order.id.uuid(), &E::full_name(), subject);
    with_id(id, order, topic, event)
}

pub(super) fn new_event<E: Name + Serialize>(
    order: &Order,
    topic: &str,
    event: &E,
) -> serde_json::Result<NewEvent> {
    with_id(EventId::new(), order, topic, event)
}

/// The database sets `occurred_at` when the event is inserted.
fn with_id<E: Name + Serialize>(
    id: EventId,
    order: &Order,
    topic: &str,
    event: &E,
) -> serde_json::Result<NewEvent> {
    let event_id = id.uuid();
    let event_type = E::full_name();
    let saga_id = order.latest_saga_id().to_string();
    let mut headers = spans::created(topic, &event_id, &event_type);
    headers.insert(SAGA_ID_HEADER.to_owned(), saga_id.clone());
    headers.insert(CORRELATION_ID_HEADER.to_owned(), saga_id);
    Ok(NewEvent {
        event_id,
        aggregate_type: tercet_order_model::MODEL.aggregate_type.to_owned(),
        aggregate_id: order.id.to_string(),
        aggregate_version: order.version,
        topic: topic.to_owned(),
        event_type,
        payload: serde_json::to_value(event)?,
        headers,
    })
}
