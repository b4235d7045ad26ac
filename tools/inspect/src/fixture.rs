//! Rows for tests: a confirmed order of one cup for 5.00 EUR, and what belongs to it.

use std::collections::BTreeMap;

use time::{Duration, OffsetDateTime, macros::datetime};
use uuid::Uuid;

use crate::records::{Event, Order, Payment, Pending, Reservation, Saga, When};

pub(crate) const NOW: OffsetDateTime = datetime!(2026-11-30 14:03:20 UTC);
pub(crate) const ORDER: Uuid = Uuid::from_u128(1);
pub(crate) const SAGA: Uuid = Uuid::from_u128(2);
pub(crate) const PAYMENT: Uuid = Uuid::from_u128(3);
pub(crate) const RESERVATION: Uuid = Uuid::from_u128(4);
pub(crate) const EVENT: Uuid = Uuid::from_u128(5);

/// So many milliseconds from now.
pub(crate) fn at(ms: i64) -> When {
    When {
        at: NOW + Duration::milliseconds(ms),
        now: NOW,
    }
}

pub(crate) fn order(state: &str) -> Order {
    Order {
        id: ORDER,
        state: state.into(),
        currency: "EUR".into(),
        total_minor: 500,
        lines: BTreeMap::from([("CUP".into(), 1)]),
        cancel_reason: None,
        refund_failure: None,
        saga_id: SAGA,
        cancel_saga_id: None,
        payment_id: PAYMENT,
        reservation_id: RESERVATION,
        version: 2,
        placed: at(-900),
        changed: at(-900),
    }
}

/// A live saga whose command was sent a moment ago.
pub(crate) fn saga(step: &str, direction: &str) -> Saga {
    let is_forward = direction == "FORWARD";
    let status = if is_forward {
        "RUNNING"
    } else {
        "COMPENSATING"
    };
    Saga {
        id: SAGA,
        order_id: ORDER,
        status: status.into(),
        stuck_reason: None,
        stuck_detail: None,
        step: step.into(),
        direction: direction.into(),
        command_id: Some(format!("{SAGA}:{step}:{}", direction.to_lowercase())),
        wait: "SENT".into(),
        waiting_reason: None,
        attempt: 0,
        asks: 0,
        failure_reason: (!is_forward).then(|| "CANCELLED_BY_CUSTOMER".into()),
        step_since: at(-800),
        next_action: Some(at(1_200)),
        changed: at(-800),
    }
}

pub(crate) fn payment(state: &str, captured_minor: i64) -> Payment {
    Payment {
        id: PAYMENT,
        order_id: ORDER,
        state: state.into(),
        amount_minor: 500,
        currency: "EUR".into(),
        captured_minor,
        refunded_minor: 0,
        returned_minor: 0,
        goodwill_minor: 0,
        pending_minor: 0,
        owed_minor: 0,
        refund_failure: None,
        repaid_minor: 0,
        disputed_minor: 0,
        charged_back_minor: 0,
        version: 2,
        attempts: 1,
        next_attempt: None,
        changed: at(-700),
    }
}

pub(crate) fn reservation(state: &str) -> Reservation {
    Reservation {
        id: RESERVATION,
        order_id: ORDER,
        state: state.into(),
        lines: BTreeMap::from([("CUP".into(), 1)]),
        expires: None,
        version: 2,
        changed: at(-850),
    }
}

pub(crate) fn event(version: i64, event_type: &str) -> Event {
    Event {
        id: EVENT,
        aggregate_type: "payment".into(),
        aggregate_id: PAYMENT.to_string(),
        version,
        topic: "tercet.payment.events.v1".into(),
        event_type: event_type.into(),
        outcome_of: None,
        stand_in: None,
        written: at(-300),
        pending: None,
    }
}

/// An event that waits for a relay whose lease ends in so many milliseconds.
pub(crate) fn pending(lease_ends_in_ms: i64) -> Pending {
    Pending {
        attempts: 0,
        last_error: None,
        quarantined: None,
        partition: 7,
        owner: Some("payment-service".into()),
        lease_until: Some(at(lease_ends_in_ms)),
        owner_is_alive: lease_ends_in_ms > 0,
    }
}
