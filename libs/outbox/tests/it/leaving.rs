//! Relays join and leave, and no partition waits for the next renewal of the leases.

use std::time::Duration;

use sqlx::PgPool;
use tercet_testbed::eventually;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::support::{Broker, committed, database, options, owned_by, pending, relay};

const SOON: Duration = Duration::from_mins(1);

/// Neither a renewal nor a poll is due during the test.
fn start(pool: &PgPool, name: &str) -> (CancellationToken, JoinHandle<()>) {
    let (mut options, hour) = (options(name), Duration::from_hours(1));
    (options.lease, options.poll_min, options.poll_max) = (hour, hour, hour);
    let stop = CancellationToken::new();
    let running = relay(pool, &Broker::default(), options).run(stop.clone());
    (stop, tokio::task::spawn(running))
}

async fn count_becomes(pool: &PgPool, sql: &'static str, count: i64) {
    eventually(sql, SOON, async || {
        let now: i64 = sqlx::query_scalar(sql).fetch_one(pool).await.unwrap();
        (now == count).then_some(())
    })
    .await;
}

#[tokio::test]
async fn partitions_of_a_leaving_relay_are_claimed_without_a_renewal() {
    let database = database().await;
    let pool = database.pool();
    let (stop_first, first) = start(pool, "first");
    let owned = "SELECT count(*) FROM outbox_partitions WHERE owner = 'first'";
    count_becomes(pool, owned, 32).await;
    let (stop_second, second) = start(pool, "second");
    count_becomes(pool, "SELECT count(*) FROM outbox_relays", 2).await;
    let listening = "SELECT count(*) FROM pg_stat_activity
                      WHERE datname = current_database() AND state = 'idle' AND query LIKE 'LISTEN%'";
    count_becomes(pool, listening, 2).await;

    stop_first.cancel();
    first.await.unwrap();
    eventually("all partitions have moved", SOON, async || {
        (owned_by(pool, "second").await == 32).then_some(())
    })
    .await;
    committed(pool, "A", 1).await;
    stop_second.cancel();
    second.await.unwrap();
    assert_eq!(pending(pool).await, 0);
}
