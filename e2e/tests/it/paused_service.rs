//! An order service is paused (SIGSTOP, like a virtual machine) between saving a command and
//! sending it, or before the save has committed. Another instance continues. When the first one
//! resumes, its old command has no effect.

use tercet_harness::stack::{Part, Timings};
use tercet_testbed::eventually;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::confirmed_order::COMMANDS;
use crate::fixture::{
    self, Basket, FINISHES_WITHIN, Fixture, NEVER, SOON, long_timings, print_line,
};

const SKU: &str = "E2E-STOPPED";
const SAVED: &str = "saga.send.before";
const PREPARED: &str = "saga.outcome.before";
/// The instance that is paused accepts the order; the other one continues it.
const STOPPED: Part = Part::Order(0);
const RUNNING_INSTANCE: Part = Part::Order(1);

#[test]
#[ignore = "slow: make test-all"]
fn stale_epoch_is_rejected_after_a_manual_retry() {
    fixture::run(async {
        // No timer of this saga fires.
        let timings = Timings {
            no_ack_first: NEVER,
            ..long_timings()
        };
        let mut fixture = start("stopped-retried", SAVED, timings).await;
        let saga_id = stopped_at_an_order(&fixture).await;
        let why = ["--reason", "it does not move"];
        let retry = [["retry", &saga_id], why].concat();
        let retried = fixture
            .saga_command(RUNNING_INSTANCE, &retry)
            .await
            .unwrap();
        assert_eq!(retried["epoch"], 2);
        confirmed(&fixture).await;
        fixture.stack.unfreeze(STOPPED).unwrap();
        ends_as(&fixture, "stale_epoch").await;
        one_effect(&fixture, 2).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn late_command_returns_the_decided_outcome() {
    fixture::run(async {
        let mut fixture = start("stopped-timer", SAVED, long_timings()).await;
        stopped_at_an_order(&fixture).await;
        confirmed(&fixture).await;
        fixture.stack.unfreeze(STOPPED).unwrap();
        ends_as(&fixture, "decided").await;
        one_effect(&fixture, 1).await;
        fixture.close().await;
    });
}

/// A paused service has read a saga, or holds its row lock until the database ends its session. What it
/// was about to save has no effect, and the outcome counts once, whichever instance applies it.
#[test]
#[ignore = "slow: make test-all"]
fn pause_before_commit_saves_nothing() {
    fixture::run(async {
        let mut fixture = start("stopped-prepared", PREPARED, long_timings()).await;
        // Each instance consumes some of the outcomes. The paused one has no calls that it could
        // continue later.
        let api = fixture.api.at_instance(1);
        eventually("an outcome stops it", FINISHES_WITHIN, async || {
            api.place("pm_card_visa", &[(SKU, 1)]).await;
            has_stopped(&fixture)
        })
        .await;
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.stack.unfreeze(STOPPED).unwrap();
        eventually("the service works again", FINISHES_WITHIN, async || {
            (fixture.admin(STOPPED, "/readyz?all").await.0 == 200).then_some(())
        })
        .await;
        let steps: Vec<(i64, i64)> = sqlx::query_as(
            "SELECT count(*), count(DISTINCT step) FROM saga_log
              WHERE entry = 'STEP_SUCCEEDED' GROUP BY saga_id",
        )
        .fetch_all(&fixture.pools.order)
        .await
        .unwrap();
        assert!(!steps.is_empty());
        let count = i64::try_from(COMMANDS.len()).unwrap();
        assert!(
            steps.iter().all(|steps| *steps == (count, count)),
            "{steps:?}"
        );
        fixture.close().await;
    });
}

async fn start(name: &str, stops_at: &str, timings: Timings) -> Fixture {
    let fixture = Fixture::start(name, |options| {
        options
            .with_order_instances(2)
            .with_timings(timings)
            .with_variable(STOPPED, "TERCET_STOP_AT", stops_at)
    })
    .await;
    fixture.api.offer(SKU, 1_000).await;
    fixture
}

/// Places an order. Returns the saga's ID when the service that accepted it is paused.
async fn stopped_at_an_order(fixture: &Fixture) -> String {
    place(fixture);
    eventually("the order service is stopped", SOON, async || {
        has_stopped(fixture)
    })
    .await;
    let saga_id: Uuid = sqlx::query_scalar("SELECT id FROM sagas")
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    saga_id.to_string()
}

/// The call may get no response, because its service may be paused.
fn place(fixture: &Fixture) {
    let (mut call, api) = (JoinSet::new(), fixture.api.at_instance(0));
    call.spawn(async move {
        let key = Uuid::now_v7().to_string();
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        drop(api.try_place_under(&key, &basket).await);
    });
    call.detach_all();
}

fn has_stopped(fixture: &Fixture) -> Option<()> {
    let log = std::fs::read_to_string(fixture.stack.log(STOPPED)).ok()?;
    log.contains("reached (time 1): stopping").then_some(())
}

/// Read from the database: half of the services do not respond.
async fn confirmed(fixture: &Fixture) {
    eventually("the order is confirmed", FINISHES_WITHIN, async || {
        let state: String = sqlx::query_scalar("SELECT state FROM orders")
            .fetch_one(&fixture.pools.order)
            .await
            .ok()?;
        (state == "CONFIRMED").then_some(())
    })
    .await;
}

/// The participant's response to the command that the paused service still held.
async fn ends_as(fixture: &Fixture, result: &str) {
    eventually(result, SOON, async || {
        let metric = "tercet_saga_step_attempts_total";
        fixture
            .measured_as(STOPPED, metric, &[("result", result)])
            .await
    })
    .await;
    print_line(&format!("woken up: {result}"));
}

/// Stock was reserved and committed once, the card was charged once, and the saga's epoch is as
/// expected.
async fn one_effect(fixture: &Fixture, epoch: i64) {
    let epochs: Vec<i64> = sqlx::query_scalar("SELECT epoch FROM sagas")
        .fetch_all(&fixture.pools.order)
        .await
        .unwrap();
    assert_eq!(epochs, [epoch]);
    let reservations: Vec<String> = sqlx::query_scalar("SELECT state FROM reservations")
        .fetch_all(&fixture.pools.inventory)
        .await
        .unwrap();
    assert_eq!(reservations, ["COMMITTED"]);
    let payments: Vec<String> = sqlx::query_scalar("SELECT status FROM payments")
        .fetch_all(&fixture.pools.payment)
        .await
        .unwrap();
    assert_eq!(payments, ["CHARGED"]);
}
