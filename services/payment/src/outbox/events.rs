//! Converts a payment event to a message of `tercet.events.v1`, as ProtoJSON.
//!
//! `occurred_at` is left empty: the outbox sets it from the database's clock.

use tercet_contracts::events::v1 as pb;
use tercet_participant::protocol::to_json;
use tercet_participant::{Error, Event};
use tercet_payment_model::MODEL;

use crate::domain::{
    Currency, DisputeState, Money, Reason,
    disputes::dispute::Dispute,
    event::{EventKind, PaymentEvent},
};

const AGGREGATE: &str = MODEL.aggregate_type;

/// The event's type and its payload.
type Body = (String, serde_json::Value);

pub(crate) fn event(event: &PaymentEvent) -> Result<Event, Error> {
    let (event_type, payload) = body(event)?;
    Ok(Event::new(
        AGGREGATE,
        event.payment_id,
        event.version,
        event_type,
        payload,
    ))
}

fn body(event: &PaymentEvent) -> Result<Body, serde_json::Error> {
    let payment_id = event.payment_id.to_string();
    let order_id = event.order_id.to_string();
    match &event.kind {
        EventKind::Challenged => to_json(&pb::PaymentChallenged {
            payment_id,
            order_id,
            ..Default::default()
        }),
        EventKind::Held { amount } => held_body(event, *amount),
        EventKind::Charged { amount } | EventKind::CapturedLate { amount } => {
            to_json(&pb::PaymentCharged {
                payment_id,
                order_id,
                amount_minor: amount.minor(),
                currency: amount.currency().to_string(),
                ..Default::default()
            })
        }
        EventKind::Declined { reason } => to_json(&pb::PaymentDeclined {
            payment_id,
            order_id,
            reason: reason.to_string(),
            ..Default::default()
        }),
        EventKind::Voided { changed } => to_json(&pb::PaymentVoided {
            payment_id,
            order_id,
            changed: *changed,
            ..Default::default()
        }),
        EventKind::Refunded { amount, changed } => {
            refunded_body(event, amount.minor(), amount.currency(), *changed, 0)
        }
        EventKind::RefundedWithoutSaga { amount } => {
            refunded_body(event, amount.minor(), amount.currency(), true, 0)
        }
        EventKind::ReturnCompleted {
            refunded,
            changed,
            owed_minor,
        } => refunded_body(
            event,
            refunded.minor,
            refunded.currency,
            *changed,
            *owed_minor,
        ),
        EventKind::RefundDelayed { reason } => to_json(&pb::RefundDelayed {
            payment_id,
            order_id,
            reason: reason.to_string(),
            ..Default::default()
        }),
        EventKind::RefundRefused { reason, .. } => to_json(&pb::RefundRefused {
            payment_id,
            order_id,
            reason: reason.to_string(),
            ..Default::default()
        }),
        EventKind::RefundFailed {
            amount,
            reason,
            owed_minor,
        } => failed_body(event, *amount, reason, *owed_minor),
        EventKind::FailedRefundResolved { repaid } => resolved_body(event, *repaid),
        EventKind::DisputeChanged(dispute) => dispute_body(event, dispute),
        EventKind::PendingChanged(pending) => pending_body(event, *pending),
    }
}

fn totals(event: &PaymentEvent) -> pb::RefundTotals {
    pb::RefundTotals {
        paid_back_minor: event.balance.paid_back(),
        owed_minor: event.balance.owed,
        version: event.version,
    }
}

fn pending_body(
    event: &PaymentEvent,
    pending: tercet_money::Money,
) -> Result<Body, serde_json::Error> {
    to_json(&pb::PendingRefundsChanged {
        payment_id: event.payment_id.to_string(),
        order_id: event.order_id.to_string(),
        amount_minor: pending.minor,
        currency: pending.currency.to_string(),
        withdrawn_minor: event.balance.withdrawn(),
        totals: Some(totals(event)),
        ..Default::default()
    })
}

fn failed_body(
    event: &PaymentEvent,
    amount: Money,
    reason: &Reason,
    owed_minor: i64,
) -> Result<Body, serde_json::Error> {
    to_json(&pb::RefundFailed {
        payment_id: event.payment_id.to_string(),
        order_id: event.order_id.to_string(),
        amount_minor: amount.minor(),
        currency: amount.currency().to_string(),
        reason: reason.to_string(),
        owed_minor,
        withdrawn_minor: event.balance.withdrawn(),
        totals: Some(totals(event)),
        credited_minor: event.balance.credited(),
        ..Default::default()
    })
}

fn resolved_body(event: &PaymentEvent, repaid: Option<Money>) -> Result<Body, serde_json::Error> {
    to_json(&pb::FailedRefundResolved {
        payment_id: event.payment_id.to_string(),
        order_id: event.order_id.to_string(),
        repaid_minor: repaid.map_or(0, Money::minor),
        currency: repaid.map_or(String::new(), |amount| amount.currency().to_string()),
        withdrawn_minor: event.balance.withdrawn(),
        totals: Some(totals(event)),
        ..Default::default()
    })
}

fn held_body(event: &PaymentEvent, amount: Money) -> Result<Body, serde_json::Error> {
    to_json(&pb::PaymentHeld {
        payment_id: event.payment_id.to_string(),
        order_id: event.order_id.to_string(),
        amount_minor: amount.minor(),
        currency: amount.currency().to_string(),
        ..Default::default()
    })
}

fn refunded_body(
    event: &PaymentEvent,
    amount_minor: i64,
    currency: Currency,
    changed: bool,
    owed_minor: i64,
) -> Result<Body, serde_json::Error> {
    to_json(&pb::PaymentRefunded {
        payment_id: event.payment_id.to_string(),
        order_id: event.order_id.to_string(),
        amount_minor,
        currency: currency.to_string(),
        changed,
        owed_minor,
        withdrawn_minor: event.balance.withdrawn(),
        totals: Some(totals(event)),
        credited_minor: event.balance.credited(),
        ..Default::default()
    })
}

fn dispute_body(event: &PaymentEvent, dispute: &Dispute) -> Result<Body, serde_json::Error> {
    let payment_id = event.payment_id.to_string();
    let order_id = event.order_id.to_string();
    let dispute_id = dispute.id.clone();
    let amount_minor = dispute.amount.minor();
    let currency = dispute.amount.currency();
    match dispute.state {
        DisputeState::Open => to_json(&pb::DisputeOpened {
            payment_id,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            reason: dispute.reason.to_string(),
            withdrawn_minor: event.balance.withdrawn(),
            totals: Some(totals(event)),
            ..Default::default()
        }),
        DisputeState::Won | DisputeState::Lost => to_json(&pb::DisputeClosed {
            payment_id,
            order_id,
            dispute_id,
            amount_minor,
            currency: currency.to_string(),
            won: dispute.state == DisputeState::Won,
            withdrawn_minor: event.balance.withdrawn(),
            totals: Some(totals(event)),
            ..Default::default()
        }),
    }
}
