//! Events about orders: domain → event for the outbox.

use prost::Name;
use serde::Serialize;
use serde_json::Value;
use tercet_contracts::{
    command::{CORRELATION_ID_HEADER, SAGA_ID_HEADER},
    current::events::v1 as current,
    events::v1::{
        MissingLine, OrderCancelRefused, OrderCancelled, OrderCancelling, OrderConfirmed,
        OrderPlaced, OrderRefundFailed, OrderRefundResolved, OrderStuck, PricedLine,
    },
    message,
};
use tercet_outbox::NewEvent;
use tercet_telemetry::spans;

use crate::layers::domain::{Adjustment, CancelReason, Details, EventId, Order};

pub fn placed(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
    let event = OrderPlaced {
        order_id: order.id.to_string(),
        occurred_at: None,
        customer_id: order.customer_id.as_str().to_owned(),
        currency: order.currency.to_string(),
        total_minor: order.total_minor,
        lines: order
            .lines
            .iter()
            .map(|line| PricedLine {
                sku: line.sku.to_string(),
                quantity: line.quantity,
                unit_price_minor: line.unit_price_minor,
            })
            .collect(),
    };
    new_event(order, topic, &event)
}

pub fn confirmed(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
    let event = OrderConfirmed {
        order_id: order.id.to_string(),
        occurred_at: None,
        payment_id: order.payment_id.to_string(),
        reservation_id: order.reservation_id.to_string(),
    };
    new_event(order, topic, &event)
}

pub fn cancelling(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
    let event = OrderCancelling {
        order_id: order.id.to_string(),
        occurred_at: None,
    };
    new_event(order, topic, &event)
}

/// The order stays confirmed.
pub fn cancel_refused(
    order: &Order,
    reason: String,
    topic: &str,
) -> Result<NewEvent, serde_json::Error> {
    let event = OrderCancelRefused {
        order_id: order.id.to_string(),
        occurred_at: None,
        reason,
    };
    new_event(order, topic, &event)
}

pub fn cancelled(
    order: &Order,
    reason: &CancelReason,
    topic: &str,
) -> Result<NewEvent, serde_json::Error> {
    let event = OrderCancelled {
        order_id: order.id.to_string(),
        occurred_at: None,
        reason: reason.reason.clone(),
        message: reason.message.clone(),
        missing_lines: reason
            .missing_lines
            .iter()
            .map(|line| MissingLine {
                sku: line.sku.to_string(),
                requested: line.requested,
                available: line.available,
            })
            .collect(),
    };
    new_event(order, topic, &event)
}

/// A refund failed for this `reason`, or, without one, the customer has its money.
pub fn refund_failure(
    order: &Order,
    reason: Option<String>,
    topic: &str,
) -> Result<NewEvent, serde_json::Error> {
    let (order_id, occurred_at) = (order.id.to_string(), None);
    let Some(reason) = reason else {
        return new_event(
            order,
            topic,
            &OrderRefundResolved {
                order_id,
                occurred_at,
            },
        );
    };
    new_event(
        order,
        topic,
        &OrderRefundFailed {
            order_id,
            occurred_at,
            reason,
        },
    )
}

pub(crate) fn stuck(
    order: &Order,
    step: &str,
    reason: &str,
    topic: &str,
) -> Result<NewEvent, serde_json::Error> {
    let event = OrderStuck {
        order_id: order.id.to_string(),
        occurred_at: None,
        step: step.to_owned(),
        reason: reason.to_owned(),
    };
    new_event(order, topic, &event)
}

/// Adds the fields that `OrderPlaced` has gained. Without any, the event stays as it was released.
pub(crate) fn with_details(
    mut event: NewEvent,
    details: &Details,
) -> Result<NewEvent, serde_json::Error> {
    let adjustment = |it: Adjustment| {
        message!(current::Adjustment {
            kind: it.kind,
            name: it.name,
            amount_minor: it.amount_minor,
            sku: it.sku
        })
    };
    let adjustments = details
        .adjustments
        .iter()
        .cloned()
        .map(adjustment)
        .collect();
    let added = serde_json::to_value(message!(current::OrderPlaced {
        customer_present: details.customer_present,
        adjustments
    }))?;
    if let (Value::Object(fields), Value::Object(added)) = (&mut event.payload, added) {
        fields.extend(added);
    }
    Ok(with_reference(event, &details.reference))
}

/// Every event of an order has this field.
pub(crate) fn with_reference(mut event: NewEvent, reference: &str) -> NewEvent {
    if let Value::Object(fields) = &mut event.payload
        && !reference.is_empty()
    {
        fields.insert("reference".to_owned(), reference.into());
    }
    event
}

/// The database sets `occurred_at` when the event is inserted.
pub(super) fn new_event<E: Name + Serialize>(
    order: &Order,
    topic: &str,
    event: &E,
) -> Result<NewEvent, serde_json::Error> {
    let (event_id, event_type) = (EventId::new().uuid(), E::full_name());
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
