//! All bugs, by crate, so that each crate's dependencies are built once.

mod command_guard;
mod commands;
mod exchanges;
mod idempotency;
mod inbox;
mod installation;
mod inventory;
mod money;
mod order;
mod outbox;
mod outside_calls;
mod participant;
mod payment;
mod saga;
mod saga_postgres;
mod sdk;

use crate::bug::{Bug, Test};

pub(crate) const ALL: &[&[Bug]] = &[
    money::BUGS,
    saga::BUGS,
    idempotency::BUGS,
    command_guard::BUGS,
    inbox::BUGS,
    outbox::BUGS,
    saga_postgres::BUGS,
    installation::BUGS,
    participant::BUGS,
    sdk::BUGS,
    commands::BUGS,
    inventory::BUGS,
    payment::BUGS,
    order::BUGS,
    exchanges::BUGS,
    outside_calls::BUGS,
];

/// These must also break a rule of `make interleavings`.
const IN_INTERLEAVINGS: &[&str] = &[
    "the outcome of any command advances the saga",
    "steps are compensated in forward order",
    "a saga is cancelled after its pivot",
    "a cancel does not undo the outstanding step",
    "a command in progress is executed again",
    "a command is executed after its undo",
    "the undo of a commit returns stock that was not sold",
    "one unit more than the last ones is given away",
    "each attempt creates an intent of its own",
    "a hold is declined and not released",
    "a refund is retried without searching the refunds",
    "a refused capture leaves the stock sold",
    "an open challenge counts as a hold",
    "a charge with an unknown outcome is not undone",
    "a delayed refund counts as done",
    "an order that is being cancelled is claimed",
    "a unit is returned twice",
];

/// The bugs of [`IN_INTERLEAVINGS`], with that check as their test.
pub(crate) fn for_interleavings() -> Vec<Bug> {
    let all = ALL.iter().copied().flatten();
    let chosen = all.filter(|it| IN_INTERLEAVINGS.contains(&it.name));
    let test = Test::Interleavings;
    chosen.map(|it| Bug { test, ..*it }).collect()
}

#[cfg(test)]
mod tests;
