//! Sagas that wait for an operator, or that an operator closed.

use tercet_client::{
    service::Service,
    stuck,
    view::{money, one_line},
};
use tercet_order_model::OrderState;
use tercet_saga::TIME_IS_UP;

use super::{Cause, Facts, Finding, Live, order_name};
use crate::{
    records::{Order, Payment, When},
    why::words::{awaited, due, moment},
};

pub(super) fn closed(facts: &Facts) -> Option<Finding> {
    let saga = facts.saga().filter(|saga| saga.was_closed())?;
    let finding = |rest: &str| {
        let sentence = format!(
            "{} has a saga that an operator closed; {rest}.",
            order_name(facts)
        );
        let advice = format!("tercet saga show {} shows who closed it, and why", saga.id);
        Finding::new(Cause::ClosedByPerson, sentence).advise(advice)
    };
    let lacking = |payment: &Payment| match facts.order().and_then(Order::state) {
        Some(OrderState::Cancelled) => payment.shortfall_minor(payment.captured_minor),
        _ => payment.shortfall_minor(facts.returned_minor),
    };
    Some(
        match facts
            .payment()
            .map(|payment| (payment, payment.next_attempt))
        {
            // A close stops no command that a participant has accepted.
            Some((_, Some(next))) => finding("payment-service still works on its payment")
                .next(next_attempt(next))
                .advise("do not move this money in another way, or it may move twice"),
            Some((payment, None)) if lacking(payment) > 0 => {
                let (id, due) = (payment.id, money(lacking(payment), &payment.currency));
                let amount = due.split(' ').next().unwrap_or_default();
                finding(&format!("{due} is not refunded, and nothing will refund it")).advise(format!(
                "first check in your own records whether it was paid by hand; if not: tercet payment refund {id} {amount} --reason WHY"
            ))
            }
            _ => finding("it sends no further command"),
        },
    )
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
