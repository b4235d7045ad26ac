//! Sagas that wait for an operator, or that an operator closed.

use tercet_client::{service::Service, stuck, view::one_line};
use tercet_saga::TIME_IS_UP;

use super::{Cause, Facts, Finding, Live, order_name};
use crate::{
    records::When,
    why::words::{awaited, due, moment},
};

pub(super) fn closed(facts: &Facts) -> Option<Finding> {
    let saga = facts.saga().filter(|saga| saga.was_closed())?;
    let (order, step) = (order_name(facts), &saga.step);
    let finding = |rest| {
        let sentence = format!("{order} was closed by an operator at {step}; {rest}.");
        Finding::new(Cause::ClosedByPerson, sentence)
    };
    // A close stops no command that a participant has accepted.
    let finding = match facts.payment().and_then(|payment| payment.next_attempt) {
        Some(next) => finding("payment-service still works on its payment")
            .next(next_attempt(next))
            .advise("do not move this money in another way, or it may move twice"),
        None => finding("its saga sends no further command"),
    };
    let advice = format!("tercet saga show {} shows who closed it, and why", saga.id);
    Some(finding.advise(advice))
}

fn next_attempt(next: When) -> String {
    let next = due(next);
    format!("payment-service calls the card processor again {next}")
}

pub(super) fn stuck(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts)?;
    let (saga, id) = (live.saga, live.saga.id);
    let reason = saga.stuck_reason.as_ref()?;
    let cause = if saga.is_backward() {
        Cause::StuckUndo
    } else {
        Cause::Stuck
    };
    let is_unrunnable = live.is_unrunnable();
    // These two reasons say only that the saga cannot be run. Their log entry says why.
    let detail = saga.stuck_detail.as_deref().filter(|_| is_unrunnable);
    let because = one_line(detail.unwrap_or(reason));
    let sentence = format!(
        "{} waits for an operator: it is STUCK at {}, which began at {}, because of {because}.",
        order_name(facts),
        awaited(saga),
        moment(saga.step_since)
    );
    let mut finding = Finding::new(cause, sentence);
    if let Some(detail) = &saga.stuck_detail {
        finding = finding.because(format!("its log: {detail}"), "order database, saga_log");
    }
    if let Some(next) = facts.payment().and_then(|payment| payment.next_attempt) {
        finding = finding.next(next_attempt(next));
    }
    if !is_unrunnable {
        finding = finding.next(live.next_action());
    }
    let finding = finding.advise(format!("tercet saga show {id} shows its history"));
    let finding = match reason.as_str() {
        TIME_IS_UP => finding.because(live.timeout(), "order database, sagas"),
        _ => finding,
    };
    let is_captured = facts
        .payment()
        .map_or(facts.rows(Service::Payment).is_none(), |it| {
            it.captured_minor > 0
        });
    let remedy = stuck::remedy_of_order(id, reason, (&saga.step, saga.is_backward()), is_captured);
    let finding = remedy.next.into_iter().fold(finding, Finding::next);
    Some(remedy.advice.into_iter().fold(finding, Finding::advise))
}
