//! Converts a payment event to a message of `tercet.events.v1`: ProtoJSON and its headers.

use prost::Name;
use serde::Serialize;
use tercet_contracts::{
    command::{FINAL, INFO, outcome_headers},
    events::v1 as pb,
};
use tercet_outbox::NewEvent;
use tercet_telemetry::spans;

use crate::domain::{
    CommandRef, Dispute, DisputeState, EventId, EventKind, Money, PaymentEvent, ReplyTo,
};

const AGGREGATE: &str = "payment";

/// The event as a reply to `command`.
pub fn outcome(
    topic: &str,
    event: &PaymentEvent,
    command: &CommandRef,
) -> Result<NewEvent, serde_json::Error> {
    let outcome = match event.kind.reply_to() {
        ReplyTo::Charge | ReplyTo::Undo => FINAL,
        ReplyTo::UndoProgress | ReplyTo::Nothing => INFO,
    };
    let mut message = self::event(topic, event)?;
    message.headers.extend(outcome_headers(
        command.saga_id,
        &command.command_id,
        outcome,
    ));
    Ok(message)
}

/// The event for all consumers. The database sets its `occurredAt` when it is written.
pub fn event(topic: &str, event: &PaymentEvent) -> Result<NewEvent, serde_json::Error> {
    let (event_type, payload) = body(event)?;
    let event_id = EventId::new().uuid();
    let headers = spans::created(topic, &event_id, &event_type);
    Ok(NewEvent {
        event_id,
        aggregate_type: AGGREGATE.to_owned(),
        aggregate_id: event.payment_id.to_string(),
        aggregate_version: event.version,
        topic: topic.to_owned(),
        event_type,
        payload,
        headers,
    })
}

fn body(event: &PaymentEvent) -> Result<(String, serde_json::Value), serde_json::Error> {
    let payment_id = event.payment_id.to_string();
    let order_id = event.order_id.to_string();
    let occurred_at = None; // set by `outbox_append`, from the database's clock
    match &event.kind {
        EventKind::Charged { amount } | EventKind::CapturedLate { amount } => {
            to_json(&pb::PaymentCharged {
                payment_id,
                occurred_at,
                order_id,
                amount_minor: amount.minor(),
                currency: amount.currency().to_string(),
            })
        }
        EventKind::Declined { reason } => to_json(&pb::PaymentDeclined {
            payment_id,
            occurred_at,
            order_id,
            reason: reason.to_string(),
        }),
        EventKind::Voided { changed } => to_json(&pb::PaymentVoided {
            payment_id,
            occurred_at,
            order_id,
            changed: *changed,
        }),
        EventKind::Refunded { amount, .. } | EventKind::RefundedWithoutSaga { amount } => {
            to_json(&pb::PaymentRefunded {
                payment_id,
                occurred_at,
                order_id,
                amount_minor: amount.minor(),
                currency: amount.currency().to_string(),
                changed: !matches!(event.kind, EventKind::Refunded { changed: false, .. }),
            })
        }
        EventKind::RefundDelayed { reason } => to_json(&pb::RefundDelayed {
            payment_id,
            occurred_at,
            order_id,
            reason: reason.to_string(),
        }),
        EventKind::RefundRefused { reason, .. } => to_json(&pb::RefundRefused {
            payment_id,
            occurred_at,
            order_id,
            reason: reason.to_string(),
        }),
        EventKind::RefundFailed {
            amount,
            reason,
            owed_minor,
        } => to_json(&pb::RefundFailed {
            payment_id,
            occurred_at,
            order_id,
            amount_minor: amount.minor(),
            currency: amount.currency().to_string(),
            reason: reason.to_string(),
            owed_minor: *owed_minor,
        }),
        EventKind::FailedRefundResolved { repaid } => to_json(&pb::FailedRefundResolved {
            payment_id,
            occurred_at,
            order_id,
            repaid_minor: repaid.map_or(0, Money::minor),
            currency: repaid.map_or(String::new(), |it| it.currency().to_string()),
        }),
        EventKind::DisputeChanged(dispute) => dispute_body(payment_id, order_id, dispute),
    }
}

fn dispute_body(
    payment_id: String,
    order_id: String,
    dispute: &Dispute,
) -> Result<(String, serde_json::Value), serde_json::Error> {
    let (dispute_id, occurred_at) = (dispute.id.clone(), None);
    let (amount_minor, currency) = (dispute.amount.minor(), dispute.amount.currency());
    match dispute.state {
        DisputeState::Open => to_json(&pb::DisputeOpened {
            payment_id,
            occurred_at,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            reason: dispute.reason.to_string(),
        }),
        DisputeState::Won | DisputeState::Lost => to_json(&pb::DisputeClosed {
            payment_id,
            occurred_at,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            won: dispute.state == DisputeState::Won,
        }),
    }
}

/// The type of the message, and its ProtoJSON.
fn to_json<M: Name + Serialize>(
    message: &M,
) -> Result<(String, serde_json::Value), serde_json::Error> {
    Ok((M::full_name(), serde_json::to_value(message)?))
}
