//! The rules: compares a [`World`] with what the system and the card processor show. No IO.
//!
//! - What the customer has paid, less what was returned and is owed, equals the goods that they keep.
//! - The order shows the right refunded, owed and withdrawn amounts, and can be claimed exactly if it is paid.
//! - A replacement's original keeps its money, and the audit names a failed exchange with what its [`customer`] lacks.
//! - Without Kafka, an order waits only for its bank.
//! - The units of each SKU add up.
//! - The warehouse's list has the units that are really open.
//! - The shop's webhook receiver has each fact once, by its id.
//! - No other order is stopped, and the audit reports nothing else but debts.
//!
//! For an order that the recovery leaves to an operator, the plan must have named it, no money may have left, and no
//! stock may have appeared.

mod customer;
mod exchange;
mod says;

use std::collections::BTreeMap;

use serde_json::Value;
use tercet_contracts::{
    order::v1::{self as pb, order::State, order_return},
    payment::v1::Payment,
};
use tercet_inspect::records::Account;

use super::{
    history::Phase,
    world::{Kind, World},
};
pub(super) use exchange::{audit_of_exchange, recovery_of_exchange};
pub(super) use says::{amounts, claim, progress};

/// Each is named after the way in which it is broken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rule {
    /// The shop keeps more money than the customer's goods are worth, and records no debt for it.
    CustomerIsShort,
    ShopIsShort,
    StockIsInvented,
    StockIsLost,
    /// A confirmed order was cancelled without a request, or an accepted cancel had no effect.
    AnswerIsBroken,
    OrderNeverEnds,
    /// `tercet recover` neither ends it nor asks a person, although no refund is pending and no dispute is open.
    CaseNeverEnds,
    ReportIsRefused,
    ListIsWrong,
    /// Directly after the recovery, before any client has repeated a call.
    RefundedUnitIsListed,
    UnpaidOrderIsClaimed,
    PaidOrderIsRefused,
    /// The order shows another amount than the card processor's records give.
    RefundedIsWrong,
    OwedIsWrong,
    WithdrawnIsWrong,
    ChallengeIsHidden,
    /// The customer has a replacement, and the money of its original.
    ReplacementIsUnpaid,
    /// An event of a replacement has the reference of its original.
    EventIsAmbiguous,
    /// A person must act, and neither the recovery nor the audit says so.
    PersonIsNotTold,
    /// The audit states another amount than the customer lacks, or none although every return is linked.
    DueIsWrong,
    /// The recovery has undone a replacement that a return had paid for, and does not say so.
    LostExchangeIsHidden,
    FactHasTwoIds,
    FactIsMissing,
    OtherOrdersAreBlocked,
    /// The audit reports something else than a debt.
    AuditObjects,
}

/// A broken rule, with its figures.
pub(super) type Fault = (Rule, String);

/// What is shown of one history.
#[derive(Debug, Default)]
pub(super) struct Seen {
    /// `None` if it is lost.
    pub(super) order: Option<pb::Order>,
    /// All zero if there is none.
    pub(super) payment: Payment,
    pub(super) account: Account,
    /// By line: the units on hand, and those that are reserved.
    pub(super) stock: [(i64, i64); 2],
    /// The order's open units in the warehouse's lists.
    pub(super) listed: [i64; 2],
    /// In the order of the world's.
    pub(super) replacements: Vec<Seen>,
    /// The shop's events, one for each id.
    pub(super) events: Vec<Value>,
}

impl Seen {
    fn state(&self) -> Option<State> {
        self.order.as_ref().map(pb::Order::state)
    }

    fn has_failed_refund(&self) -> bool {
        self.account.refunds.iter().any(|it| it.status == "failed")
    }
}

/// At the end of a history. `has_lost_stock` says whether the inventory database was restored.
pub(super) fn judge(world: &World, seen: &Seen, has_lost_stock: bool) -> Vec<Fault> {
    let mut faults = repeated_facts(seen);
    faults.extend(broken_answer(world, seen));
    faults.extend(world.unfinished.clone().map(|it| (Rule::CaseNeverEnds, it)));
    faults.extend(exchange::judge(world, seen));
    if is_with_person(world, seen) {
        if !world.was_named {
            faults.push((
                Rule::PersonIsNotTold,
                "it is lost, and was shipped".to_owned(),
            ));
        }
        // Nothing must have been done, but no money may have left and no stock appeared without a reason.
        let found = money(world, seen, None).filter(|it| it.0 == Rule::ShopIsShort);
        faults.extend(found.filter(|_| !world.is_refund_wanted));
        // The stock of such an order cannot be found if its reservation and its events are lost too.
        let found = stock(world, seen, [0; 2]).filter(|it| it.0 == Rule::StockIsInvented);
        faults.extend(found.filter(|_| !has_lost_stock || world.was_confirmed));
        return faults;
    }
    if let Some(order) = seen.order.as_ref().filter(|it| is_running(it)) {
        let figures = format!("it is {:?}: {}", order.state(), order.stage);
        faults.push((Rule::OrderNeverEnds, figures));
        return faults;
    }
    let confirmed = seen
        .order
        .as_ref()
        .filter(|it| it.state() == State::Confirmed);
    let open = confirmed.map_or([0; 2], |it| world.open(it));
    faults.extend(money(world, seen, confirmed));
    faults.extend(amounts(world, seen));
    faults.extend(stock(world, seen, open));
    faults.extend(confirmed.and_then(|_| list(world, seen, open)));
    faults.extend(missing_facts(seen));
    faults
}

/// The card processor has each refund under its return's id, so the recovery can know of it without an event.
pub(super) fn judge_recovery(world: &World, seen: &Seen, line: usize) -> Option<Fault> {
    let listed = seen.listed[line];
    let refunded = world.units_of_returns(line, |it| {
        let mut refunds = seen.account.succeeded_refunds();
        it.kind == Kind::Dropped && refunds.any(|refund| refund.refund_id == it.id)
    });
    let most = world.basket.quantities[line]
        - refunded
        - world.units_of_parcels(line, |it| it.is_reported);
    let figures = format!("{listed} units are listed, at most {most} are open");
    let is_wrong = refunded > 0 && listed > most && !is_with_person(world, seen);
    is_wrong.then_some((Rule::RefundedUnitIsListed, figures))
}

pub(super) fn is_with_person(world: &World, seen: &Seen) -> bool {
    let is_lost_after_shipping = seen.order.is_none() && world.has_shipped();
    let has_kept = world.replacements.iter().any(|it| it.is_excepted);
    has_kept || world.decision.is_some() || world.has_open_case || is_lost_after_shipping
}

fn is_running(order: &pb::Order) -> bool {
    let mut returns = order.returns.iter();
    matches!(order.state(), State::Pending | State::Cancelling)
        || returns.any(|it| it.state() == order_return::State::Pending)
}

/// Money paid, less money returned and owed, equals the goods that the customer has or will get, less goodwill.
fn money(world: &World, seen: &Seen, confirmed: Option<&pb::Order>) -> Option<Fault> {
    let account = &seen.account;
    let (paid, refunded) = (account.captured(), account.refunded());
    let withdrawn = account.charged_back() + account.disputed();
    let transferred = world.transferred_minor;
    let owed = (seen.payment.owed_minor - world.unrecorded_minor(seen.payment.repaid_minor)).max(0);
    let kept = paid - refunded - withdrawn - transferred - owed;
    let open = confirmed.map_or([0; 2], |it| world.open(it));
    let units = [0, 1].map(|line| world.shipped(line) - world.came_back(line) + open[line]);
    let fees = confirmed.map_or(0, |it| world.fees_minor(it));
    let goods = (units[0] + units[1]) * world.basket.unit_minor() + fees;
    // Once there can be a debt, an operator's refund may have paid that instead of being goodwill.
    let may_owe = seen.has_failed_refund() || !account.disputes.is_empty();
    let certain = account
        .succeeded_refunds()
        .filter(|it| it.is_by_operator() && !may_owe && !world.has_return(it.refund_id.as_deref()));
    let certain = certain
        .map(|it| it.amount)
        .sum::<i64>()
        .min(world.goodwill_minor);
    // Goodwill never excuses that more goes back than was paid.
    let least = (goods - world.goodwill_minor).max(-world.unlimited_minor);
    let rule = if kept > (goods - certain).max(0) {
        Rule::CustomerIsShort
    } else if kept + withdrawn < least {
        // What a dispute takes is the bank's decision, so it is added back.
        Rule::ShopIsShort
    } else {
        return None;
    };
    let figures = format!(
        "paid {paid} - refunded {refunded} - withdrawn {withdrawn} - transferred {transferred} - owed {owed} \
         = {kept}, for goods of {goods} and goodwill of {}",
        world.goodwill_minor
    );
    Some((rule, figures))
}

fn stock(world: &World, seen: &Seen, open: [i64; 2]) -> impl Iterator<Item = Fault> {
    (0..2).filter_map(move |line| stock_of(seen.stock[line], world.on_shelf(line), open[line]))
}

fn stock_of((on_hand, reserved): (i64, i64), shelf: i64, open: i64) -> Option<Fault> {
    let rule = if on_hand > shelf - open {
        Rule::StockIsInvented
    } else if on_hand < shelf - open || reserved != 0 {
        Rule::StockIsLost
    } else {
        return None;
    };
    let figures = format!(
        "{on_hand} on hand, {reserved} reserved; the shelf has {shelf}, {open} of them sold"
    );
    Some((rule, figures))
}

fn list(world: &World, seen: &Seen, open: [i64; 2]) -> Option<Fault> {
    if let Some(reason) = world.parcels.iter().find_map(|it| it.refusal.clone()) {
        return Some((Rule::ReportIsRefused, reason));
    }
    let figures = format!("{:?} units are listed, {open:?} are open", seen.listed);
    (seen.listed != open).then_some((Rule::ListIsWrong, figures))
}

fn broken_answer(world: &World, seen: &Seen) -> Option<Fault> {
    let may_be_refused = seen.has_failed_refund() || !seen.account.disputes.is_empty();
    let is_excused = may_be_refused || world.may_be_refused || is_with_person(world, seen);
    let figures = match (seen.state()?, world.cancelled_in) {
        (State::Cancelled, None) if world.was_confirmed => {
            "it was confirmed, and is cancelled without a request"
        }
        (State::Confirmed, Some(phase)) if phase != Phase::Unpublished && !is_excused => {
            "its cancel was accepted, and it is confirmed"
        }
        _ => return None,
    };
    Some((Rule::AnswerIsBroken, figures.to_owned()))
}

/// The number of ids of each fact that happens only once: its type, and its return or parcel.
fn facts(seen: &Seen) -> BTreeMap<(&str, &str), usize> {
    let mut facts = BTreeMap::new();
    for event in &seen.events {
        let kind = event["type"].as_str().unwrap().rsplit('.').next().unwrap();
        let data = &event["data"];
        let subject = data["orderReturn"]["returnId"].as_str();
        let subject = subject.or(data["shipment"]["trackingNumber"].as_str());
        if subject.is_some() || ["OrderPlaced", "OrderConfirmed", "OrderCancelled"].contains(&kind)
        {
            *facts
                .entry((kind, subject.unwrap_or_default()))
                .or_default() += 1;
        }
    }
    facts
}

fn repeated_facts(seen: &Seen) -> Vec<Fault> {
    let repeated = facts(seen).into_iter().filter(|it| it.1 > 1);
    let kinds: Vec<_> = repeated.map(|((kind, _), _)| kind).collect();
    Vec::from_iter((!kinds.is_empty()).then(|| (Rule::FactHasTwoIds, kinds.join(", "))))
}

fn missing_facts(seen: &Seen) -> Option<Fault> {
    let facts = facts(seen);
    let mut expected = match seen.state() {
        Some(State::Confirmed) => vec![("OrderPlaced", ""), ("OrderConfirmed", "")],
        Some(_) => vec![("OrderPlaced", ""), ("OrderCancelled", "")],
        // A shop that has heard of a lost order must also hear of its end.
        None if facts.is_empty() => Vec::new(),
        None => vec![("OrderCancelled", "")],
    };
    if let Some(order) = &seen.order {
        let parcels = order.shipments.iter().filter(|it| !it.lines.is_empty());
        expected.extend(parcels.map(|it| ("OrderShipped", it.tracking_number.as_str())));
        let returns = order
            .returns
            .iter()
            .filter(|it| it.state() == order_return::State::Completed);
        expected.extend(returns.map(|it| ("OrderReturned", it.return_id.as_str())));
    }
    let missing = expected.into_iter().filter(|it| !facts.contains_key(it));
    let kinds: Vec<_> = missing.map(|it| it.0).collect();
    (!kinds.is_empty()).then(|| (Rule::FactIsMissing, kinds.join(", ")))
}

#[cfg(test)]
mod tests;
