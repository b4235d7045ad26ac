//! Converts a payment event to a message of `tercet.events.v1`, as ProtoJSON.
//!
//! `occurred_at` is left empty: `outbox_append` sets it from the database's clock.

use tercet_contracts::{current::events::v1 as pb, message};
use tercet_participant::{Error, Event};
use tercet_participant_proto::to_json;
use tercet_payment_model::MODEL;

use crate::domain::{
    DisputeState, Money,
    dispute::Dispute,
    event::{EventKind, PaymentEvent},
    payment::Payment,
};

const AGGREGATE: &str = MODEL.aggregate_type;

pub fn event(event: &PaymentEvent) -> Result<Event, Error> {
    let (event_type, payload) = body(event)?;
    Ok(Event::new(
        AGGREGATE,
        event.payment_id,
        event.version,
        event_type,
        payload,
    ))
}

pub fn challenged(before: &Payment) -> Result<Event, Error> {
    let body = to_json(&message!(pb::PaymentChallenged {
        payment_id: before.id.to_string(),
        order_id: before.order_id.to_string()
    }))?;
    Ok(event_after(before, body))
}

pub fn held(before: &Payment) -> Result<Event, Error> {
    let body = to_json(&message!(pb::PaymentHeld {
        payment_id: before.id.to_string(),
        order_id: before.order_id.to_string(),
        amount_minor: before.amount.minor(),
        currency: before.amount.currency().to_string()
    }))?;
    Ok(event_after(before, body))
}

/// The outcome of a return that had got this much before, or gets nothing.
pub fn refunded_before(before: &Payment, amount_minor: i64) -> Result<Event, Error> {
    let body = to_json(&message!(pb::PaymentRefunded {
        payment_id: before.id.to_string(),
        order_id: before.order_id.to_string(),
        amount_minor,
        currency: before.amount.currency().to_string(),
        changed: false,
    }))?;
    Ok(event_after(before, body))
}

fn event_after(before: &Payment, (name, payload): (String, serde_json::Value)) -> Event {
    Event::new(AGGREGATE, before.id, before.version + 1, name, payload)
}

fn body(event: &PaymentEvent) -> Result<(String, serde_json::Value), serde_json::Error> {
    let payment_id = event.payment_id.to_string();
    let order_id = event.order_id.to_string();
    match &event.kind {
        EventKind::Charged { amount } | EventKind::CapturedLate { amount } => {
            to_json(&message!(pb::PaymentCharged {
                payment_id,
                order_id,
                amount_minor: amount.minor(),
                currency: amount.currency().to_string(),
            }))
        }
        EventKind::Declined { reason } => to_json(&message!(pb::PaymentDeclined {
            payment_id,
            order_id,
            reason: reason.to_string(),
        })),
        EventKind::Voided { changed } => to_json(&message!(pb::PaymentVoided {
            payment_id,
            order_id,
            changed: *changed,
        })),
        EventKind::Refunded { amount, .. } | EventKind::RefundedWithoutSaga { amount } => {
            to_json(&message!(pb::PaymentRefunded {
                payment_id,
                order_id,
                amount_minor: amount.minor(),
                currency: amount.currency().to_string(),
                changed: !matches!(event.kind, EventKind::Refunded { changed: false, .. }),
            }))
        }
        EventKind::RefundDelayed { reason } => to_json(&message!(pb::RefundDelayed {
            payment_id,
            order_id,
            reason: reason.to_string(),
        })),
        EventKind::RefundRefused { reason, .. } => to_json(&message!(pb::RefundRefused {
            payment_id,
            order_id,
            reason: reason.to_string(),
        })),
        EventKind::RefundFailed {
            amount,
            reason,
            owed_minor,
        } => to_json(&message!(pb::RefundFailed {
            payment_id,
            order_id,
            amount_minor: amount.minor(),
            currency: amount.currency().to_string(),
            reason: reason.to_string(),
            owed_minor: *owed_minor,
        })),
        EventKind::FailedRefundResolved { repaid } => {
            to_json(&message!(pb::FailedRefundResolved {
                payment_id,
                order_id,
                repaid_minor: repaid.map_or(0, Money::minor),
                currency: repaid.map_or(String::new(), |amount| amount.currency().to_string()),
            }))
        }
        EventKind::DisputeChanged(dispute) => dispute_body(payment_id, order_id, dispute),
    }
}

fn dispute_body(
    payment_id: String,
    order_id: String,
    dispute: &Dispute,
) -> Result<(String, serde_json::Value), serde_json::Error> {
    let dispute_id = dispute.id.clone();
    let amount_minor = dispute.amount.minor();
    let currency = dispute.amount.currency();
    match dispute.state {
        DisputeState::Open => to_json(&message!(pb::DisputeOpened {
            payment_id,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            reason: dispute.reason.to_string(),
        })),
        DisputeState::Won | DisputeState::Lost => to_json(&message!(pb::DisputeClosed {
            payment_id,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            won: dispute.state == DisputeState::Won,
        })),
    }
}
