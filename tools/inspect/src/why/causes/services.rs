//! Services that are down or do not answer, and time that ran out.

use std::time::Duration;

use tercet_client::{service::Service, view::span};
use tercet_inventory_model::State;
use tercet_order_model::saga::budgets;
use tercet_payment_model::Status;
use tercet_saga::{Timing, Wait};

use super::{Cause, Facts, Finding, Live, debts, operators, order_name, overload};
use crate::{health::is_timeout, records::Payment, why::words::moment};

/// Order-service polls its timers four times a second.
const OVERDUE: Duration = Duration::from_secs(5);
/// A saga that cannot connect and is not parked tries every 2 s.
const PARKED_AFTER: Duration = Duration::from_secs(5);

pub(super) fn orchestrator_down(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts)?;
    let why = facts.parts.services[Service::Order].as_ref().err()?;
    let (order, waits) = (order_name(facts), live.waits());
    let sentence = format!("{order} {waits}, and no order-service runs its saga: {why}.");
    Some(
        Finding::new(Cause::OrchestratorDown, sentence)
            .next("nothing until an order-service runs; then its timers continue within seconds")
            .advise(start(Service::Order, why))
            .advise("if another instance runs, set ORDER_ADMIN_ADDR to its address"),
    )
}

pub(super) fn participant_down(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts)?;
    let service = live.service().filter(|it| it.is_participant())?;
    // Once it has decided, the saga does not need it.
    if live.outcome(facts).is_some() {
        return None;
    }
    let program = live.program();
    let order_service = facts.parts.services[Service::Order].as_ref().ok();
    let mut lacks = order_service.into_iter().flat_map(|it| &it.lacks);
    let refusal = lacks.find_map(|it| it.strip_prefix(program)?.strip_prefix(": "));
    let (why, advice) = match &facts.parts.services[service] {
        Err(why) => (
            format!("{program} does not answer: {why}"),
            start(service, why),
        ),
        Ok(_)
            if let Some(refusal) = refusal
                && live.saga.wait() == Some(Wait::CannotConnect) =>
        {
            (
                format!("order-service cannot call {program}: {refusal}"),
                "correct the credential: tercet explain CredentialsRefused".to_owned(),
            )
        }
        Ok(_) if live.saga.wait() == Some(Wait::CannotConnect) && !is_parked(facts, live) => (
            format!(
                "order-service could not connect to {program} at its last try, at {}, although \
                 {program} answers here",
                moment(live.saga.changed)
            ),
            format!(
                "if {program} has not just started: correct {} of order-service, or repair the network between them",
                service.facts().participant_url_variable
            ),
        ),
        Ok(_) => return None,
    };
    let (order, waits, since) = (
        order_name(facts),
        live.waits(),
        moment(live.saga.step_since),
    );
    let finding = Finding::new(
        Cause::ParticipantDown,
        format!("{order} {waits} since {since}, and {why}."),
    );
    let next = format!(
        "{}, and continues as soon as it answers; if many orders wait, one after the other",
        live.next_action()
    );
    let finding = finding.next(next).next(live.timeout());
    Some(finding.advise(advice))
}

/// Whether the saga's failure to connect is old, and its participant answers: it waits for its turn in a backlog.
pub(super) fn is_parked(facts: &Facts, live: Live<'_>) -> bool {
    let is_up = |service| facts.parts.services[service].is_ok();
    live.saga.wait() == Some(Wait::CannotConnect)
        && live.saga.changed.age() >= PARKED_AFTER
        && live.service().is_some_and(is_up)
}

/// The advice for a service that does not answer.
fn start(service: Service, why: &str) -> String {
    let (program, variable) = (service.facts().program, service.variable("ADMIN_ADDR"));
    if is_timeout(why) {
        format!(
            "{program} hangs, or the network to it drops packets: read its log, then restart it"
        )
    } else {
        format!("{}; if it runs, correct {variable}", start_program(service))
    }
}

pub(super) fn start_program(service: Service) -> String {
    format!("start {service}-service")
}

pub(super) fn reservation_expired(facts: &Facts) -> Option<Finding> {
    let order = facts.order()?;
    let name = order_name(facts);
    if let Some(reason) = order
        .cancel_reason
        .as_ref()
        .filter(|it| it.reason == "HOLD_EXPIRED")
    {
        // Their advice is about the customer's money, and so matters more.
        if debts::owed(facts).is_some() || operators::closed(facts).is_some() {
            return None;
        }
        let money = match facts.payment().and_then(Payment::state) {
            Some(Status::Refunded) => "; the money was refunded",
            _ => "",
        };
        let sentence = format!(
            "{name} is CANCELLED: its reservation expired and its stock was sold to others before it \
             was paid{money}."
        );
        let fact = format!("HOLD_EXPIRED: {}", reason.message);
        return Some(
            Finding::new(Cause::HoldExpired, sentence)
                .because(fact, "order database, orders")
                .next("nothing: it has finished")
                .advise(format!(
                    "set ORDER_RESERVATION_TTL_SECONDS above {} + {} (by default {} s)",
                    budgets::RESERVE.variable,
                    budgets::CHARGE.variable,
                    budgets::RESERVE.default_seconds + budgets::CHARGE.default_seconds
                )),
        );
    }
    let live = Live::of(facts).filter(|live| !live.saga.is_backward())?;
    let reservation = facts.reservation()?;
    let expires = reservation.expires?;
    let ago = expires.ago()?;
    if !matches!(reservation.state(), Some(State::Pending | State::Expired)) {
        return None;
    }
    let (waits, ago) = (live.waits(), span(ago));
    let (id, state, expired) = (reservation.id, &reservation.state, moment(expires));
    let finding = Finding::new(
        Cause::HoldExpired,
        format!("{name} {waits}, and its reservation expired {ago} ago."),
    );
    Some(
        finding
            .because(
                format!("reservation {id}: {state}, expired {expired}"),
                "inventory database, reservations",
            )
            .next(
                "the commit reserves the stock again if there is enough; else the money is refunded \
                 and the order is cancelled",
            )
            .next(live.next_action()),
    )
}

pub(super) fn no_ack(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts)?;
    let (saga, program) = (live.saga, live.program());
    if saga.wait() != Some(Wait::NoAck) || saga.attempt == 0 || live.outcome(facts).is_some() {
        return None;
    }
    let health = live
        .service()
        .and_then(|it| facts.parts.services[it].as_ref().ok());
    let lacks = health.filter(|health| !health.lacks.is_empty());
    let lacks = lacks.map_or_else(String::new, |health| {
        format!("; its /readyz reports {}", health.lacks.join("; "))
    });
    let sentence = format!(
        "{} {}, and {program} has not acknowledged {} sends in a row{lacks}.",
        order_name(facts),
        live.waits(),
        saga.attempt
    );
    let command = saga.command_id.as_deref().unwrap_or("the command");
    let restored = match live.service() {
        Some(Service::Inventory) => "; after a restore of its database, run tercet recover",
        _ => "",
    };
    Some(
        Finding::new(Cause::NoAck, sentence)
            .next(live.next_action())
            .next(live.timeout())
            .next(format!(
                "the same happens earlier, after {} sends in a row without an ack",
                Timing::DEFAULT_ATTEMPTS_MAX
            ))
            .advise(format!(
                "search the log of {program} for {command}{restored}"
            )),
    )
}

pub(super) fn engine_stalled(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts).filter(|live| !live.is_unrunnable())?;
    let due = live.saga.next_action.filter(|due| due.age() >= OVERDUE)?;
    let health = facts.parts.services[Service::Order].as_ref().ok()?;
    // Under overload, timers wait for room.
    if overload(facts).is_some() {
        return None;
    }
    let state = match health.lacks.join("; ") {
        lacks if lacks.is_empty() => "ready".to_owned(),
        lacks => lacks,
    };
    let sentence = format!(
        "{} {}; order-service runs ({state}), but its timer of {} has not fired.",
        order_name(facts),
        live.waits(),
        moment(due)
    );
    Some(
        Finding::new(Cause::EngineStalled, sentence)
            .next("after an outage, overdue timers fire in their order, as fast as sagas finish")
            .next("every order-service resumes sagas that are overdue by 5 min, once a minute")
            .advise(format!(
                "search the log of order-service for {}: it names a row it cannot run",
                live.saga.id
            )),
    )
}
