//! The column `held` excludes blocked events from reads, and never prevents their publication.

use std::time::Duration;

use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;

use crate::support::{
    Broker, add_backlog, beside_a, committed, database, long_lease, options, pending, refused,
    relay,
};

const SOON: Duration = Duration::from_mins(1);

async fn blocked(pool: &sqlx::PgPool) -> Vec<i64> {
    sqlx::query_scalar("SELECT id FROM outbox_pending WHERE held ORDER BY id")
        .fetch_all(pool)
        .await
        .unwrap()
}

#[tokio::test]
async fn events_after_a_failed_one_are_blocked_until_it_is_published() {
    let (database, broker) = (database().await, Broker::default());
    for version in 1..=4 {
        committed(database.pool(), "A", version).await;
    }
    broker.answers("A", 1, &[refused()]);
    let mut slow = long_lease("r");
    slow.backoff_first = Duration::from_hours(1);
    slow.backoff_max = Duration::from_hours(1);
    let mut relay = relay(database.pool(), &broker, slow);
    relay.one_pass().await.unwrap();
    relay.one_pass().await.unwrap();
    assert_eq!(blocked(database.pool()).await, [2, 3, 4]);

    sqlx::query("UPDATE outbox_pending SET next_attempt_at = now()")
        .execute(database.pool())
        .await
        .unwrap();
    for expected in [vec![1], vec![2, 3, 4]] {
        assert_eq!(relay.one_pass().await.unwrap().published, expected);
    }
    assert_eq!(pending(database.pool()).await, 0);
}

/// The aggregate has more events than its queue takes. The rest waits in the table.
#[tokio::test]
async fn long_backlog_of_one_aggregate_delays_no_other() {
    let (database, broker) = (database().await, Broker::default());
    for version in 1..=100 {
        committed(database.pool(), "A", version).await;
    }
    let b = committed(database.pool(), "B", 1).await;
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    assert!(relay.one_pass().await.unwrap().published.contains(&b));
    assert!(!blocked(database.pool()).await.is_empty());
    while pending(database.pool()).await > 0 {
        assert!(
            !relay.one_pass().await.unwrap().published.is_empty(),
            "each pass publishes events"
        );
    }
    let versions: Vec<String> = broker
        .topic()
        .into_iter()
        .filter(|(aggregate, _)| aggregate == "A")
        .map(|(_, version)| version)
        .collect();
    assert_eq!(
        versions,
        (1..=100).map(|v: i32| v.to_string()).collect::<Vec<_>>()
    );
}

/// A long backlog is flagged in parts, and the other events of its partition are published in between.
#[tokio::test]
async fn others_are_published_before_a_long_backlog_is_marked() {
    const BACKLOG: i64 = 10_000;
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    committed(pool, "A", 1).await;
    broker.answers("A", 1, &[refused()]);
    let mut once = long_lease("r");
    once.attempts_max = 1;
    let mut relay = relay(pool, &broker, once);
    eventually("it is rejected", SOON, async || {
        relay.one_pass().await.unwrap().failed.pop()
    })
    .await;

    add_backlog(pool, "orders", BACKLOG).await;
    let other = committed(pool, &beside_a(pool).await[0], 1).await;
    let published = eventually("an event is published", SOON, async || {
        relay.one_pass().await.unwrap().published.pop()
    });
    assert_eq!(published.await, other);
    let flagged = i64::try_from(blocked(pool).await.len()).unwrap();
    assert!(0 < flagged && flagged < BACKLOG / 2, "{flagged}");
}

#[tokio::test]
async fn shutdown_drains_a_blocked_backlog() {
    let (database, broker) = (database().await, Broker::default());
    add_backlog(database.pool(), "orders", 1_000).await;
    let mut options = long_lease("r");
    options.drain = SOON * 10;
    let mut relay = relay(database.pool(), &broker, options);
    relay.one_pass().await.unwrap();
    assert!(!blocked(database.pool()).await.is_empty());
    let stop = CancellationToken::new();
    stop.cancel();
    relay.run(stop).await;
    assert_eq!(pending(database.pool()).await, 0);
}

/// The relay releases it within five seconds.
#[tokio::test]
async fn event_blocked_without_need_is_released() {
    let (database, broker) = (database().await, Broker::default());
    let id = committed(database.pool(), "A", 2).await;
    sqlx::query("UPDATE outbox_pending SET held = true")
        .execute(database.pool())
        .await
        .unwrap();

    let (stop, relay) = (
        CancellationToken::new(),
        relay(database.pool(), &broker, options("r")),
    );
    let running = tokio::task::spawn(relay.run(stop.clone()));
    eventually("the event", Duration::from_mins(1), async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    assert_eq!(broker.topic().len(), 1, "row {id}");
}

#[tokio::test]
async fn event_after_a_gap_in_the_versions_waits_for_the_one_before_the_gap() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 10).await;
    committed(database.pool(), "A", 500).await;
    broker.answers("A", 10, &[refused()]);
    let mut once = long_lease("r");
    once.attempts_max = 1;
    let mut relay = relay(database.pool(), &broker, once);
    for _ in 0..2 {
        assert!(relay.one_pass().await.unwrap().published.is_empty());
    }
    assert_eq!(blocked(database.pool()).await, [2]);
}

/// The backlogs are longer than the relay's room, so they are flagged and followed, while reports arrive.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_backlogs_stay_in_order_while_sends_fail() {
    let (database, broker) = (database().await, Broker::default());
    let backlogs = "SELECT FROM generate_series(0, 2999) AS n, outbox_append(
                        gen_random_uuid(), 'order', (n / 1000)::text, 1 + n % 1000, 'orders', 'Changed', '{}', '{}')";
    sqlx::query(backlogs)
        .execute(database.pool())
        .await
        .unwrap();
    broker.flaky(400);
    let mut small = long_lease("r");
    small.in_flight_max = 256;
    let stop = CancellationToken::new();
    let running = tokio::spawn(relay(database.pool(), &broker, small).run(stop.clone()));
    eventually("all are published", SOON * 2, async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    for aggregate in ["0", "1", "2"] {
        let records = broker.topic().into_iter().filter(|(of, _)| of == aggregate);
        let mut versions: Vec<i32> = records.map(|(_, it)| it.parse().unwrap()).collect();
        versions.dedup();
        assert_eq!(versions, (1..=1_000).collect::<Vec<_>>());
    }
}
