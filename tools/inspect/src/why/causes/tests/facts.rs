//! An order whose payment command has just been sent, and ways to change it.

use tercet_client::service::{PerService, Service};
use uuid::Uuid;

use crate::{
    fixture::{self, ORDER, SAGA, at},
    health::{Broker, Group, Health, Parts},
    records::{Event, GatewayCall, Guard, Payment, Refund, Reservation, Saga},
    why::{
        facts::{Facts, Ids, Lock, Missing, Rows},
        id::Kind,
    },
};

pub(super) type Change = fn(&mut Facts);

pub(super) const TOPIC: &str = "tercet.payment.events.v1";

pub(super) fn refused() -> String {
    "connection refused".to_owned()
}

pub(super) fn no_answer() -> Result<Rows, Missing> {
    Err(Missing::NoAnswer(refused()))
}

pub(super) fn not_read() -> Result<Rows, Missing> {
    Err(Missing::NotRead(
        "what to read there was not known in time".to_owned(),
    ))
}

/// An order whose payment command has just been sent; nothing is wrong.
pub(super) fn charging() -> Facts {
    let group = Group {
        name: "tercet.order-service".to_owned(),
        state: "Stable".to_owned(),
        members: vec!["order-service".to_owned()],
        lag: [(TOPIC.to_owned(), 0)].into(),
    };
    let mut databases = PerService::from_fn(|_| Ok(Rows::default()));
    databases.order = Ok(Rows {
        order: Some(fixture::order("PENDING")),
        saga: Some(fixture::saga("charge-payment", "FORWARD")),
        ..Rows::default()
    });
    databases.payment = Ok(Rows {
        payment: Some(fixture::payment("CHARGING", 0)),
        ..Rows::default()
    });
    databases.inventory = Ok(Rows {
        reservation: Some(reservation("PENDING", 60_000)),
        ..Rows::default()
    });
    Facts {
        asked: ORDER.to_string(),
        returned_minor: 0,
        found: Some(Ids::new(Kind::Order, ORDER)),
        databases,
        parts: Parts {
            broker: Ok(Broker {
                topics: [(TOPIC.to_owned(), 12)].into(),
                group: Some(group),
            }),
            gateway: Ok(()),
            services: PerService::from_fn(|_| Ok(Health::default())),
        },
    }
}

pub(super) fn reservation(state: &str, expires_in_ms: i64) -> Reservation {
    Reservation {
        expires: Some(at(expires_in_ms)),
        ..fixture::reservation(state)
    }
}

pub(super) fn lock(age_ms: i64) -> Lock {
    Lock {
        table: "sagas".to_owned(),
        row: Some(SAGA.to_string()),
        pid: 4711,
        username: Some("postgres".to_owned()),
        application: Some("psql".to_owned()),
        state: Some("idle in transaction".to_owned()),
        query: Some("UPDATE sagas SET data = '{}'".to_owned()),
        since: Some(at(-age_ms)),
        waiting: vec![815],
    }
}

// Rows that an earlier change took away are put back first.

pub(super) fn rows(facts: &mut Facts, service: Service) -> &mut Rows {
    let (databases, sound) = (&mut facts.databases, charging().databases);
    let (rows, sound) = (&mut databases[service], sound[service].clone());
    let is_gone = |rows: &Rows| service == Service::Order && rows.saga.is_none();
    if rows.as_ref().ok().is_none_or(is_gone) {
        *rows = sound;
    }
    rows.as_mut().unwrap()
}

pub(super) fn saga(facts: &mut Facts) -> &mut Saga {
    rows(facts, Service::Order).saga.as_mut().unwrap()
}

pub(super) fn payment(facts: &mut Facts) -> &mut Payment {
    let payment = &mut rows(facts, Service::Payment).payment;
    payment.get_or_insert_with(|| fixture::payment("CHARGING", 0))
}

pub(super) fn group(facts: &mut Facts) -> &mut Group {
    if facts.parts.broker.is_err() {
        facts.parts.broker = charging().parts.broker;
    }
    facts.parts.broker.as_mut().unwrap().group.as_mut().unwrap()
}

pub(super) fn finished(facts: &mut Facts, state: &str) {
    let rows = rows(facts, Service::Order);
    rows.order = Some(fixture::order(state));
    let saga = rows.saga.as_mut().unwrap();
    saga.status = "COMPLETED".to_owned();
    saga.command_id = None;
    saga.next_action = None;
}

pub(super) fn cancelled(facts: &mut Facts, reason: &str) {
    finished(facts, "CANCELLED");
    let order = rows(facts, Service::Order).order.as_mut().unwrap();
    order.cancel_reason = Some(crate::records::CancelReason {
        reason: reason.to_owned(),
        message: "the card was declined".to_owned(),
        missing_lines: Vec::new(),
    });
}

/// The payment has been decided; its event is as given.
pub(super) fn decided(facts: &mut Facts, event: Event) {
    *payment(facts) = fixture::payment("CHARGED", 500);
    let rows = rows(facts, Service::Payment);
    rows.guards = vec![Guard {
        saga_id: SAGA,
        step: "charge-payment".to_owned(),
        direction: "FORWARD".to_owned(),
        is_undone: false,
        outcome_id: Some(event.id),
        outcome_type: Some(event.event_type.clone()),
    }];
    rows.events = vec![event];
}

pub(super) fn undoing(facts: &mut Facts) {
    *saga(facts) = fixture::saga("charge-payment", "BACKWARD");
    *payment(facts) = fixture::payment("REFUNDING", 500);
}

pub(super) fn call(facts: &mut Facts, operation: &str, result: &str, detail: &str) {
    rows(facts, Service::Payment).calls = vec![GatewayCall {
        operation: operation.to_owned(),
        result: result.to_owned(),
        detail: Some(detail.to_owned()),
        request_id: None,
        attempt: 1,
        finished: at(-100),
    }];
}

/// The order is confirmed, and asked about is an operator's refund of a part.
pub(super) fn part_refund(facts: &mut Facts, state: &str) {
    finished(facts, "CONFIRMED");
    let id = Uuid::from_u128(6);
    facts.found = Some(Ids {
        asked: Some(id),
        ..Ids::new(Kind::Refund, ORDER)
    });
    let is_open = state == "OPEN";
    let payment_state = if is_open { "REFUNDING" } else { "CHARGED" };
    *payment(facts) = fixture::payment(payment_state, 500);
    rows(facts, Service::Payment).refunds = vec![Refund {
        id,
        amount_minor: 200,
        state: state.to_owned(),
        changed: at(-700),
    }];
}
