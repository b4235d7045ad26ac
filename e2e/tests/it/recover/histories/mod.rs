//! Histories that are generated from a seed: `make histories`.
//!
//! A [`history`] is one order, and all that happens to it. A [`batch`] of them is played in one system, with one backup
//! and one restore. Each [`play`] records what really happened in its [`world`], and the [`oracle`] compares that with
//! what the system shows. The shortest history that breaks each rule is then made shorter by [`shrink`].
//!
//! The variables are in [`settings`]. A seed repeats the histories, but not the timing of operations that overlap.
//!
//! The last events are lost together with the database's changes. Then hours pass, and the services start in any order.
//! The seed also chooses whether a system checks tokens, whether it has one order service or two, and whether for a
//! while its Kafka is down or its consumer lags.
//!
//! Limits: the SKU that all histories share never runs out, all units of an order have the same share, and payment and
//! inventory have one instance each.

mod batch;
mod calls;
mod complete;
mod exchange;
mod generate;
mod goods;
mod history;
mod money;
mod observe;
mod operator;
mod oracle;
mod play;
mod report;
mod requests;
mod rest;
mod settings;
mod shrink;
mod trouble;
mod world;

use std::collections::BTreeSet;

use futures::{StreamExt as _, stream};
use rand::{SeedableRng as _, rngs::StdRng};
use tercet_order_model::Service;

use crate::fixture::{self, print_line};
use history::{Basket, Caller, History, Operation, Phase, Setup, Step};
use report::Failure;
use settings::Settings;

const BATCH_HISTORIES_MIN: usize = 100;
const BATCH_HISTORIES_MAX: usize = 250;
/// Otherwise a recovery could pass by deciding nothing. Most are orders that were placed and shipped in the lost time.
const WITH_PERSON_PERCENT_MAX: usize = 10;
/// A batch mostly waits.
const BATCHES_AT_ONCE: usize = 2;

#[test]
#[ignore = "takes minutes: make histories"]
fn without_a_restore_every_history_keeps_the_rules() {
    fixture::run(Box::pin(check(Settings::without_restore())));
}

#[test]
#[ignore = "takes minutes: make histories"]
fn with_a_restore_every_history_keeps_the_rules() {
    fixture::run(Box::pin(check(Settings::with_restore())));
}

fn by_staff(card: &'static str, steps: &[(Phase, Operation)]) -> History {
    let step = |&(phase, operation): &_| Step {
        caller: Caller::Staff,
        phase,
        operation,
        is_awaited: true,
    };
    History {
        card,
        basket: Basket {
            quantities: [2, 0],
            ..Basket::default()
        },
        steps: steps.iter().map(step).collect(),
        ..History::default()
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn lost_order_with_a_partly_lost_dispute_is_left_to_a_person() {
    let steps = [
        Operation::Place,
        Operation::Dispute("lost", fixture::PRICE_MINOR),
    ];
    let history = by_staff(
        super::scene::VISA,
        &steps.map(|it| (Phase::AfterBackup, it)),
    );
    let expected = batch::Counts {
        with_person: 1,
        exchange_named_beside_a_wait: 0,
    };
    keeps_the_rules(vec![history], &Service::ALL, expected);
}

#[test]
#[ignore = "slow: make test-all"]
fn dispute_that_is_won_during_a_refund_needs_a_second_one() {
    let price = fixture::PRICE_MINOR;
    let steps = [
        (Phase::AfterBackup, Operation::Place),
        (
            Phase::AfterBackup,
            Operation::Dispute("needs_response", price),
        ),
        (Phase::AfterBackup, Operation::Dispute("lost", 2 * price)),
        (Phase::AfterRecovery, Operation::Dispute("won", price)),
    ];
    let expected = batch::Counts {
        with_person: 0,
        exchange_named_beside_a_wait: 0,
    };
    keeps_the_rules(
        vec![by_staff(super::scene::VISA, &steps)],
        &Service::ALL,
        expected,
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn failed_exchange_is_named_while_another_case_waits() {
    let exchange = Operation::Exchange {
        line: 0,
        new_units: 1,
        paid_minor: fixture::PRICE_MINOR,
        is_linked: true,
    };
    let histories = vec![
        by_staff(
            super::scene::VISA,
            &[
                (Phase::BeforeBackup, Operation::Place),
                (Phase::AfterBackup, exchange),
            ],
        ),
        by_staff(
            generate::REFUNDS_PEND,
            &[(Phase::AfterBackup, Operation::Place)],
        ),
    ];
    let expected = batch::Counts {
        with_person: 0,
        exchange_named_beside_a_wait: 1,
    };
    keeps_the_rules(histories, &[Service::Order], expected);
}

fn keeps_the_rules(histories: Vec<History>, restored: &[Service], expected: batch::Counts) {
    let setup = Setup {
        order_instances: 1,
        databases: restored.into(),
        start_order: Service::ALL.into(),
        ..Setup::default()
    };
    fixture::run(async {
        let (failures, counts) = Box::pin(batch::run(histories, &setup)).await;
        assert!(failures.is_empty(), "{}", report::by_rule(&failures));
        assert_eq!(counts, expected);
    });
}

async fn check(settings: Settings) {
    let mut random = StdRng::seed_from_u64(settings.seed);
    let (mut failures, mut shortest) = (Vec::new(), Vec::new());
    let mut broken = BTreeSet::new();
    // A batch mostly waits, so a long run has larger ones.
    let size = (settings.histories / settings.restored.len().max(4))
        .clamp(BATCH_HISTORIES_MIN, BATCH_HISTORIES_MAX);
    let starts = (0..settings.histories).step_by(size);
    let batches = starts
        .zip(settings.restored.iter().cycle())
        .zip(settings.seed..)
        .map(|((start, restored), number)| {
            let setup = generate::setup(&mut random, restored, number);
            let count = size.min(settings.histories - start);
            let histories =
                (0..count).map(|_| generate::history(&mut random, !restored.is_empty()));
            let histories = histories.collect();
            async move {
                let (found, counts) = Box::pin(batch::run(histories, &setup)).await;
                // Printed now, because a later batch may panic.
                print_line(&report::by_rule(&found));
                (setup, found, counts.with_person)
            }
        });
    let batches: Vec<_> = stream::iter(batches)
        .buffer_unordered(BATCHES_AT_ONCE)
        .collect()
        .await;
    let with_person: usize = batches.iter().map(|it| it.2).sum();
    for (setup, found, _) in batches {
        let mut new = shrink::shortest(&found);
        new.retain(|it| broken.insert(it.rule));
        shortest.extend(Box::pin(shrink_all(new, &setup, settings.shrink_rounds)).await);
        failures.extend(found);
    }
    assert!(
        failures.is_empty(),
        "seed {}, {} histories:\n{}\nThe shortest of each rule:\n{}",
        settings.seed,
        settings.histories,
        report::by_rule(&failures),
        report::by_rule(&shortest)
    );
    assert!(
        with_person * 100 <= settings.histories.max(BATCH_HISTORIES_MIN) * WITH_PERSON_PERCENT_MAX,
        "{with_person} of {} histories are left to a person",
        settings.histories
    );
}

/// Each round is one batch, with the candidates of all failures that the round before has made shorter.
async fn shrink_all(mut open: Vec<Failure>, setup: &Setup, rounds: usize) -> Vec<Failure> {
    let mut finished = Vec::new();
    for _ in 0..rounds {
        let candidates = open.iter().flat_map(|it| shrink::candidates(&it.history));
        let candidates: Vec<_> = candidates.collect();
        if candidates.is_empty() {
            break;
        }
        let (found, ..) = Box::pin(batch::run(candidates, setup)).await;
        for failure in std::mem::take(&mut open) {
            match shrink::shorter(&failure, &found) {
                Some(shorter) => open.push(shorter),
                None => finished.push(failure),
            }
        }
    }
    finished.extend(open);
    finished
}
