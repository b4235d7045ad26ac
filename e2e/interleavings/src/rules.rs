//! What must hold. Money is judged by the processor's records, and stock by the journal.

use crate::{
    domain::RefundState,
    order_service::domain::OrderState,
    processor::Intent::{Captured, ChallengeFailed, Challenged, Held},
    rows::{PRICE, SKU},
    world::{Flow, World},
};

/// Each of a few faults can cost one round of the timers.
const WAITS_MAX: u8 = 6;

/// The search adds the one rule about both orders: together they have one unit at most.
pub(crate) fn broken_by(world: &World) -> Option<String> {
    if world.flow == Flow::Competitor {
        return None;
    }
    if let Some(error) = &world.error {
        return Some(format!("a transaction fails: {error}"));
    }
    let at_the_end = at_the_end(world).filter(|_| world.shop.saga.is_none());
    let at_the_end = at_the_end.map(|it| format!("the saga has finished, and {it}"));
    always(world).map(str::to_owned).or(at_the_end)
}

#[rustfmt::skip]
fn always(world: &World) -> Option<&'static str> {
    let (stock, after) = (&world.inventory, &world.shop.after_sale);
    let is_cancelled = matches!(world.shop.state, OrderState::Cancelling | OrderState::Cancelled);
    let dropped: i64 = after.accepted_returns().filter(|it| it.only_unshipped).filter_map(|it| it.dropped.get(SKU)).sum();
    first([
        (charged(world) > PRICE, "the card is charged twice"),
        (refunded(world) > charged(world), "more is refunded than was charged"),
        (stock.sold < 0 || stock.reserved < 0, "stock appears from nowhere"),
        (is_cancelled && after.is_with_warehouse(), "the order is cancelled, and claimed or shipped"),
        (after.shipped(SKU) + dropped > 1, "the unit is shipped, and refunded as not shipped"),
        (after.returned(SKU) > 1, "the unit is returned twice"),
        (world.waits > WAITS_MAX, "the order or its payment never finishes"),
    ])
}

#[rustfmt::skip]
fn at_the_end(world: &World) -> Option<&'static str> {
    let (shop, stock, processor) = (&world.shop, &world.inventory, &world.processor);
    let kept = i64::from(shop.state == OrderState::Confirmed) - shop.after_sale.returned(SKU);
    let kept = kept.max(0);
    first([
        (!shop.state.is_finished() || shop.after_sale.is_returning(), "the order has not"),
        (charged(world) - refunded(world) != kept * PRICE, "the customer has not paid for just what they keep"),
        (processor.refunds.iter().any(|it| it.state == RefundState::Pending), "a refund is still pending"),
        (stock.sold != kept, "the sold stock is not what the customer keeps"),
        (processor.intents.iter().any(|it| matches!(it, Held | Challenged | ChallengeFailed)), "a hold or a challenge is left"),
        (stock.reserved > 0, "a reservation is left"),
    ])
}

fn charged(world: &World) -> i64 {
    let intents = world.processor.intents.iter();
    intents.filter(|it| **it == Captured).map(|_| PRICE).sum()
}

fn refunded(world: &World) -> i64 {
    world.processor.refunds.iter().map(|it| it.minor).sum()
}

fn first<const N: usize>(rules: [(bool, &'static str); N]) -> Option<&'static str> {
    let mut rules = rules.into_iter();
    rules.find_map(|(is_broken, rule)| is_broken.then_some(rule))
}
