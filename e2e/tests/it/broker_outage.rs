//! Kafka is killed while orders are placed, and comes back later. Orders continue with the outcomes
//! in the acks; events wait as rows only.

use std::{collections::BTreeMap, process::Command, time::Duration};

use sqlx::PgPool;
use tercet_harness::stack::Broker;
use tercet_testbed::{eventually, local::LocalKafka, seconds};
use tokio::{
    task::JoinSet,
    time::{Instant, interval, sleep},
};
use tokio_util::sync::CancellationToken;

use crate::fixture::{self, ApiClient, FINISHES_WITHIN, Fixture, print_line};

const SKU: &str = "E2E-BROKER-OUTAGE";
const CUSTOMERS: usize = 2;
const ORDER_EVERY: Duration = Duration::from_millis(200);
const OLDEST: &str = "tercet_outbox_oldest_pending_seconds";
/// The memory that a service may gain while events wait. Each holds 4,096 of them at most.
const GROWTH_MAX_KIB: u64 = 64 * 1024;

#[test]
#[ignore = "slow: make test-all"]
fn events_wait_as_rows_during_a_broker_outage() {
    fixture::run(async {
        let mut kafka = LocalKafka::start().await.unwrap();
        let brokers = kafka.brokers().to_owned();
        let fixture = Fixture::start("broker-outage", |mut options| {
            options.broker = Broker::Kafka(brokers);
            options
        })
        .await;
        fixture.api.offer(SKU, 1_000_000).await;
        let (mut customers, closing) = (JoinSet::new(), CancellationToken::new());
        for _ in 0..CUSTOMERS {
            customers.spawn(order(fixture.api.clone(), closing.clone()));
        }
        eventually("orders are placed", FINISHES_WITHIN, async || {
            let placed: i64 = count(&fixture.pools.order, "SELECT count(*) FROM orders").await?;
            (placed > 20).then_some(())
        })
        .await;

        kafka.kill();
        let away = seconds(8, 60);
        let memory = watch(&fixture, away).await;
        for part in fixture::services() {
            eventually(
                "the oldest event's age is reported",
                FINISHES_WITHIN,
                async || {
                    let oldest = fixture.measured(part, OLDEST).await?;
                    (oldest > away.as_secs_f64()).then_some(())
                },
            )
            .await;
        }
        let waiting = "SELECT count(*) FROM outbox_pending";
        let waiting = count(&fixture.pools.payment, waiting).await.unwrap();
        kafka.resume().await.unwrap();
        let back = Instant::now();
        closing.cancel();
        let placed: usize = customers.join_all().await.into_iter().sum();
        fixture.published().await;
        print_line(&format!(
            "Kafka away for {away:.0?} under {placed} orders: {waiting} payment events waited, memory \
             grew by {memory} KiB at most, all published {:.1?} after its return",
            back.elapsed()
        ));
        for part in fixture::services() {
            eventually("the oldest event is young", FINISHES_WITHIN, async || {
                let oldest = fixture.measured(part, OLDEST).await?;
                (oldest < 1.0).then_some(())
            })
            .await;
        }
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await; // the auditor finds every event on its topic
    });
}

/// Places orders without waiting for them.
async fn order(api: ApiClient, closing: CancellationToken) -> usize {
    let (mut placed, mut pace) = (0, interval(ORDER_EVERY));
    while closing.run_until_cancelled(pace.tick()).await.is_some() {
        api.place("pm_card_visa", &[(SKU, 1)]).await;
        placed += 1;
    }
    placed
}

/// Long enough for a transaction that a busy machine has delayed.
const LOOKS_MAX: usize = 3;

/// Checks during the outage that no transaction waits for the broker, so that no connection and no
/// lock is held. Returns the largest growth of any service's memory.
async fn watch(fixture: &Fixture, away: Duration) -> u64 {
    let services = || {
        fixture
            .stack
            .processes()
            .filter(|(part, _)| part.service().is_some())
    };
    let before: Vec<u64> = services().map(|(_, pid)| resident_kib(pid)).collect();
    let (began, mut grown) = (Instant::now(), 0);
    let mut seen = BTreeMap::<String, usize>::new();
    while began.elapsed() < away {
        for (service, pool) in fixture.pools.iter() {
            let long = "SELECT concat_ws(' ', datname, pid, xact_start) FROM pg_stat_activity
                         WHERE datname = current_database() AND usename = $1 || '_service'
                           AND xact_start < now() - interval '3 s'";
            let long = sqlx::query_scalar(long)
                .bind(service.facts().name)
                .fetch_all(pool);
            for transaction in long.await.unwrap() {
                let pools = seen.entry(transaction).or_default();
                *pools += 1;
                assert!(*pools < LOOKS_MAX, "it waits for something: {seen:?}");
            }
        }
        for ((part, pid), before) in services().zip(&before) {
            let growth = resident_kib(pid).saturating_sub(*before);
            assert!(growth < GROWTH_MAX_KIB, "{part} grew by {growth} KiB");
            grown = grown.max(growth);
        }
        sleep(Duration::from_millis(500)).await;
    }
    grown
}

async fn count(pool: &PgPool, query: &'static str) -> Option<i64> {
    sqlx::query_scalar(query).fetch_one(pool).await.ok()
}

fn resident_kib(pid: u32) -> u64 {
    let output = Command::new("ps")
        .args(["-o", "rss=", "-p", &pid.to_string()])
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    text.trim().parse().unwrap()
}
