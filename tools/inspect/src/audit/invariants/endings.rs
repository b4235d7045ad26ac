//! How orders ended: by the rules in [`crate::ending`], which the demo uses as well.

use std::time::Duration;

use tercet_inventory_model::State;
use tercet_order_model::domain::OrderState;
use tercet_payment_model::Status;

use crate::{
    audit::{Evidence, Finding},
    ending::{Check, Ended, Money, NONE},
};

pub(super) fn paid_once(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let rules = |it: &Ended<'_>| vec![it.processor(Money::Kept)];
    broken(evidence, settle, OrderState::Confirmed, rules)
}

pub(super) fn has_its_goods(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let rules = |it: &Ended<'_>| vec![it.reservation(&[State::Committed.as_str()]), it.basket()];
    broken(evidence, settle, OrderState::Confirmed, rules)
}

pub(super) fn money_back(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    const CLOSED: [&str; 4] = [
        NONE,
        Status::Declined.as_str(),
        Status::Voided.as_str(),
        Status::Refunded.as_str(),
    ];
    let rules = |it: &Ended<'_>| match it.payment {
        // A failed refund has an invariant of its own.
        Some(payment)
            if payment.owed_minor + payment.pending_minor > 0
                || evidence.is_changing(payment.id, settle) =>
        {
            Vec::new()
        }
        _ => vec![it.processor(Money::UntouchedOrBack), it.payment(&CLOSED)],
    };
    broken(evidence, settle, OrderState::Cancelled, rules)
}

pub(super) fn keeps_no_stock(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    const EMPTY: [&str; 5] = [
        NONE,
        State::Released.as_str(),
        State::Expired.as_str(),
        State::Refused.as_str(),
        State::Returned.as_str(),
    ];
    let rules = |it: &Ended<'_>| vec![it.reservation(&EMPTY)];
    broken(evidence, settle, OrderState::Cancelled, rules)
}

/// The first rule that each order breaks, of those in `state` whose saga finished longer than `settle` ago:
/// nothing of theirs is in flight any more. Orders that an operator closed are listed, not judged.
fn broken(
    evidence: &Evidence,
    settle: Duration,
    state: OrderState,
    rules: impl Fn(&Ended<'_>) -> Vec<Check>,
) -> Vec<Finding> {
    let orders = evidence.orders.values().filter(|order| {
        order.state() == Some(state)
            && order.changed.age() >= settle
            && evidence.saga_of(order).is_some_and(|saga| {
                !saga.is_live() && !saga.was_closed() && saga.changed.age() >= settle
            })
    });
    let findings = orders.filter_map(|order| {
        let ended = Ended {
            order,
            payment: evidence.payments.get(&order.payment_id),
            account: evidence.books.of(order.payment_id),
            reservation: evidence.reservations.get(&order.reservation_id),
            moved: &[],
        };
        let check = rules(&ended).into_iter().find(|check| !check.holds)?;
        let sentence = format!("{}, but {}", order.state, check.sentence());
        let finding = Finding::about("order", order.id, sentence);
        Some(
            finding
                .with("payment", order.payment_id)
                .with("reservation", order.reservation_id),
        )
    });
    findings.collect()
}
