//! `make interleavings`: two orders compete for the last unit, in every order of events with a few faults.
//!
//! The decisions are the services' own: see [`sources`]. Rows, messages, time and the card processor are values in a
//! [`World`](world::World). [`outside`] is a second model, of a saga that calls a third party.
//! docs/reference/testing.md has the bounds and the results.
//!
//! The model repeats three choices: which work a payment's worker does next, which saga gets a reply, and what a
//! participant does with an admitted undo. All of these have tests on real servers.
//!
//! A transaction is one step. Restored databases, operators, disputes, expired idempotency keys and orders with several
//! units are left out. So are the checks of a payment before a refund and after a refused one, and the inbox: a saga
//! sees each repeated reply.

// The services' files bring their unit tests, which compile only in their own crates.
#![cfg(not(test))]

mod app;
mod guard;
mod identity;
mod inventory;
mod network;
mod order;
mod outside;
mod packed;
mod processor;
mod rows;
mod rules;
mod sagas;
mod search;
mod sources;
mod steps;
mod world;

use std::{process::ExitCode, slice, time::Instant};

use clap::{Parser, ValueEnum as _};
// The services' files import these from the root of their crates.
use network::Reply as KeptOutcome;
use outside::Setup;
use sources::{domain, gateway, order_service, store};

/// Checks two orders for the last unit, and a saga with outside calls, in every interleaving. Prints the shortest one
/// that breaks a rule.
///
/// A fault multiplies the states by up to a hundred: `--hold 1` needs 5 GB of memory.
#[derive(Debug, Parser)]
#[command(name = "interleavings")]
struct Options {
    /// The most faults for an order that is charged directly, beside a competitor that may take the unit at any moment
    #[arg(long, value_name = "FAULTS", default_value_t = 1)]
    direct: u8,

    /// The same for an order with a hold
    #[arg(long, value_name = "FAULTS", default_value_t = 0)]
    hold: u8,

    /// The most faults for two whole orders together
    #[arg(long, value_name = "FAULTS", default_value_t = 0)]
    two: u8,

    /// The most faults for the saga with outside calls
    #[arg(long, value_name = "FAULTS", default_value_t = 2)]
    outside: u8,

    /// Check only the saga with outside calls, and only in this setup
    #[arg(long)]
    setup: Option<Setup>,
}

#[expect(clippy::print_stdout, reason = "the result is the program's output")]
fn main() -> anyhow::Result<ExitCode> {
    let options = Options::parse();
    let mut trace = None;
    if options.setup.is_none() {
        trace = check_orders(&options)?;
    }
    if trace.is_none() {
        trace = check_outside_calls(&options)?;
    }
    if let Some(trace) = trace {
        println!("\n{trace}");
        return Ok(ExitCode::FAILURE);
    }
    println!("no rule is broken");
    Ok(ExitCode::SUCCESS)
}

/// Returns a trace if a rule is broken.
#[expect(clippy::print_stdout, reason = "the result is the program's output")]
fn check_outside_calls(options: &Options) -> anyhow::Result<Option<String>> {
    let chosen = options.setup.as_ref().map(slice::from_ref);
    println!("outside calls       faults      states    time");
    // A trace with fewer faults is easier to understand than a shorter one with more.
    for faults in 0..=options.outside {
        for setup in chosen.unwrap_or(&Setup::SAFE) {
            let began = Instant::now();
            let found = outside::run(*setup, faults)?;
            let name = setup.to_possible_value().unwrap_or_default();
            let (name, seconds) = (name.get_name(), began.elapsed().as_secs());
            println!("{name:<19} {faults:>6} {:>11} {seconds:>5} s", found.states);
            if found.trace.is_some() {
                return Ok(found.trace);
            }
        }
    }
    Ok(None)
}

/// Returns a trace if a rule is broken.
#[expect(clippy::print_stdout, reason = "the result is the program's output")]
fn check_orders(options: &Options) -> anyhow::Result<Option<String>> {
    use world::Flow::{Competitor, Direct, Hold};
    let search = search::Search::default();
    let runs = [
        ([Direct, Competitor], options.direct),
        ([Hold, Competitor], options.hold),
        ([Direct, Direct], options.two),
        ([Direct, Hold], options.two),
        ([Hold, Hold], options.two),
    ];
    println!("order A  order B  faults      states    time");
    for faults in 0..=options.direct.max(options.hold).max(options.two) {
        for (flows, _) in runs.into_iter().filter(|(_, most)| faults <= *most) {
            let began = Instant::now();
            let found = search.run(flows, faults)?;
            let [a, b] = flows.map(|it| format!("{it:?}").to_lowercase());
            let (states, seconds) = (found.states, began.elapsed().as_secs());
            println!("{a:<8} {b:<8} {faults:>6} {states:>11} {seconds:>5} s");
            if found.trace.is_some() {
                return Ok(found.trace);
            }
        }
    }
    Ok(None)
}
