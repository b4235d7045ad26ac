//! The restore matrix: `make restore-matrix`.
//!
//! Each story of [`history`] is played once for each of its steps, with a product of its own, and the backup is taken
//! after that step. So one backup catches every story at every point. Each set of databases is restored, with and
//! without new orders before the recovery, and the clients repeat their lost calls. The [`oracle`] knows only the card
//! processor's records and what the clients did.
//!
//! `TERCET_RESTORE_ONLY=order+payment,quiet` selects one cell, and `TERCET_RESTORE_SEED` another history.

mod history;
mod oracle;

use std::time::Instant;

use futures::{StreamExt as _, stream};
use rand::{SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};
use tercet_harness::stack::Part;
use tercet_order_model::Service;

use super::scene::{back_up, recover, restore};
use crate::fixture::{self, FINISHES_WITHIN, Fixture, NEVER, print_line, sample};
use history::Play;

const CELLS_IN_CI: usize = 1;
const CELLS_AT_ONCE: usize = 2;
const PLAYS_AT_ONCE: usize = 6;

async fn each(plays: impl Iterator<Item = impl Future<Output = ()>>) {
    stream::iter(plays)
        .for_each_concurrent(PLAYS_AT_ONCE, |it| it)
        .await;
}

#[derive(Hash)]
struct Cell {
    restored: Vec<Service>,
    has_traffic: bool,
}

impl Cell {
    fn all() -> Vec<Self> {
        let sets = (1..1 << Service::ALL.len()).map(|bits: usize| {
            let services = Service::ALL.into_iter().enumerate();
            services
                .filter(|(at, _)| bits >> at & 1 == 1)
                .map(|it| it.1)
                .collect::<Vec<_>>()
        });
        let cells = sets.flat_map(|set| {
            [false, true].map(|has_traffic| Self {
                restored: set.clone(),
                has_traffic,
            })
        });
        cells.collect()
    }

    fn name(&self) -> String {
        let names: Vec<_> = self.restored.iter().map(Service::to_string).collect();
        format!(
            "{},{}",
            names.join("+"),
            if self.has_traffic { "busy" } else { "quiet" }
        )
    }

    /// Returns what is wrong at its end.
    async fn run(&self, seed: u64) -> Vec<String> {
        let mut fixture = Fixture::start("restore-matrix", |options| {
            // A charge is held until its release, however slow the machine.
            let held = NEVER.as_millis().to_string();
            fixture::without_waiting_for_disks(options).with_variable(
                Part::Gateway,
                "GATEWAY_HANG_MS",
                &held,
            )
        })
        .await;
        let (began, mut random) = (Instant::now(), StdRng::seed_from_u64(seed));
        let mut plays = Play::all(&mut random);
        plays.shuffle(&mut random);
        for play in &plays {
            play.offer(&fixture).await;
        }
        each(plays.iter_mut().map(|it| it.until_the_backup(&fixture))).await;
        back_up(&fixture, &self.restored).await;
        each(plays.iter_mut().map(|it| it.after_the_backup(&fixture))).await;
        restore(&mut fixture, &self.restored).await;

        if self.has_traffic {
            each(plays.iter_mut().map(|it| it.repeat_lost_calls(&fixture))).await;
            each(plays.iter_mut().map(|it| it.order_the_same_goods(&fixture))).await;
        }
        let shipped = plays
            .iter()
            .find(|it| it.backup == 0 && it.story.contains(&history::Step::Ship));
        let options = format!(
            "--reason restored --yes --refund-shipped {}",
            shipped.unwrap().order.order_id
        );
        // A shortage lasts until the lost delivery is repeated, and a debt until its repayment is.
        recover(&fixture, &options).await;
        each(plays.iter_mut().map(|it| it.repeat_lost_calls(&fixture))).await;
        let (_, left) = recover(&fixture, &options).await;
        let mut faults = oracle::unexpected_cases(&left);
        each(plays.iter().map(|it| it.pass_open_challenge(&fixture))).await;
        fixture.all_ended(FINISHES_WITHIN).await;
        each(plays.iter_mut().map(|it| it.end(&fixture))).await;
        let (exit, left) = recover(&fixture, &options).await;
        faults.extend((exit != 0).then(|| format!("cases are left: {left}")));

        faults.extend(oracle::faults(&fixture, &plays).await);
        let (name, took) = (self.name(), began.elapsed());
        print_line(&format!(
            "{name}: {} plays, {} faults, {took:.0?}",
            plays.len(),
            faults.len()
        ));
        if faults.is_empty() {
            each(plays.iter().map(|it| it.pay_debt(&fixture))).await;
            fixture.close().await;
        }
        faults.iter().map(|it| format!("{name}: {it}")).collect()
    }
}

#[test]
#[ignore = "takes minutes: make restore-matrix"]
#[expect(clippy::disallowed_methods, reason = "a test's own switches")]
fn every_restore_ends_with_the_right_money_and_stock() {
    fixture::run(async {
        let seed = std::env::var("TERCET_RESTORE_SEED").map_or(1, |it| it.parse().unwrap());
        let cells = match std::env::var("TERCET_RESTORE_ONLY") {
            Ok(only) => Cell::all()
                .into_iter()
                .filter(|it| only.split(' ').any(|name| name == it.name()))
                .collect(),
            Err(_) => sample::of(Cell::all(), CELLS_IN_CI),
        };
        assert!(!cells.is_empty(), "TERCET_RESTORE_ONLY names no cell");
        let faults = stream::iter(&cells)
            .map(|it| it.run(seed))
            .buffer_unordered(CELLS_AT_ONCE);
        let faults = faults.concat().await;
        assert!(faults.is_empty(), "seed {seed}:\n{}", faults.join("\n"));
    });
}
