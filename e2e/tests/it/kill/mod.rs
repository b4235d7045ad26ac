//! `kill -9` at random for minutes: services are killed while orders with all cards run, and are
//! restarted. Every order finishes, the audit has no findings, and no card was charged or refunded
//! twice.

mod customers;
mod stalls;

use std::time::{Duration, Instant};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use tercet_harness::stack::{Part, Timings};
use tercet_inspect::records::ProcessorRecords;
use tokio::time::sleep;

use crate::fixture::{self, Fixture, long_timings, print_line};
use customers::Customers;
pub(crate) use customers::place;
use stalls::Stall;

const KILLS: usize = 120;
/// On a slow machine there are fewer.
const KILLS_MIN: usize = 60;
const KILLING_MAX: Duration = Duration::from_mins(4);
const PAUSE_MAX_MS: u64 = 1_400;
/// The share of rounds in which two services are killed together.
const BOTH_OF_TEN: u32 = 2;
/// After the last kill. A charge whose response is stored as an error finishes when its budget is
/// exceeded.
const END_WITHIN: Duration = Duration::from_mins(3);

/// A longer stall that no budget explains is printed with the saga's log.
const STALL_SHOWN: Duration = Duration::from_secs(20);

#[test]
#[ignore = "slow: make test-all"]
fn orders_finish_while_services_are_killed() {
    fixture::run(async {
        let seed = seed();
        print_line(&format!("kill: TERCET_KILL_SEED={seed}"));
        let mut fixture = Fixture::start("kill", |options| {
            options.with_order_instances(2).with_timings(Timings {
                charge_budget: Duration::from_secs(15),
                reserve_budget: Duration::from_secs(15),
                saga_budget: Duration::from_secs(40),
                ..long_timings()
            })
        })
        .await;
        let customers = Customers::come(&fixture, seed).await;

        let began = Instant::now();
        let mut random = StdRng::seed_from_u64(seed);
        let mut restarts = Vec::new();
        while restarts.len() < KILLS_MIN || restarts.len() < KILLS && began.elapsed() < KILLING_MAX
        {
            sleep(Duration::from_millis(random.random_range(0..PAUSE_MAX_MS))).await;
            restarts.extend(kill(&mut fixture, &mut random).await);
        }
        let killing = began.elapsed();
        let placed = customers.go().await;
        fixture.all_ended(END_WITHIN).await;

        report(&fixture, &restarts, killing, placed.len()).await;
        every_order_is_there_once(&fixture, &placed).await;
        no_money_moved_twice(&fixture).await;
        fixture.close().await;
    });
}

/// Kills one service, or two together, and restarts them. Returns how long each took to be ready.
async fn kill(fixture: &mut Fixture, random: &mut StdRng) -> Vec<Duration> {
    let count = if random.random_ratio(BOTH_OF_TEN, 10) {
        2
    } else {
        1
    };
    let processes = [&fixture::services()[..], &[Part::Order(1)]].concat();
    let victims: Vec<Part> = processes.sample(random, count).copied().collect();
    for victim in &victims {
        fixture.stack.kill9(*victim).await.unwrap();
    }
    let mut restarts = Vec::new();
    for victim in victims {
        let began = Instant::now();
        fixture.stack.restart(victim).await.unwrap();
        restarts.push(began.elapsed());
    }
    restarts
}

async fn report(fixture: &Fixture, restarts: &[Duration], killing: Duration, orders: usize) {
    let longest = restarts.iter().max().copied().unwrap_or_default();
    let mean = restarts.iter().sum::<Duration>() / u32::try_from(restarts.len()).unwrap().max(1);
    print_line(&format!("kill: {} kills in {killing:.0?}", restarts.len()));
    print_line(&format!(
        "kill: ready again after {mean:.2?} on average, {longest:.2?} at most"
    ));
    let ends: Vec<(String, i64)> =
        sqlx::query_as("SELECT state, count(*) FROM orders GROUP BY state ORDER BY state")
            .fetch_all(&fixture.pools.order)
            .await
            .unwrap();
    let ends: Vec<String> = ends
        .iter()
        .map(|(state, count)| format!("{count} {state}"))
        .collect();
    print_line(&format!("kill: {orders} orders ({})", ends.join(", ")));
    for (of, cards) in stalls::CARDS {
        let stall = stalls::longest(&fixture.pools.order, cards).await;
        let Stall {
            length, order, at, ..
        } = &stall;
        print_line(&format!(
            "kill: longest stall of {of}: {length:.2?} (order {order}, until {at})"
        ));
        if *length > STALL_SHOWN {
            for line in stalls::log(&fixture.pools.order, stall.saga_id).await {
                print_line(&format!("kill:   {line}"));
            }
        }
    }
}

/// Each key created one order, however often its call was sent.
async fn every_order_is_there_once(fixture: &Fixture, placed: &[String]) {
    let mut there: Vec<String> = sqlx::query_scalar("SELECT id::text FROM orders")
        .fetch_all(&fixture.pools.order)
        .await
        .unwrap();
    let mut placed = placed.to_vec();
    there.sort();
    placed.sort();
    assert_eq!(there, placed);
}

async fn no_money_moved_twice(fixture: &Fixture) {
    let books = ProcessorRecords::fetch(&fixture.stack.url(Part::Gateway))
        .await
        .unwrap();
    let (mut charges, mut refunds) = (0, 0);
    for (payment, account) in &books.payments {
        let given_back = account.succeeded_refunds().count();
        assert!(
            account.charges.len() <= 1,
            "{payment}: {:?}",
            account.charges
        );
        assert!(given_back <= 1, "{payment}: {:?}", account.refunds);
        charges += account.charges.len();
        refunds += given_back;
    }
    assert_eq!(books.strays, [""; 0]);
    print_line(&format!(
        "kill: {charges} charges, {refunds} refunds, none of them twice"
    ));
    assert!(
        refunds > 0,
        "no order was refunded: the test no longer shows what it should"
    );
}

/// A failed seed can be repeated, but the moments of the kills depend on the machine.
#[expect(
    clippy::disallowed_methods,
    reason = "a switch of this test, no setting of any service"
)]
fn seed() -> u64 {
    let given = std::env::var("TERCET_KILL_SEED").ok();
    given.map_or_else(rand::random, |seed| seed.parse().expect("TERCET_KILL_SEED"))
}
