//! The situations of an order, and the cause that must be found.

use tercet_client::service::Service;

use super::facts::*;
use crate::{
    fixture::{self, EVENT, at, event, pending},
    records::{DeadLetter, Event, Pending},
    why::{
        cause::Cause,
        facts::{Lock, Rows},
    },
};

fn charged(pending: Option<Pending>) -> Event {
    Event {
        pending,
        ..event(1, "PaymentCharged")
    }
}

/// In the order of [`Cause`].
pub(super) const TABLE: &[(Cause, Change)] = &[
    (Cause::UnknownId, |facts| {
        facts.found = None;
        facts.databases.order = Ok(Rows::default());
        facts.databases.payment = Ok(Rows::default());
        facts.databases.inventory = Ok(Rows::default());
    }),
    (Cause::LockHeld, |facts| {
        rows(facts, Service::Order).locks = vec![lock(12_000)];
    }),
    (Cause::LockHeld, |facts| {
        rows(facts, Service::Payment).locks = vec![lock(1_000)];
    }),
    (Cause::LockHeld, |facts| {
        facts.found = None;
        facts.databases.order = Ok(Rows {
            locks: vec![lock(3_000)],
            ..Rows::default()
        });
    }),
    // At any age: nothing behind it is known.
    (Cause::LockHeld, |facts| {
        let table = Lock {
            row: None,
            ..lock(20)
        };
        facts.databases.order = Ok(Rows {
            locks: vec![table],
            ..Rows::default()
        });
    }),
    (Cause::LockHeld, |facts| {
        let of_another_role = Lock {
            since: None,
            state: None,
            query: None,
            ..lock(0)
        };
        saga(facts).step_since = at(-1_000);
        rows(facts, Service::Order).locks = vec![of_another_role];
    }),
    (Cause::DatabaseDown, |facts| {
        facts.databases.order = no_answer();
    }),
    (Cause::DatabaseDown, |facts| {
        facts.databases.payment = no_answer();
    }),
    (Cause::DatabaseDown, |facts| {
        facts.found = None;
        facts.databases.order = no_answer();
    }),
    (Cause::ClosedByPerson, |facts| {
        saga(facts).status = "FAILED".to_owned();
    }),
    (Cause::StuckUndo, |facts| {
        undoing(facts);
        saga(facts).stuck_reason = Some("CHARGE_DISPUTED".to_owned());
        call(facts, "REFUND", "REFUSED", "HTTP 400");
    }),
    (Cause::Stuck, |facts| {
        *saga(facts) = fixture::saga("commit-stock", "FORWARD");
        saga(facts).stuck_reason = Some("NO_ACK".to_owned());
        facts.parts.services.inventory = Err(refused());
    }),
    (Cause::OrchestratorDown, |facts| {
        facts.parts.services.order = Err(refused());
    }),
    (Cause::QuarantinedEvent, |facts| {
        let quarantined = Pending {
            attempts: 10,
            quarantined: Some(at(-50)),
            last_error: Some("Broker: Message size too large".to_owned()),
            ..pending(4_000)
        };
        decided(facts, charged(Some(quarantined)));
    }),
    (Cause::RelayStopped, |facts| {
        decided(facts, charged(Some(pending(-3_000))));
        facts.parts.services.payment = Err(refused());
    }),
    (Cause::RelayStopped, |facts| {
        let dead_owner = Pending {
            owner_is_alive: false,
            ..pending(60_000)
        };
        decided(facts, charged(Some(dead_owner)));
    }),
    (Cause::BrokerDown, |facts| {
        decided(facts, charged(Some(pending(4_000))));
        facts.parts.broker = Err(refused());
    }),
    (Cause::BrokerDown, |facts| {
        decided(facts, charged(None));
        facts.parts.broker = Err(refused());
    }),
    (Cause::BrokerDown, |facts| {
        finished(facts, "CONFIRMED");
        rows(facts, Service::Order).events = vec![Event {
            pending: Some(pending(4_000)),
            ..event(2, "OrderConfirmed")
        }];
        facts.parts.broker = Err(refused());
    }),
    (Cause::RelayBehind, |facts| {
        let old = Event {
            written: at(-8_000),
            ..charged(Some(pending(4_000)))
        };
        decided(facts, old);
    }),
    (Cause::ParkedMessage, |facts| {
        decided(facts, charged(None));
        rows(facts, Service::Order).dead_letters = vec![DeadLetter {
            id: 7,
            event_id: Some(EVENT.to_string()),
            topic: TOPIC.to_owned(),
            error: "cannot be read".to_owned(),
            moved: at(-100),
        }];
    }),
    (Cause::ConsumerBehind, |facts| {
        let old = Event {
            written: at(-8_000),
            ..charged(None)
        };
        decided(facts, old);
        group(facts).lag.insert(TOPIC.to_owned(), 37);
        group(facts).members.clear();
    }),
    (Cause::ParticipantDown, |facts| {
        facts.parts.services.payment = Err(refused());
        saga(facts).wait = "CANNOT_CONNECT".to_owned();
    }),
    (Cause::ParticipantDown, |facts| {
        saga(facts).wait = "CANNOT_CONNECT".to_owned();
    }),
    (Cause::GatewayDown, |facts| {
        facts.parts.gateway = Err(refused());
    }),
    (Cause::GatewayDown, |facts| {
        call(facts, "CREATE_INTENT", "NO_ANSWER", "cannot connect");
    }),
    (Cause::GatewayError, |facts| {
        call(facts, "CONFIRM", "UNKNOWN", "HTTP 503 api_error");
    }),
    (Cause::OutcomeUnknown, |facts| {
        payment(facts).state = "OUTCOME_UNKNOWN".to_owned();
        call(facts, "CONFIRM", "TIMED_OUT", "no answer in time");
    }),
    (Cause::OutcomeUnknown, |facts| {
        call(facts, "CONFIRM", "UNKNOWN", "HTTP 409 idempotency_error");
    }),
    (Cause::RefundRefused, |facts| {
        undoing(facts);
        call(facts, "REFUND", "REFUSED", "HTTP 400 charge_disputed");
    }),
    (Cause::RefundRefused, |facts| part_refund(facts, "REFUSED")),
    (Cause::RefundPending, |facts| {
        undoing(facts);
        call(facts, "REFUND", "PENDING", "on its way");
    }),
    (Cause::RefundPending, |facts| {
        part_refund(facts, "OPEN");
        call(facts, "REFUND", "PENDING", "on its way");
    }),
    (Cause::HoldExpired, |facts| cancelled(facts, "HOLD_EXPIRED")),
    (Cause::HoldExpired, |facts| {
        rows(facts, Service::Inventory).reservation = Some(reservation("EXPIRED", -5_000));
    }),
    (Cause::NoAck, |facts| {
        saga(facts).wait = "NO_ACK".to_owned();
        saga(facts).attempt = 3;
    }),
    (Cause::EngineStalled, |facts| {
        saga(facts).next_action = Some(at(-5_000));
    }),
    (Cause::RefundFailed, |facts| {
        cancelled(facts, "CANCELLED_BY_CUSTOMER");
        *payment(facts) = fixture::payment("CHARGED", 500);
        payment(facts).owed_minor = 500;
    }),
    (Cause::DebtUnclear, |facts| {
        finished(facts, "CONFIRMED");
        *payment(facts) = fixture::payment("CHARGED", 500);
        (
            payment(facts).returned_minor,
            payment(facts).charged_back_minor,
        ) = (100, 100);
    }),
    (Cause::Overpaid, |facts| {
        cancelled(facts, "CANCELLED_BY_CUSTOMER");
        *payment(facts) = fixture::payment("REFUNDED", 500);
        (
            payment(facts).refunded_minor,
            payment(facts).charged_back_minor,
        ) = (500, 500);
    }),
    (Cause::Disputed, |facts| {
        finished(facts, "CONFIRMED");
        payment(facts).disputed_minor = 500;
    }),
    (Cause::Confirmed, |facts| finished(facts, "CONFIRMED")),
    (Cause::Confirmed, |facts| part_refund(facts, "SUCCEEDED")),
    (Cause::Cancelled, |facts| cancelled(facts, "CARD_DECLINED")),
    (Cause::Compensating, |facts| {
        *saga(facts) = fixture::saga("reserve-stock", "BACKWARD");
    }),
    // Cancelled after it was confirmed: by a saga of its own.
    (Cause::Running, |facts| {
        rows(facts, Service::Order).order = Some(fixture::order("CANCELLING"));
        *saga(facts) = fixture::saga("return-stock", "FORWARD");
    }),
    (Cause::RefundRefused, |facts| {
        rows(facts, Service::Order).order = Some(fixture::order("CANCELLING"));
        *saga(facts) = fixture::saga("refund-payment", "FORWARD");
        *payment(facts) = fixture::payment("REFUNDING", 500);
        call(facts, "REFUND", "REFUSED", "HTTP 400 charge_disputed");
    }),
    (Cause::Running, |_| ()),
    // Parked during an outage that is over.
    (Cause::Running, |facts| {
        let saga = saga(facts);
        saga.wait = "CANNOT_CONNECT".to_owned();
        (saga.changed, saga.next_action) = (at(-40_000), Some(at(200_000)));
    }),
    // A state that every order has for some milliseconds is no cause.
    (Cause::Running, |facts| {
        rows(facts, Service::Order).locks = vec![lock(20)];
    }),
    (Cause::Running, |facts| {
        decided(facts, charged(Some(pending(4_000))));
    }),
    (Cause::Running, |facts| {
        decided(facts, charged(None));
        group(facts).lag.insert(TOPIC.to_owned(), 37);
    }),
    // Nothing waits for this participant.
    (Cause::Running, |facts| {
        facts.parts.services.inventory = Err(refused());
    }),
    (Cause::Confirmed, |facts| {
        finished(facts, "CONFIRMED");
        facts.parts.services.payment = Err(refused());
        facts.parts.broker = Err(refused());
    }),
    // Slow is not down, and not read is not unknown.
    (Cause::Unexplained, |facts| {
        facts.databases.order = not_read();
    }),
    (Cause::Unexplained, |facts| {
        facts.found = None;
        facts.databases.order = not_read();
    }),
    (Cause::Unexplained, |facts| {
        facts.found = None;
        facts.databases.order = Ok(Rows::default());
        facts.databases.inventory = not_read();
    }),
    (Cause::Unexplained, |facts| {
        rows(facts, Service::Order).saga = None;
    }),
];
