//! More charges than the processor's rate limits allow.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use serde_json::Value;
use tercet_testbed::eventually;

use super::fixture::{Fixture, Saga, WITHIN};
use crate::app::App;

/// Those of a sandbox.
const LIMITS: &str = "account=25&endpoint=25";

async fn limit(fixture: &Fixture, limits: &str) {
    let path = format!("sim/rate_limits?{limits}");
    fixture.sim.post(&path, "none", &[]).await;
}

/// The calls that the processor got, and those that it refused.
async fn calls(fixture: &Fixture) -> [u64; 2] {
    let answer = reqwest::get(format!("{}/sim/calls", fixture.sim.url())).await;
    let counts: Value = answer.unwrap().json().await.unwrap();
    ["calls", "limited"].map(|name| counts[name].as_u64().unwrap())
}

async fn count(fixture: &Fixture, sql: &'static str) -> i64 {
    let count = sqlx::query_scalar(sql).fetch_one(fixture.database.pool());
    count.await.unwrap()
}

async fn charged(fixture: &Fixture) -> i64 {
    count(
        fixture,
        "SELECT count(*) FROM payments WHERE status = 'CHARGED'",
    )
    .await
}

/// A few at a time: the worker shares the pool, and behind hundreds of callers its leases would end.
async fn send_charges(apps: &[App], count: usize) -> Vec<Saga> {
    let sagas: Vec<Saga> = (0..count).map(|_| Saga::new()).collect();
    let sends = stream::iter(sagas.iter().zip(apps.iter().cycle()));
    let sends = sends.map(|(saga, app)| saga.send_charge(app, "pm_card_visa"));
    sends.buffer_unordered(8).count().await;
    sagas
}

/// Charges that all begin to wait in the table at the same moment, however slowly they were sent.
async fn backlog(fixture: &Fixture, count: usize) -> Vec<Saga> {
    let (idle, _queue) = fixture.app("idle", Duration::from_hours(1));
    let sagas = send_charges(&[idle], count).await;
    let release = "UPDATE payments SET attempts = 0, lease_owner = NULL, lease_until = '-infinity'
                    WHERE lease_owner = 'idle'";
    let released = sqlx::query(release).execute(fixture.database.pool());
    released.await.unwrap();
    sagas
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn two_instances_get_few_429s_and_a_refund_overtakes_their_charges() {
    let mut fixture = Fixture::new().await;
    let apps = ["a", "b"].map(|owner| fixture.run(fixture.instance(owner)));
    let refunded = Saga::new()
        .charged(&fixture, &apps[0], "pm_card_visa")
        .await;
    limit(&fixture, LIMITS).await;
    let mut sagas = send_charges(&apps, 80).await;
    eventually("the first burst is over", WITHIN, async || {
        (charged(&fixture).await > 30).then_some(())
    })
    .await;

    sagas.extend(backlog(&fixture, 320).await);
    refunded.send_refund(&apps[0]).await;
    fixture.wait_for(refunded, "REFUNDED").await;
    let overtaken = 400 - charged(&fixture).await;
    assert!(overtaken > 100, "{overtaken} charges were open");

    // Calls that are under way at an instance's first 429 cannot be slowed down. On a busy machine the first burst
    // stays below the limit, and those are the backlog's. So the count begins within the backlog.
    eventually("the backlog's pace is learned", WITHIN, async || {
        (charged(&fixture).await > 140).then_some(())
    })
    .await;
    let [calls_before, limited_before] = calls(&fixture).await;
    fixture.wait_for_all(&sagas, "CHARGED").await;
    let [calls, limited] = calls(&fixture).await;
    assert!(limited > 0, "the limit was never reached");
    let (calls, limited) = (calls - calls_before, limited - limited_before);
    assert!(limited * 10 < calls, "{limited} of {calls} calls got a 429");
    // Waiting is no attempt and no failure.
    let busy = "SELECT count(*) FROM gateway_attempts WHERE result = 'BUSY'";
    let repeats = "SELECT sum(attempts - 1) FROM payments";
    let refused = i64::try_from(limited + limited_before).unwrap();
    assert_eq!(count(&fixture, busy).await, refused);
    assert_eq!(count(&fixture, repeats).await, refused);
    fixture.assert_refunded_once(refunded).await;
}

#[tokio::test]
async fn charges_wait_without_a_lease_while_every_call_is_refused() {
    let (fixture, app) = Fixture::running().await;
    limit(&fixture, "account=0").await;
    let apps = [app];
    let mut sagas = send_charges(&apps, 1).await;
    fixture.wait_for(sagas[0], "OUTCOME_UNKNOWN").await;
    sagas.extend(send_charges(&apps, 5).await);
    eventually("charges wait in the table", WITHIN, async || {
        let sql = "SELECT count(*) FROM payments
                    WHERE status = 'CHARGING' AND attempts = 0 AND lease_owner IS NULL";
        (count(&fixture, sql).await > 0).then_some(())
    })
    .await;

    limit(&fixture, "").await;
    for saga in sagas {
        fixture.wait_for(saga, "CHARGED").await;
        fixture.assert_charged_once(saga).await;
    }
}

#[tokio::test]
async fn lock_timeout_is_repeated_and_no_decline() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_confirm_locked_once")
        .await;
    let calls = fixture.calls(saga).await;
    assert_eq!(
        calls,
        ["CREATE_INTENT OPEN", "CONFIRM BUSY", "CONFIRM SUCCEEDED"]
    );
    fixture.assert_charged_once(saga).await;
}
