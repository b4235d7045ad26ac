//! The rows that each statement reads do not depend on the size of its table.

use std::time::Duration;

use sqlx::{Executor as _, PgPool, postgres::PgPoolOptions};
use tercet_testbed::postgres::{TestDatabase, rows_read};

use crate::{ConsumerOptions, DEAD_LETTER_INDEX, INBOX_SCHEMA, PURGE_INDEX, dead_letters, purge};

const BACKLOG: &str = "BEGIN;
    INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error, redriven_at)
    SELECT 'c', 't', 0, n, '', '{}', '', CASE WHEN n > 10 THEN now() END FROM generate_series(1, 5000) n;
    INSERT INTO inbox_messages
    SELECT 'c', md5(n::text)::uuid, now() - interval '1 day' FROM generate_series(1, 100) n";

/// Awaits `work`, and checks how many rows it has read.
async fn reading<T>(pool: &PgPool, rows_max: i64, work: impl Future<Output = T>) -> T {
    let before = rows_read(&mut pool.acquire().await.unwrap()).await;
    let result = work.await;
    let rows = rows_read(&mut pool.acquire().await.unwrap()).await - before;
    assert!(rows <= rows_max, "{rows} rows read, limit {rows_max}");
    result
}

#[tokio::test]
async fn statements_read_few_rows_of_large_tables() {
    for planner in [
        "SET LOCAL plan_cache_mode = force_generic_plan",
        "ANALYZE dead_letters, inbox_messages",
    ] {
        let schema = [INBOX_SCHEMA, PURGE_INDEX, DEAD_LETTER_INDEX];
        let database = TestDatabase::from_sql("inbox_rows", &schema).await;
        // One connection, so that all statements are in the transaction that `rows_read` needs.
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .connect(database.url())
            .await
            .unwrap();
        pool.execute(BACKLOG).await.unwrap();
        pool.execute(planner).await.unwrap();
        let conn = async || pool.acquire().await.unwrap();

        let count = async { dead_letters::count(&mut *conn().await, "c").await };
        assert_eq!(reading(&pool, 100, count).await.unwrap(), 10);
        for (all, before) in [(false, None), (true, Some(2_000))] {
            let list = async { dead_letters::list(&mut *conn().await, all, before, 5).await };
            assert_eq!(reading(&pool, 100, list).await.unwrap().len(), 5);
        }
        let find = async { dead_letters::find(&mut *conn().await, 7).await };
        let letter = reading(&pool, 10, find).await.unwrap().unwrap();
        let store = dead_letters::store(&pool, "c", &letter.envelope, "again");
        reading(&pool, 10, store).await.unwrap();

        // The statistics, if there are any, still say that all rows are old.
        let young = "INSERT INTO inbox_messages SELECT 'd', md5(n::text)::uuid FROM generate_series(1, 5000) n";
        pool.execute(young).await.unwrap();
        let mut options = ConsumerOptions::new("", "c", Vec::new(), "");
        options.keep = Duration::from_hours(1);
        options.inbox_names.push("d".to_owned());
        let purged = reading(&pool, 1_000, purge(&pool, &options)).await;
        assert_eq!(purged.unwrap(), 100);
        pool.close().await;
    }
}
