//! Each statement of the relay reads about as many rows as it returns or changes, whatever the backlog's shape.

use sqlx::{Acquire as _, AssertSqlSafe};
use tercet_testbed::postgres::{TestDatabase, rows_read};

use super::*;
use crate::{
    SCHEMA,
    pool::own_pool,
    select::{Filter, Follow, Scan, Stop, WINDOW, Wanted},
};

const EVENTS: i64 = 30_000;
const BATCH: usize = 100;
/// The index entries that earlier rounds have left.
const ROLLED_BACK: i64 = 2_000;

/// The first third is published. Until the transaction ends, its deleted rows stay in the indexes, as during a backup.
fn backlog_of(aggregates: i64) -> String {
    format!(
        "WITH written AS (
             INSERT INTO outbox_events (id, event_id, aggregate_type, aggregate_id, aggregate_version, topic,
                                        event_type, payload, created_at) OVERRIDING SYSTEM VALUE
             SELECT n, gen_random_uuid(), 'a', n % {aggregates}, 1 + n / {aggregates}, 't', 'Changed', '{{}}', now()
               FROM generate_series(0, {EVENTS} - 1) AS n
             RETURNING id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version
         )
         INSERT INTO outbox_pending SELECT * FROM written;
         DELETE FROM outbox_pending WHERE id < {EVENTS} / 3"
    )
}

/// Returns the number of events that a scan has found.
async fn run_each_statement(conn: &mut PgConnection, rolled_back: i64) -> usize {
    macro_rules! reads_at_most {
        ($rows:expr, $conn:ident, $statement:expr) => {{
            let before = rows_read($conn).await;
            let result = $statement.await.unwrap();
            let read = rows_read($conn).await - before;
            assert!(
                read <= $rows + rolled_back,
                "{} read {read} rows",
                stringify!($statement)
            );
            result
        }};
    }

    let filter = || Filter {
        partitions: (0..32).collect(),
        known: Vec::new(),
        bytes: usize::MAX,
    };
    let mut scan = Scan {
        filter: filter(),
        except: Vec::new(),
        from: EVENTS / 3,
        retries_from: Some(0),
        events: 8_000,
    };
    scan.filter.bytes = 1;
    let (first, _) = reads_at_most!(100, conn, scan.run(conn, &mut true));
    (scan.filter, scan.events) = (filter(), BATCH);
    let (rows, _) = reads_at_most!(800, conn, scan.run(conn, &mut false));
    assert_eq!(first.len(), rows.len().min(1));
    let ids: Vec<i64> = rows.iter().map(|row| row.id).collect();
    let blocked: Positions = rows
        .iter()
        .map(|row| (row.aggregate(), row.aggregate_version))
        .collect();
    scan.except = blocked.keys().map(|it| it.id.clone()).collect();
    let (_, stop) = reads_at_most!(WINDOW + 500, conn, scan.run(conn, &mut false));
    assert_eq!(matches!(stop, Stop::End(_)), rows.is_empty());
    let failure = |id: &i64| Failure {
        id: *id,
        epoch: 0,
        counted: false,
        delay: Duration::ZERO,
        error: String::new(),
    };
    let failures: Vec<Failure> = ids.iter().map(failure).collect();
    reads_at_most!(4_000, conn, set_failed(conn, "r", 10, &failures));
    reads_at_most!(2_500, conn, flag_blocked(conn, &blocked));
    reads_at_most!(
        1_000,
        conn,
        unblock_first(conn, &filter().partitions, &Aggregate::default())
    );
    let unblocked = reads_at_most!(1_000, conn, set_published(conn, &ids, true));
    let wanted = |it: Unblocked| Wanted {
        aggregate: it.aggregate,
        after_version: it.published_version,
        events: 2,
    };
    let follow = Follow {
        filter: filter(),
        wanted: unblocked.into_iter().map(wanted).collect(),
    };
    let next = reads_at_most!(2_000, conn, follow.run(conn, &mut false));
    assert_eq!(next.len(), follow.wanted.len() * 2);
    rows.len()
}

#[tokio::test]
async fn statements_read_few_rows_of_any_backlog() {
    for aggregates in [1, 100, EVENTS] {
        let database = TestDatabase::from_sql("outbox", &[SCHEMA, crate::RECORDS_SCHEMA]).await;
        let mut session = own_pool(database.pool()).acquire().await.unwrap();
        let mut tx = session.begin().await.unwrap();
        // The first plans are made for empty tables, as in a relay that was idle before an outage.
        let idle =
            "UPDATE outbox_partitions SET owner = 'r'; ANALYZE outbox_pending, outbox_events";
        sqlx::raw_sql(idle).execute(&mut *tx).await.unwrap();
        assert_eq!(run_each_statement(&mut tx, 0).await, 0);
        sqlx::raw_sql(AssertSqlSafe(backlog_of(aggregates)))
            .execute(&mut *tx)
            .await
            .unwrap();
        for (plans, rolled_back) in [
            ("SELECT", 0),
            ("DISCARD PLANS", ROLLED_BACK),
            ("ANALYZE outbox_pending, outbox_events", ROLLED_BACK),
        ] {
            eprintln!("{aggregates} aggregates, after {plans}");
            let mut undone = tx.begin().await.unwrap();
            sqlx::raw_sql(plans).execute(&mut *undone).await.unwrap();
            assert_eq!(run_each_statement(&mut undone, rolled_back).await, BATCH);
            undone.rollback().await.unwrap();
        }
    }
}

#[tokio::test]
async fn check_for_needless_flags_reaches_each_aggregate_in_turn() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let flagged = "SELECT FROM generate_series(1001, 2500) AS n, generate_series(1, 2) AS version,
                      outbox_append(gen_random_uuid(), 'a', n::text, version, 't', 'Changed', '{}', '{}');
                  UPDATE outbox_pending SET held = aggregate_version = 2 OR aggregate_id = '2500'";
    sqlx::raw_sql(flagged).execute(&mut *conn).await.unwrap();
    let (partitions, start): (Vec<i16>, _) = ((0..32).collect(), Aggregate::default());
    let (unblocked, _, next) = unblock_first(&mut conn, &partitions, &start).await.unwrap();
    assert_eq!((unblocked, &*next.id), (0, "2000"));
    assert_eq!(
        unblock_first(&mut conn, &partitions, &next).await.unwrap(),
        (1, true, start)
    );
}
