//! The figures of a run.
//!
//! The recovery time begins when a fault ends: the process is started again, the link is back, the standby is promoted,
//! or the disk has room. It ends when the last delayed order has finished, as its client sees it. An order is delayed
//! if it takes more than a second. Kinds that are slow without a fault do not count. So 0.0 s means that no order was
//! still delayed when the fault ended. On an overloaded machine every order takes more than a second, and the times are
//! too long.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    time::Duration,
};

use tercet_contracts::order::v1::Order;

use crate::{
    clients::{Answer, Entry, Record, customer_id, ending},
    schedule::{KINDS, Round},
};

/// A table of the recovery times. A round with several faults has no single cause, so those have a row of their own.
pub(crate) fn recoveries(rounds: &[(&Round, Duration)]) -> String {
    let mut table = format!(
        "{:<20}{:>8}{:>8}{:>10}{:>10}\n",
        "recovery after", "faults", "rounds", "median", "worst"
    );
    let faults = || rounds.iter().flat_map(|(round, _)| &round.faults);
    let (single, several): (Vec<_>, Vec<_>) =
        rounds.iter().partition(|(it, _)| it.faults.len() == 1);
    for kind in &KINDS {
        let of_kind = |round: &Round| round.faults.iter().any(|it| it.kind == kind.name);
        let times = single.iter().filter(|(it, _)| of_kind(it)).map(|it| it.1);
        let count = faults().filter(|it| it.kind == kind.name).count();
        add_row(&mut table, kind.name, &count.to_string(), times.collect());
    }
    let times = several.iter().map(|(_, time)| *time).collect();
    add_row(&mut table, "several at once", "", times);
    table
}

fn add_row(table: &mut String, name: &str, faults: &str, mut times: Vec<Duration>) {
    times.sort();
    if let (Some(median), Some(worst)) = (times.get(times.len() / 2), times.last()) {
        let (rounds, median, worst) = (times.len(), median.as_secs_f64(), worst.as_secs_f64());
        let _ = writeln!(
            table,
            "{name:<20}{faults:>8}{rounds:>8}{median:>8.1} s{worst:>8.1} s"
        );
    }
}

/// What the clients were told, and how the orders ended.
pub(crate) fn orders(record: &Record, orders: &[Order]) -> String {
    let entries = record.entries();
    let count = |answer: Answer| entries.iter().filter(|it| it.answer == answer).count();
    let (refused, unknown) = (count(Answer::Refused), count(Answer::Unknown));
    let acknowledged = entries.len() - refused - unknown;
    let customers: BTreeSet<_> = orders.iter().map(|it| it.customer_id.as_str()).collect();
    let is_lost = |(number, entry): &(usize, &Entry)| {
        matches!(entry.answer, Answer::Acknowledged(_))
            && !customers.contains(customer_id(*number).as_str())
    };
    let lost = entries.iter().enumerate().filter(is_lost).count();
    let excused = entries.iter().filter(|it| it.loss.is_some()).count();
    let mut endings = BTreeMap::new();
    for ending in orders.iter().filter_map(ending) {
        *endings.entry(ending).or_default() += 1;
    }
    format!(
        "orders: {} sent; {acknowledged} acknowledged; {refused} refused, none exists; \
         {unknown} without an answer, {} of them exist; {excused} met a restore, which lost {lost}\nendings: {}\nfailed calls: {}{}",
        entries.len(),
        orders.len().saturating_sub(acknowledged - lost),
        counts(&endings),
        counts(&record.failed_calls()),
        latencies(&entries).unwrap_or_default(),
    )
}

/// Of the orders that wait for nobody when there is no fault.
fn latencies(entries: &[Entry]) -> Option<String> {
    let quick = entries.iter().filter(|it| it.kind.is_quick);
    let mut times: Vec<_> = quick
        .filter_map(|it| Some(it.finished? - it.arrived))
        .collect();
    times.sort();
    let last = times.len().checked_sub(1)?;
    let at = |percent: usize| times.get(last * percent / 100).map(Duration::as_secs_f64);
    let (p50, p99, worst) = (at(50)?, at(99)?, at(100)?);
    Some(format!(
        "\nlatency: p50 {p50:.2} s, p99 {p99:.2} s, worst {worst:.2} s"
    ))
}

fn counts(counts: &BTreeMap<&str, usize>) -> String {
    let parts: Vec<_> = counts
        .iter()
        .map(|(name, count)| format!("{count} {name}"))
        .collect();
    parts.join(", ")
}
