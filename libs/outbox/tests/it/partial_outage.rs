//! A broker that does not respond for some events, because one of its partitions has no leader.

use std::time::Duration;

use sqlx::PgPool;
use tercet_testbed::{eventually, postgres::TestDatabase, print_line};
use tokio::{task::JoinHandle, time::Instant};
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Broker, committed, database, is_pending, options, owned_by, relay, unavailable},
    topic::all_published,
};

const SOON: Duration = Duration::from_mins(1);
/// Fewer than the relay holds, but more than it retries at a time.
const UNANSWERED: i64 = 400;
/// Many times the limit of retries in flight.
const OUTAGE: i64 = 10_000;

struct Outage {
    database: TestDatabase,
    broker: Broker,
    stop: CancellationToken,
    running: JoinHandle<()>,
}

/// Starts a relay, and waits until each event with this prefix has failed once.
async fn outage(prefix: &'static str, events: i64) -> Outage {
    let (database, broker) = (database().await, Broker::default());
    broker.times_out(Some(prefix));
    let write = "SELECT FROM generate_series(1, $1) AS n, outbox_append(
                     gen_random_uuid(), 'order', 'dead-' || n, 1, 'orders', 'Happened', '{}', '{}')";
    let write = sqlx::query(write).bind(events);
    write.execute(database.pool()).await.unwrap();
    let stop = CancellationToken::new();
    let mut small = options("r");
    small.in_flight_max = 512;
    let running = tokio::spawn(relay(database.pool(), &broker, small).run(stop.clone()));
    eventually("all were sent", SOON, async || {
        (failed(database.pool()).await == events).then_some(())
    })
    .await;
    Outage {
        database,
        broker,
        stop,
        running,
    }
}

async fn failed(pool: &PgPool) -> i64 {
    sqlx::query_scalar("SELECT count(*) FROM outbox_pending WHERE last_error IS NOT NULL")
        .fetch_one(pool)
        .await
        .unwrap()
}

impl Outage {
    async fn is_published(&self, id: i64) {
        eventually("it is published", SOON, async || {
            (!is_pending(self.database.pool(), id).await).then_some(())
        })
        .await;
    }

    async fn stop(self) {
        self.stop.cancel();
        self.running.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_without_response_delay_no_others() {
    let outage = outage("dead", UNANSWERED).await;
    let started = Instant::now();
    for n in 0..20 {
        let id = committed(outage.database.pool(), &format!("other-{n}"), 1).await;
        outage.is_published(id).await;
    }
    print_line(&format!(
        "with {UNANSWERED} events that get no response, 20 others are published in {:.0?}",
        started.elapsed()
    ));
    assert_eq!(failed(outage.database.pool()).await, UNANSWERED);
    outage.stop().await;
}

/// The last of all failed events, which would succeed now.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_failed_event_is_retried_in_turn() {
    let outage = outage("dead", UNANSWERED).await;
    outage.broker.answers("other", 1, &[unavailable()]);
    let id = committed(outage.database.pool(), "other", 1).await;
    outage.is_published(id).await;
    assert_eq!(failed(outage.database.pool()).await, UNANSWERED);
    outage.stop().await;
}

/// One relay has lost its connection to Kafka, but not to the database.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disconnected_relay_hands_its_partitions_over() {
    let (database, disconnected, connected) =
        (database().await, Broker::default(), Broker::default());
    let stop = CancellationToken::new();
    let start = |name: &str, broker: &Broker| {
        let mut short = options(name);
        short.lease = Duration::from_secs(1);
        tokio::spawn(relay(database.pool(), broker, short).run(stop.clone()))
    };
    let running = [start("a", &disconnected), start("b", &connected)];
    for name in ["a", "b"] {
        eventually("each has its share", SOON, async || {
            (owned_by(database.pool(), name).await == 16).then_some(())
        })
        .await;
    }
    disconnected.disconnect();
    for n in 0..40 {
        committed(database.pool(), &format!("order-{n}"), 1).await;
    }
    all_published(database.pool(), SOON).await;
    stop.cancel();
    for relay in running {
        relay.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn all_events_are_published_quickly_after_an_outage() {
    let outage = outage("", OUTAGE).await;
    outage.broker.delay_acks(Duration::from_millis(5));
    outage.broker.times_out(None);
    let started = Instant::now();
    all_published(outage.database.pool(), SOON).await;
    print_line(&format!(
        "{OUTAGE} events published within {:.1?} after an outage",
        started.elapsed()
    ));
    outage.stop().await;
}
