//! The rows that republishing, the quarantine and the purge read, for each shape of a backlog.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgConnection, postgres::PgPoolOptions};
use tercet_outbox::{
    purge,
    quarantine::{Justification, discard, list, requeue},
    republish::{self, Batch},
};
use tercet_testbed::postgres::rows_read;
use time::OffsetDateTime;

use crate::support::{add_backlog, database, pending};

const EVENTS: i64 = 6_000;
const STAND_IN: &str = "test.v1.EventDiscarded";
const BY_ANN: Justification<'_> = Justification {
    actor: "ann",
    reason: "fixed",
};
const ANALYZE: &str = "ANALYZE outbox_events, outbox_pending";
/// What runs before and after the tables are filled: no statistics, those of empty tables, and current ones.
const STATISTICS: [(&str, &str); 3] = [("", ""), (ANALYZE, ""), ("", ANALYZE)];

async fn run(conn: &mut PgConnection, sql: &str) {
    let sql = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()));
    sql.execute(conn).await.unwrap();
}

/// Begins a transaction with generic plans. Event n is written n seconds after 1970. Those after the first `published`
/// are pending, and version 1 is then quarantined.
async fn fill(
    conn: &mut PgConnection,
    aggregates: i64,
    published: i64,
    (before, after): (&str, &str),
) {
    let sql = format!(
        "BEGIN; SET LOCAL plan_cache_mode = force_generic_plan;
         TRUNCATE outbox_events, outbox_pending RESTART IDENTITY; {before};
         INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
                                    payload, created_at)
         SELECT gen_random_uuid(), 'order', n % {aggregates}, 1 + n / {aggregates}, 'orders', 'test.v1.Happened',
                jsonb_build_object(), to_timestamp(n) FROM generate_series(0, {EVENTS} - 1) AS n;
         INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version, quarantined_at)
         SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version,
                CASE aggregate_version WHEN 1 THEN created_at END FROM outbox_events WHERE id > {published}; {after}"
    );
    run(conn, &sql).await;
}

/// Awaits the call, and asserts that it has read at most so many rows and index entries.
macro_rules! within {
    ($max:expr, $conn:expr, $call:expr) => {{
        let before = rows_read($conn).await;
        let result = $call.await.unwrap();
        let read = rows_read($conn).await - before;
        assert!(read <= $max, "{} read {read} rows", stringify!($call));
        result
    }};
}

#[tokio::test]
async fn republishing_reads_only_the_events_that_it_queues() {
    let database = database().await;
    let conn = &mut database.pool().acquire().await.unwrap().detach();
    let since = OffsetDateTime::from_unix_timestamp(EVENTS / 2).unwrap();
    for statistics in STATISTICS {
        for (aggregates, events) in [(1, EVENTS / 2), (100, EVENTS / 10), (EVENTS, 20)] {
            fill(conn, aggregates, EVENTS, statistics).await;
            let stored = republish::count(conn, since).await.unwrap();
            let rows = stored.first_row..=stored.last_row;
            let next = within!(200, conn, republish::next_batch(conn, since, rows, 20));
            let (_, firsts) = next.unwrap();
            let (mut batch, mut busy) = (Batch::new(firsts.clone()), Batch::new(firsts));
            assert!(within!(
                2 * events + 300,
                conn,
                batch.advance(conn, STAND_IN)
            ));
            assert!(!within!(200, conn, batch.advance(conn, STAND_IN)));
            assert!(!within!(200, conn, busy.advance(conn, STAND_IN)));
            assert!(!batch.is_done() && !busy.is_done());

            run(conn, "DELETE FROM outbox_pending").await;
            assert!(batch.advance(conn, STAND_IN).await.unwrap());
            assert!(batch.is_done() && !batch.is_blocked());
            assert_eq!(batch.republished(), events);
            run(conn, "ROLLBACK").await;
        }
    }
}

#[tokio::test]
async fn batch_skips_purged_events_and_ends_at_a_quarantined_one() {
    let database = database().await;
    let conn = &mut database.pool().acquire().await.unwrap().detach();
    add_backlog(database.pool(), "orders", 5).await;
    run(conn, "DELETE FROM outbox_pending").await;
    // Two first events of one aggregate, as after a clock was set back.
    let mut batch = Batch::new(vec![1, 3]);
    batch.advance(conn, STAND_IN).await.unwrap();
    run(conn, "DELETE FROM outbox_events WHERE id <= 2").await;
    batch.advance(conn, STAND_IN).await.unwrap();
    assert_eq!(pending(database.pool()).await, 3);
    assert!(batch.advance(conn, STAND_IN).await.unwrap());
    assert!(!batch.is_done());

    let reject = "UPDATE outbox_pending SET quarantined_at = now() WHERE id = 3";
    run(conn, reject).await;
    batch.advance(conn, STAND_IN).await.unwrap();
    assert!(batch.is_done() && batch.is_blocked());
    assert_eq!(batch.republished(), 2);
}

#[tokio::test]
async fn listing_and_deciding_do_not_read_the_backlog() {
    let database = database().await;
    let conn = &mut database.pool().acquire().await.unwrap().detach();
    for statistics in STATISTICS {
        for aggregates in [2, 100, EVENTS] {
            fill(conn, aggregates, 0, statistics).await;
            let listed = within!(600, conn, list(conn, 2));
            assert_eq!(listed[0].waiting, EVENTS / aggregates - 1);
            let (first, second) = (listed[0].event_id, listed[1].event_id);
            assert!(within!(50, conn, requeue(conn, second, BY_ANN)));
            assert!(within!(50, conn, discard(conn, first, STAND_IN, BY_ANN)).is_some());
            let setting = sqlx::query_scalar("SELECT current_setting('enable_sort')");
            let setting: String = setting.fetch_one(&mut *conn).await.unwrap();
            assert_eq!(setting, "on", "the caller's transaction keeps its settings");
            run(conn, "ROLLBACK").await;
        }
    }
}

#[tokio::test]
async fn purge_does_not_read_the_backlog_of_newer_events() {
    let database = database().await;
    let options = database.pool().connect_options().as_ref().clone();
    // One connection, so that the purge runs in the transaction that counts.
    let pool = PgPoolOptions::new()
        .max_connections(1)
        .connect_lazy_with(options);
    let conn = async || pool.acquire().await.unwrap();
    let keep = Duration::from_hours(1);
    for statistics in STATISTICS {
        fill(&mut *conn().await, 100, 500, statistics).await;
        let newer = "UPDATE outbox_events SET created_at = now() WHERE id = 1000";
        run(&mut *conn().await, newer).await;
        assert_eq!(within!(EVENTS, &mut *conn().await, purge(&pool, keep)), 500);
        run(&mut *conn().await, "ROLLBACK").await;
    }
}

/// A lock stands in for the time that a large table takes.
#[tokio::test]
async fn counting_for_a_republication_outlasts_the_statement_timeout() {
    let database = database().await;
    let mut conn = database.pool().acquire().await.unwrap();
    run(&mut conn, "SET statement_timeout = '1s'").await;
    let mut other = database.pool().acquire().await.unwrap();
    run(&mut other, "BEGIN; LOCK outbox_events").await;
    let count = republish::count(&mut conn, OffsetDateTime::UNIX_EPOCH);
    let (counted, ()) = tokio::join!(count, run(&mut other, "SELECT pg_sleep(2); COMMIT"));
    assert_eq!(counted.unwrap().events, 0);
}
