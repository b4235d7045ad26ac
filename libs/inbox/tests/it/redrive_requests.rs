//! Redrives that are requested through the database. Consumers look for them at their start, so no test waits for a
//! timer.

use std::time::Duration;

use sqlx::PgPool;
use tercet_error_chain::chain;
use tercet_inbox::dead_letters::{OperatorAction, RedriveRequest, Redriven, list, request_redrive};
use tercet_testbed::{eventually, kafka, postgres::wait_for_locks};
use uuid::Uuid;

use crate::support::{Act, Script, database, effects, options, start};

async fn dead_letter(pool: &PgPool, group: &str, payload: &str, days: i32) -> i64 {
    let insert = sqlx::query_scalar(
        "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error, parked_at)
         VALUES ($1, 't', 0, 0, $2, jsonb_build_object('ce_id', $3), 'bad', now() - make_interval(days => $4))
         RETURNING id",
    );
    let insert = insert.bind(group).bind(payload.as_bytes());
    insert
        .bind(Uuid::now_v7())
        .bind(days)
        .fetch_one(pool)
        .await
        .unwrap()
}

async fn request(pool: &PgPool, id: i64) -> RedriveRequest {
    let action = OperatorAction {
        actor: "ann",
        reason: "fixed",
    };
    let mut conn = pool.acquire().await.unwrap();
    request_redrive(&mut conn, id, action).await.unwrap()
}

async fn result(pool: &PgPool, request: RedriveRequest) -> Result<Redriven, String> {
    eventually(
        "the redrive has a result",
        Duration::from_mins(1),
        async || {
            let mut conn = pool.acquire().await.unwrap();
            request
                .result(&mut conn)
                .await
                .map_err(|it| chain(&it))
                .transpose()
        },
    )
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_is_run_by_one_member_of_its_group() {
    let (database, group, script) = (database().await, kafka::unique("group"), Script::default());
    let pool = database.pool();
    request(pool, dead_letter(pool, "another group", "foreign", 0).await).await;
    dead_letter(pool, &group, "not requested", 0).await;
    let first = request(pool, dead_letter(pool, &group, "a", 0).await).await;
    let last = request(pool, dead_letter(pool, &group, "b", 0).await).await;

    let mut lock = pool.begin().await.unwrap();
    sqlx::query("SELECT FROM dead_letters FOR UPDATE")
        .execute(&mut *lock)
        .await
        .unwrap();
    let members = ["a", "b"].map(|name| start(pool, &script, options(&group, &group, name)));
    wait_for_locks(pool, 2).await;
    lock.rollback().await.unwrap();
    for request in [first, last] {
        assert_eq!(result(pool, request).await, Ok(Redriven::Done));
    }
    for member in members {
        member.stop().await;
    }
    let mut found = effects(pool).await;
    found.sort();
    assert_eq!(found, ["a", "b"]);
    assert_eq!(script.calls(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_attempt_keeps_the_dead_letter_until_the_next_request() {
    let (database, group, script) = (database().await, kafka::unique("group"), Script::default());
    let (pool, mut requests) = (database.pool(), Vec::new());
    for (why, act, days) in [
        ("scripted poison", Act::Poison, 5),
        ("scripted failure", Act::Fail, 0),
        ("panicked", Act::Panic, 0),
        ("is older than", Act::Slow, 7),
    ] {
        script.set(why, act);
        let id = dead_letter(pool, &group, why, days).await;
        requests.push((id, why, request(pool, id).await));
    }
    // It leaves the same log as a crash.
    script.set("hangs", Act::Hang);
    request(pool, dead_letter(pool, &group, "hangs", 0).await).await;
    let running = start(pool, &script, options(&group, &group, "a"));
    for &(_, why, request) in &requests {
        let ended = format!("{:?}", result(pool, request).await);
        assert!(ended.contains(why), "{ended}");
        script.unset(why);
    }
    script.is_called(4).await;
    running.stop().await;

    script.unset("hangs");
    let again = request(pool, requests[0].0).await;
    let running = start(pool, &script, options(&group, &group, "a"));
    assert_eq!(result(pool, again).await, Ok(Redriven::Done));
    running.stop().await;
    assert_eq!(effects(pool).await, ["scripted poison"]);
    let mut conn = pool.acquire().await.unwrap();
    assert_eq!(list(&mut conn, false, None, 10).await.unwrap().len(), 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stop_waits_for_the_running_redrive() {
    let (database, group, script) = (database().await, kafka::unique("group"), Script::default());
    let (pool, mut options) = (database.pool(), options(&group, &group, "a"));
    options.revoke_timeout = Duration::from_mins(1);
    script.set("slow", Act::Slow);
    request(pool, dead_letter(pool, &group, "slow", 0).await).await;
    let running = start(pool, &script, options);
    script.is_called(1).await;
    running.stop().await;
    assert_eq!(effects(pool).await, ["slow"]);
}
