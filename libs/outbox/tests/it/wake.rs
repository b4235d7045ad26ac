//! Notifications after a commit wake the relays, without a poll.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{Appended, Relay, RelayOptions};
use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Broker, committed, database, event, options, owned_by},
    topic::all_published,
};

const SOON: Duration = Duration::from_mins(1);

/// Settings without polling.
fn without_polling(owner: &str) -> RelayOptions {
    let mut options = options(owner);
    options.poll_min = Duration::from_hours(1);
    options.poll_max = Duration::from_hours(1);
    options
}

async fn owns(pool: &PgPool, owner: &str, partitions: i64) {
    eventually("its share", SOON, async || {
        (owned_by(pool, owner).await == partitions).then_some(())
    })
    .await;
}

#[tokio::test]
async fn notification_wakes_this_relay_and_another() {
    let (database, broker) = (database().await, Broker::default());
    let (pool, stop) = (database.pool(), CancellationToken::new());
    let (remote, _) = Relay::new(pool, broker.clone(), without_polling("remote")).unwrap();
    let remote = tokio::spawn(remote.run(stop.clone()));
    owns(pool, "remote", 32).await;
    // Started last, so it has found the other relay.
    let (local, wake) = Relay::new(pool, broker.clone(), without_polling("local")).unwrap();
    let local = tokio::spawn(local.run(stop.clone()));
    owns(pool, "local", 16).await;
    eventually("both listen", SOON, async || {
        let listeners = "SELECT count(*) FROM pg_stat_activity
            WHERE datname = current_database() AND state = 'idle' AND query LIKE 'LISTEN%'";
        let listeners = sqlx::query_scalar::<_, i64>(listeners).fetch_one(pool);
        (listeners.await.unwrap() == 2).then_some(())
    })
    .await;
    // Ten aggregates have partitions of both relays.
    for n in 0..10 {
        committed(pool, &format!("order-{n}"), 1).await;
    }
    wake.notify();
    all_published(pool, SOON).await;
    stop.cancel();
    remote.await.unwrap();
    local.await.unwrap();
}

/// The events are not in the table, so they cannot have been read from it.
#[tokio::test]
async fn committed_events_are_published_without_a_read() {
    let (database, broker) = (database().await, Broker::default());
    let (pool, stop) = (database.pool(), CancellationToken::new());
    let (relay, wake) = Relay::new(pool, broker.clone(), without_polling("a")).unwrap();
    let relay = tokio::spawn(relay.run(stop.clone()));
    owns(pool, "a", 32).await;
    let appended = |id, version| {
        let mut event = event("order-1", version);
        event.payload["occurredAt"] = "2026-11-30T12:00:00.000000Z".into();
        Appended { id, event }
    };
    wake.committed(vec![appended(1, 1), appended(2, 2)]);
    wake.committed(vec![appended(3, 3)]);
    let records = eventually("three records", SOON, async || {
        let records = broker.records();
        (records.len() == 3).then_some(records)
    })
    .await;
    let versions: Vec<&str> = records
        .iter()
        .map(|it| it.headers["ce_aggregateversion"].as_str())
        .collect();
    assert_eq!(versions, ["1", "2", "3"]);
    assert_eq!(records[0].headers["ce_time"], "2026-11-30T12:00:00.000000Z");
    stop.cancel();
    relay.await.unwrap();
}

/// Only a read of all pending rows finds an event that commits so late. Those reads are spaced by their cost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn late_commit_is_published_after_a_vacuum_has_waited_for_it() {
    let (database, broker, stop) = (
        database().await,
        Broker::default(),
        CancellationToken::new(),
    );
    let pool = database.pool();
    let mut late = pool.begin().await.unwrap();
    tercet_outbox::enqueue(&mut late, event("late", 1))
        .await
        .unwrap();
    for version in 1..=2 {
        committed(pool, "A", version).await;
    }
    let mut options = options("r");
    options.lease = Duration::from_hours(1);
    let (relay, _wake) = Relay::new(pool, broker.clone(), options).unwrap();
    let running = tokio::spawn(relay.run(stop.clone()));
    all_published(pool, SOON).await;

    // The relay's statements queue behind each attempt, and one of them is such a read.
    let mut vacuum = pool.acquire().await.unwrap();
    sqlx::raw_sql("SET lock_timeout = '6s'")
        .execute(&mut *vacuum)
        .await
        .unwrap();
    for _ in 0..4 {
        let attempt = sqlx::raw_sql("VACUUM FULL outbox_events");
        attempt.execute(&mut *vacuum).await.unwrap_err();
    }
    late.commit().await.unwrap();
    all_published(pool, SOON).await;
    assert_eq!(broker.topic().last().unwrap().0, "late");
    stop.cancel();
    running.await.unwrap();
}
