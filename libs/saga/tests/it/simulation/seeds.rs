//! The tests: many runs, one for each seed.
#![allow(
    clippy::print_stdout,
    reason = "the trace of a seed is printed for --nocapture"
)]

use tercet_saga::Rules;

use super::{Missing, Simulation};

/// Makes the simulation of a seed, with a trace if it will be printed.
type Begin = fn(u64, Rules, Option<Vec<String>>) -> Simulation;

fn with_faults(seed: u64, rules: Rules, trace: Option<Vec<String>>) -> Simulation {
    Simulation::new(seed, rules, None, trace)
}

fn with_faults_and_a_restore(seed: u64, rules: Rules, trace: Option<Vec<String>>) -> Simulation {
    let mut simulation = Simulation::new(seed, rules, None, trace);
    simulation.schedule_restore();
    simulation
}

fn with_only_a_restore(seed: u64, rules: Rules, trace: Option<Vec<String>>) -> Simulation {
    let mut simulation = Simulation::without_faults(seed, rules, None, trace);
    simulation.schedule_restore();
    simulation
}

#[test]
fn saga_completes_or_compensates_under_random_faults() {
    every_seed("random_faults", with_faults);
}

#[test]
#[ignore = "slow: make test-all"]
fn saga_restored_from_a_backup_continues_or_is_stuck() {
    every_seed("restored_from_a_backup", with_faults_and_a_restore);
}

#[test]
#[ignore = "slow: make test-all"]
fn restored_saga_past_its_pivot_completes() {
    every_seed("past_its_pivot", with_only_a_restore);
}

#[test]
fn same_seed_gives_the_same_run() {
    for seed in 0..100 {
        let (trace, end) = run_traced(with_faults_and_a_restore, seed, Rules::SDK);
        assert!(!trace.is_empty());
        assert_eq!(
            (trace, end),
            run_traced(with_faults_and_a_restore, seed, Rules::SDK)
        );
    }
}

/// Checks that find nothing prove something only if they can find something.
#[test]
fn missing_safety_measure_is_detected() {
    for missing in [
        Missing::Guard,
        Missing::Tombstone,
        Missing::Fence,
        Missing::VersionCheck,
    ] {
        let found = (0..10_000).find_map(|seed| {
            Simulation::new(seed, Rules::PLAIN, Some(missing), None)
                .run()
                .err()
        });
        assert!(found.is_some(), "{missing:?} was not found");
        println!("{missing:?}: {}", found.unwrap_or_default());
    }
}

/// 10,000 seeds, or `TERCET_WORLD_SEEDS` many, or only the seed `TERCET_WORLD_SEED`.
fn every_seed(test: &str, begin: Begin) {
    for rules in [Rules::PLAIN, Rules::SDK] {
        println!("{rules:?}");
        every_seed_under(rules, test, begin);
    }
}

fn every_seed_under(rules: Rules, test: &str, begin: Begin) {
    if let Some(seed) = switch("TERCET_WORLD_SEED") {
        let (trace, end) = run_traced(begin, seed, rules);
        println!("{}", trace.join("\n"));
        return assert_eq!(end, Ok(()));
    }
    for seed in 0..switch("TERCET_WORLD_SEEDS").unwrap_or(10_000) {
        if begin(seed, rules, None).run().is_err() {
            let (trace, end) = run_traced(begin, seed, rules);
            panic!(
                "{}\nseed {seed}: {end:?}\nrepeat with: TERCET_WORLD_SEED={seed} cargo test -p tercet-saga \
                 --test it {test} -- --nocapture",
                trace.join("\n")
            );
        }
    }
}

fn run_traced(begin: Begin, seed: u64, rules: Rules) -> (Vec<String>, Result<(), String>) {
    let mut simulation = begin(seed, rules, Some(Vec::new()));
    let end = simulation.run();
    (simulation.trace.unwrap_or_default(), end)
}

#[expect(
    clippy::disallowed_methods,
    reason = "a switch of this test, not a setting of a service"
)]
fn switch(name: &str) -> Option<u64> {
    let given = std::env::var(name).ok()?;
    Some(given.parse().expect(name))
}
