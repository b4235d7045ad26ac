//! The next step for an order's claim, parcels and returns, which its topic remembers.

use tercet_client::service::Service;
use tercet_order_model::{
    OrderState,
    domain::{Change, Return},
    recovery::Order,
};

use super::ask;
use crate::{facts::Facts, step::Step};

/// Goods that may have left are not refunded unless an operator says so.
pub(super) fn question(facts: &Facts) -> Option<Step> {
    let has_left = facts
        .published
        .get(&Service::Order)?
        .after_sale
        .is_with_warehouse();
    let is_undone =
        (facts.order.as_ref()).is_none_or(|it| it.state() == Some(OrderState::Cancelled));
    let next = format!(
        "keep its money with --except {0}, or refund it with --refund-shipped {0}",
        facts.id
    );
    (has_left && is_undone && !facts.may_refund_shipped)
        .then(|| ask("its topic shows it as claimed or shipped", next))
}

/// For a confirmed order. Its other steps follow.
pub(super) fn step(facts: &Facts, order: &Order) -> Option<Step> {
    let (published, stored) = (facts.published.get(&Service::Order)?, &order.after_sale);
    let mut merged = stored.clone();
    let accounted_for = facts
        .recovered
        .get(&Service::Order)
        .copied()
        .unwrap_or_default();
    if published.claim_version > order.version.max(accounted_for) {
        merged.is_claimed = published.after_sale.is_claimed;
    }
    if published.withdrawal_version > order.version.max(accounted_for) {
        merged.withdrawn_minor = published.after_sale.withdrawn_minor;
    }
    for parcel in &published.after_sale.shipments {
        merged.apply(Change::Shipment(parcel.clone()));
    }
    // One that the order has is left to its saga.
    let lost = published
        .after_sale
        .returns
        .iter()
        .filter(|it| stored.find_return(it.id).is_none());
    let (mut unfinished, finished): (Vec<_>, Vec<_>) = lost.cloned().partition(Return::is_pending);
    merged.returns.extend(finished);
    if merged != *stored {
        Some(Step::RestoreAfterSale(merged))
    } else if stored.is_returning() && facts.behind_topics().contains(&Service::Order) {
        Some(Step::Wait("its return repeats lost steps"))
    } else {
        unfinished.pop().map(Step::RepeatReturn)
    }
}
