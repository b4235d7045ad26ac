//! Sagas that wait for an operator, or that an operator closed.

use tercet_client::{
    service::Service,
    stuck,
    view::{money, one_line},
};
use tercet_order_model::OrderState;
use tercet_saga::TIME_IS_UP;
use uuid::Uuid;

use super::{Cause, Facts, Finding, Live, order_name};
use crate::{
    records::{Order, When},
    why::words::{awaited, due, moment},
};

pub(super) fn closed(facts: &Facts) -> Option<Finding> {
    let latest = facts.saga().filter(|saga| saga.was_closed());
    let earlier = facts.found.as_ref().and_then(|ids| ids.closed_saga);
    let saga = latest.map(|saga| saga.id).or(earlier)?;
    let finding = |rest: &str| {
        let sentence = format!(
            "{} has a saga that an operator closed; {rest}.",
            order_name(facts)
        );
        let advice = format!("tercet saga show {saga} shows who closed it, and why");
        Finding::new(Cause::ClosedByPerson, sentence).advise(advice)
    };
    if let Some(why) = facts.not_read(Service::Payment) {
        return Some(finding(&format!(
            "whether it lacks a refund is not known: {why}"
        )));
    }
    let settled = latest.map(|_| finding("it sends no further command"));
    let Some(payment) = facts.payment() else {
        return settled;
    };
    // A close stops no command that a participant has accepted.
    if let Some(next) = payment.next_attempt {
        let finding = finding("payment-service still works on its payment")
            .next(next_attempt(next))
            .advise("do not move this money in another way, or it may move twice");
        return Some(finding.advise("ask again when that has ended"));
    }
    let granted = match facts.order().and_then(Order::state) {
        Some(OrderState::Cancelled) => payment.captured_minor,
        _ => facts.returned_minor,
    };
    let lacking = payment.shortfall_minor(granted);
    if lacking == 0 {
        return settled;
    }
    let (id, due) = (payment.id, money(lacking, &payment.currency));
    let amount = due.split(' ').next().unwrap_or_default();
    // No debt limits this refund, so all operators get the same id, until a refund has used it.
    let refunds = &facts.rows(Service::Payment)?.refunds;
    let mut refund_id = Uuid::new_v5(&id, b"closed");
    while refunds.iter().any(|refund| refund.id == refund_id) {
        refund_id = Uuid::new_v5(&id, refund_id.as_bytes());
    }
    let finding = finding(&format!("{due} is not refunded, and nothing will refund it"))
        .advise(format!(
            "first check in your own records whether it was paid by hand; if not, run now: \
             tercet payment refund {id} {amount} --reason WHY --id {refund_id}"
        ))
        .advise("if that answers REFUND_BEYOND_DEBT, ask again, and add --beyond-debt only if the refund is still missing");
    let claim = "that refund counts as withdrawn, so a claim of the other goods then needs --accept-withdrawn";
    Some(if granted < payment.captured_minor {
        finding.advise(claim)
    } else {
        finding
    })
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
