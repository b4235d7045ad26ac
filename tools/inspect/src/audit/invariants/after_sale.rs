//! Parcels and returns stay within what was sold and paid, and each return has moved its money and its stock once.

use std::{collections::BTreeSet, time::Duration};

use tercet_client::view::{basket, money};
use tercet_order_model::domain::{AfterSale, OrderState, Return, Units};

use crate::{
    audit::{Evidence, Finding},
    exchange,
    models::Sales,
    records::Order,
};

pub(super) fn within_the_order(evidence: &Evidence, sales: &Sales, _: Duration) -> Vec<Finding> {
    broken(evidence, sales, Duration::ZERO, |order, after| {
        let mut left = order
            .lines
            .iter()
            .map(|(sku, sold)| sold - after.returned(sku))
            .chain(after.open(&order.lines).into_values());
        let shares: i64 = after.accepted_returns().map(|it| it.amount_minor).sum();
        if after.is_with_warehouse() && order.state() != Some(OrderState::Confirmed) {
            return Some(format!("{}, but the warehouse has it", order.state));
        }
        (shares > order.card_minor() || left.any(|it| it < 0))
            .then(|| "more is shipped or returned than was sold".to_owned())
    })
}

pub(super) fn refunded_once(evidence: &Evidence, sales: &Sales, settle: Duration) -> Vec<Finding> {
    broken(evidence, sales, settle, |order, after| {
        let sum = |minor: i64| money(minor, &order.currency);
        let mut due = 0;
        for entry in after.returns.iter().filter(|it| is_judged(evidence, it)) {
            let id = entry.id;
            let all = evidence.books.of(order.payment_id).refunds.iter();
            let own = all.filter(|refund| refund.refund_id == Some(id.to_string()));
            let (failed, sent): (Vec<_>, Vec<_>) = own.partition(|it| it.status == "failed");
            let refunded = entry.refunded_minor.unwrap_or_default();
            let [ours, theirs] = [refunded, sent.iter().map(|it| it.amount).sum()].map(sum);
            // A failed refund has an invariant of its own.
            if ours != theirs && (failed.is_empty() || !sent.is_empty()) {
                let found = format!("has refunded {ours}, the card processor {theirs}");
                return Some(format!("return {id} {found}"));
            }
            if refunded + entry.owed_minor > entry.amount_minor {
                return Some(format!("return {id} has got more than its amount"));
            }
            due += entry.refunded_minor.map_or(0, |_| entry.amount_minor);
        }
        let payment = evidence.payments.get(&order.payment_id)?;
        let short = payment.shortfall_minor(due);
        let is_short = short > 0 && !payment.is_open() && payment.changed.age() >= settle;
        is_short.then(|| format!("{} of its returns is neither refunded nor owed", sum(short)))
    })
}

pub(super) fn restocked_once(evidence: &Evidence, sales: &Sales, settle: Duration) -> Vec<Finding> {
    broken(evidence, sales, settle, |order, after| {
        let journal = sales
            .restocked
            .iter()
            .filter(|it| it.reservation_id == order.reservation_id);
        let ids: BTreeSet<_> = journal
            .clone()
            .map(|it| it.return_id)
            .chain(after.returns.iter().map(|it| it.id))
            .collect();
        ids.into_iter().find_map(|id| {
            let expected = match after.find_return(id) {
                Some(it) if !is_judged(evidence, it) => return None,
                Some(it) if it.is_completed() && !it.is_unsellable => it.lines.clone(),
                _ => Units::new(),
            };
            let own = journal
                .clone()
                .filter(|it| it.return_id == id && it.on_hand != 0);
            let found: Units = own.map(|it| (it.sku.clone(), it.on_hand)).collect();
            // After a restore, a cancel may have returned these units with the rest.
            let is_right = found == expected
                || (found.is_empty() && order.state() != Some(OrderState::Confirmed));
            let [ours, theirs] = [expected, found].map(basket);
            (!is_right)
                .then(|| format!("return {id} restocks [{ours}], the journal has [{theirs}]"))
        })
    })
}

pub(super) fn exchanges_are_whole(
    evidence: &Evidence,
    sales: &Sales,
    settle: Duration,
) -> Vec<Finding> {
    broken(evidence, sales, settle, |order, after| {
        match order.state()? {
            OrderState::Cancelled if after.is_replaced() => {
                Some("CANCELLED, but the customer has its replacement".to_owned())
            }
            OrderState::Confirmed => Some(exchange::describe(
                &after.failed_exchange()?,
                &order.currency,
            )),
            _ => None,
        }
    })
}

fn is_judged(evidence: &Evidence, it: &Return) -> bool {
    !it.is_pending() && evidence.sagas.get(&it.id).is_none_or(|it| !it.was_closed())
}

fn broken(
    evidence: &Evidence,
    sales: &Sales,
    settle: Duration,
    rule: impl Fn(&Order, &AfterSale) -> Option<String>,
) -> Vec<Finding> {
    let none = AfterSale::default();
    let settled = evidence
        .orders
        .values()
        .filter(|it| it.changed.age() >= settle);
    let findings = settled.filter_map(|order| {
        let sentence = rule(order, sales.orders.get(&order.id).unwrap_or(&none))?;
        Some(Finding::about("order", order.id, sentence).with("payment", order.payment_id))
    });
    findings.collect()
}
