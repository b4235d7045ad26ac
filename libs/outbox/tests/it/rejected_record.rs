//! A record that a real broker rejects, and a long backlog behind it.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{
    KafkaPublisher, Relay, Wake, enqueue,
    quarantine::{self, Justification, Quarantined},
};
use tercet_testbed::{eventually, kafka};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::support::{
    add_backlog, beside_a, committed_to, database, event, is_pending, options, pending,
};

const BACKLOG: i64 = 100_000;
/// Each event waits for the one before it, so all of them would take many minutes.
const PUBLISHED_MIN: i64 = 200;
const SOON: Duration = Duration::from_mins(2);
const BY_ANN: Justification<'_> = Justification {
    actor: "ann",
    reason: "no consumer reads 2 MB",
};

/// A requeued event is rejected again. After it is discarded, the backlog is published.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn record_that_is_too_large_blocks_only_its_own_aggregate() {
    let (database, topic) = (database().await, kafka::unique("rejected"));
    kafka::create_topic(&topic, 4).await;
    let pool = database.pool();
    let mut large = event("A", 1);
    large.topic.clone_from(&topic);
    large.payload = serde_json::json!({ "text": "x".repeat(2_000_000) });
    let mut conn = pool.acquire().await.unwrap();
    let large = enqueue(&mut conn, large).await.unwrap().event.event_id;

    let (running, stop, wake) = start(pool);
    assert_eq!(quarantined(pool).await.event_id, large);
    publish_others(pool, &topic, &wake, 1).await;
    add_backlog(pool, &topic, BACKLOG).await;
    publish_others(pool, &topic, &wake, 2).await;
    let waiting = quarantined(pool).await.waiting;
    assert_eq!(waiting, BACKLOG);

    assert!(quarantine::requeue(&mut conn, large, BY_ANN).await.unwrap());
    assert_eq!(quarantined(pool).await.event_id, large, "rejected again");
    let discarded = quarantine::discard(&mut conn, large, "test.v1.EventDiscarded", BY_ANN);
    let stand_in = discarded.await.unwrap().unwrap();
    eventually("the backlog shrinks", SOON, async || {
        (pending(pool).await <= BACKLOG - PUBLISHED_MIN).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();

    let records = kafka::read_all(&topic).await;
    let of_a = records.iter().filter(|it| it.key.as_deref() == Some("A"));
    let mut of_a = of_a.map(|it| (&*it.headers["ce_aggregateversion"], &*it.headers["ce_id"]));
    assert_eq!(of_a.next(), Some(("1", &*stand_in.to_string())));
    let next = of_a.find(|(version, _)| *version != "1"); // it may have been published twice
    assert_eq!(next.unwrap().0, "2");
}

fn start(pool: &PgPool) -> (JoinHandle<()>, CancellationToken, Wake) {
    let publisher = KafkaPublisher::new(&kafka::brokers(), "rejected", Duration::from_secs(2));
    let mut twice = options("r");
    twice.attempts_max = 2;
    let (relay, wake) = Relay::new(pool, publisher.unwrap(), twice).unwrap();
    let stop = CancellationToken::new();
    (tokio::spawn(relay.run(stop.clone())), stop, wake)
}

async fn quarantined(pool: &PgPool) -> Quarantined {
    eventually("a quarantined event", SOON, async || {
        let mut conn = pool.acquire().await.unwrap();
        quarantine::list(&mut conn, 1).await.unwrap().pop()
    })
    .await
}

/// Publishes one event of thirty other aggregates, a third of them in the partition of the backlog.
async fn publish_others(pool: &PgPool, topic: &str, wake: &Wake, version: i64) {
    let mut others = beside_a(pool).await;
    others.extend((0..20).map(|n| format!("other-{n}")));
    let mut ids = Vec::new();
    for other in others {
        ids.push(committed_to(pool, topic, &other, version).await);
        wake.notify();
    }
    for id in ids {
        eventually("it is published", SOON, async || {
            (!is_pending(pool, id).await).then_some(())
        })
        .await;
    }
}
