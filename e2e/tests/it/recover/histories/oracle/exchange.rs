//! The rules for an order together with its replacements.

use tercet_client::view::money;
use tercet_contracts::order::v1::order::State;

use super::{
    super::world::{Replacement, STOCK, World},
    Fault, Rule, Seen,
    customer::Customer,
    is_running, is_with_person, missing_facts, repeated_facts, stock_of,
};

pub(super) fn judge(world: &World, seen: &Seen) -> Vec<Fault> {
    let mut faults = Vec::new();
    let is_given_back = match seen.state() {
        None => world.decision.is_none() && !world.has_open_case,
        state => state == Some(State::Cancelled),
    };
    if is_given_back && kept_units(world, seen) > 0 {
        faults.push((
            Rule::ReplacementIsUnpaid,
            format!("the original is {:?}", seen.state()),
        ));
    }
    let reference = seen.order.as_ref().map(|it| it.reference.as_str());
    for (replacement, shown) in world.replacements.iter().zip(&seen.replacements) {
        let is_ambiguous =
            |it: &&serde_json::Value| reference.is_some_and(|text| it["data"]["reference"] == text);
        let ambiguous = shown.events.iter().rfind(is_ambiguous);
        faults.extend(ambiguous.map(|it| (Rule::EventIsAmbiguous, it["type"].to_string())));
        faults.extend(repeated_facts(shown));
        if is_with_person(world, seen) {
            continue;
        }
        let running = shown.order.as_ref().filter(|it| is_running(it));
        faults.extend(
            running.map(|it| (Rule::OrderNeverEnds, format!("a replacement: {}", it.stage))),
        );
        faults.extend(stock_of(shown.stock[1], STOCK, kept(replacement, shown)));
        faults.extend(missing_facts(shown));
    }
    faults
}

/// The audit must name a customer whose replacement has failed, unless money has gone back instead.
pub(in super::super) fn audit_of_exchange(
    world: &World,
    seen: &Seen,
    finding: Option<&String>,
) -> Option<Fault> {
    let state = seen.state().filter(|_| !is_with_person(world, seen))?;
    let customer = Customer::of(world, seen);
    let has_failed = state == State::Confirmed && customer.has_failed_replacement;
    let short = customer.short();
    let rule = match finding {
        None if has_failed && short > 0 => Rule::PersonIsNotTold,
        None => return None,
        Some(_) if !has_failed => Rule::AuditObjects,
        Some(text) if text.contains(&format!("goods for {} ", money(short, "EUR"))) => return None,
        Some(text) if text.contains("is unknown") && customer.has_unlinked_return => return None,
        Some(_) => Rule::DueIsWrong,
    };
    let finding = finding.map_or("nothing", String::as_str);
    Some((
        rule,
        format!("{short} is due to {customer:?}; the audit says {finding}"),
    ))
}

/// Directly after the recovery, when goodwill and disputes may not have settled.
pub(in super::super) fn recovery_of_exchange(world: &World, seen: &Seen) -> Option<Fault> {
    let customer = Customer::of(world, seen);
    let is_settled = world.goodwill_minor == 0 && seen.account.disputes.is_empty();
    let is_due = seen.state()? == State::Confirmed && customer.has_paid_for_lost_replacement;
    let is_named = world.is_exchange_named || is_with_person(world, seen);
    (is_settled && is_due && !is_named)
        .then(|| (Rule::LostExchangeIsHidden, format!("{customer:?}")))
}

/// Those of all replacements that the customer has, or will get.
pub(super) fn kept_units(world: &World, seen: &Seen) -> i64 {
    let all = world.replacements.iter().zip(&seen.replacements);
    all.map(|(replacement, shown)| kept(replacement, shown))
        .sum()
}

pub(super) fn kept(replacement: &Replacement, shown: &Seen) -> i64 {
    let is_sold = replacement.is_shipped || shown.state() == Some(State::Confirmed);
    replacement.units() * i64::from(is_sold && replacement.returned.is_none())
}
