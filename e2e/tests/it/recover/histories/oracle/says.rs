//! What the API says of an order. These rules also hold while refunds are pending and disputes are open.

use std::ops::RangeInclusive;

use tercet_contracts::{
    order::v1::{self as pb, order::State, order_return},
    payment::v1::payment,
};

use super::{
    super::{rest::is_open_at_bank, world::World},
    Fault, Rule, Seen,
    customer::Customer,
    exchange, is_running, is_with_person,
};

pub(in super::super) fn amounts(world: &World, seen: &Seen) -> Vec<Fault> {
    let Some(order) = seen
        .order
        .as_ref()
        .filter(|_| !is_any_running(seen) && !is_with_person(world, seen))
    else {
        return Vec::new();
    };
    let granted = match order.state() {
        State::Cancelled => order.total_minor,
        _ => completed(order).map(|it| it.share_minor).sum(),
    };
    let refunded = granted.min(seen.account.refunded() + seen.payment.repaid_minor);
    // The rule for the money judges the payment's debt.
    let owed = seen.payment.owed_minor;
    let amounts = [
        (
            Rule::RefundedIsWrong,
            order.refunded_minor,
            refunded..=refunded,
        ),
        (Rule::OwedIsWrong, order.owed_minor, owed..=owed),
        (
            Rule::WithdrawnIsWrong,
            order.withdrawn_minor,
            unpaid(world, seen, order),
        ),
    ];
    let wrong = amounts.into_iter().filter(|it| !it.2.contains(&it.1));
    wrong
        .map(|(rule, shown, due)| (rule, format!("it shows {shown}, not {due:?}")))
        .collect()
}

/// Judges the answer to the claim of the order, or of one of its replacements.
pub(in super::super) fn claim(
    world: &World,
    seen: &Seen,
    is_replacement: bool,
    refusal: Option<&str>,
) -> Option<Fault> {
    let order = seen
        .order
        .as_ref()
        .filter(|it| it.state() == State::Confirmed)?;
    let (customer, mut unpaid) = (Customer::of(world, seen), unpaid(world, seen, order));
    if is_replacement && customer.refunded_units == world.basket.units() {
        // A fee that nobody has explained could pay for it.
        unpaid = order.total_minor * i64::from(!customer.has_unlinked_return)..=order.total_minor;
    }
    let rule = match refusal {
        _ if is_any_running(seen) || is_with_person(world, seen) => return None,
        None if *unpaid.start() > 0 => Rule::UnpaidOrderIsClaimed,
        Some(_) if *unpaid.end() == 0 => Rule::PaidOrderIsRefused,
        _ => return None,
    };
    Some((
        rule,
        format!("{unpaid:?} is unpaid, and the refusal is {refusal:?}"),
    ))
}

/// The order or a replacement. An original counts its replacement until that one's cancel has ended, which can wait out
/// a backoff after a recovery.
fn is_any_running(seen: &Seen) -> bool {
    let all = [seen].into_iter().chain(&seen.replacements);
    all.filter_map(|shown| shown.order.as_ref()).any(is_running)
}

/// An order waits only for its bank, also without Kafka.
pub(in super::super) fn progress(seen: &Seen) -> Option<Fault> {
    let order = seen.order.as_ref().filter(|it| is_running(it))?;
    let is_challenged = seen
        .account
        .intents
        .values()
        .any(|it| it == "requires_action");
    let rule = if is_challenged && !order.challenge_required {
        Rule::ChallengeIsHidden
    } else if !is_open_at_bank(&seen.account) && seen.account.disputes.is_empty() {
        Rule::OrderNeverEnds
    } else {
        return None;
    };
    Some((rule, format!("it is {:?}: {}", order.state(), order.stage)))
}

pub(super) fn completed(order: &pb::Order) -> impl Iterator<Item = &pb::OrderReturn> {
    order
        .returns
        .iter()
        .filter(|it| it.state() == order_return::State::Completed)
}

/// By how much the shop keeps less than the customer's goods are worth, once the pending refunds have arrived.
/// Beside a replacement, a deduction without a stated purpose may count as its price.
fn unpaid(world: &World, seen: &Seen, order: &pb::Order) -> RangeInclusive<i64> {
    if order.state() == State::Cancelled {
        return 0..=0;
    }
    let (account, payment) = (&seen.account, &seen.payment);
    let mut pending = account.refunds.iter().filter(|it| it.status == "pending");
    let customer = Customer::of(world, seen);
    let (goods, kept) = (
        customer.holds + customer.holds_in_exchange,
        customer.net_paid(),
    );
    let unstated = customer.unstated * i64::from(exchange::kept_units(world, seen) > 0);
    // An operator's refund can wait behind one from outside. The card processor has no record of it then.
    let is_behind =
        payment.state() == payment::State::Refunding && pending.any(|it| it.refund_id.is_none());
    let waiting = i64::from(is_behind)
        * world
            .latest_refund
            .map_or(0, |it| it.1)
            .max(payment.owed_minor);
    (goods - kept).max(0)..=(goods + unstated - (kept - waiting).max(0)).max(0)
}
