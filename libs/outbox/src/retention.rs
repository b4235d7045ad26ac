//! Deletes old published events in batches.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgPool, Row as _};
use tercet_crash_point::durable;

use crate::Error;

/// Rows per statement, which bounds its locks and its time.
const BATCH: i64 = 1_000;

/// Deletes published events older than `keep` and returns their number. While Debezium publishes, only those that
/// it has confirmed.
///
/// Reads in the order of row numbers and stops at the first batch with a newer event. So it needs no
/// further index, and does not read the events that it keeps. It also stops at a batch of which a trigger keeps all, or
/// which another purge has just deleted.
pub async fn purge(pool: &PgPool, keep: Duration) -> Result<u64, Error> {
    let mut after = 0_i64;
    let mut purged = 0_u64;
    let has_debezium = sqlx::query_scalar("SELECT to_regclass('outbox_debezium') IS NOT NULL");
    let confirmed_id = if has_debezium.fetch_one(pool).await? {
        "SELECT confirmed_id FROM outbox_debezium"
    } else {
        "NULL"
    };
    loop {
        let purge = sqlx::query(AssertSqlSafe(format!(
            "WITH batch AS (
                 SELECT id, created_at < now() - make_interval(secs => $2)
                            AND id <= coalesce(({confirmed_id}), id) AS old
                   FROM outbox_events WHERE id > $1 ORDER BY id LIMIT $3
             ), published AS (
                 -- Without joins, for which the planner may read a whole table for each batch.
                 SELECT id FROM batch
                  WHERE batch.old AND (SELECT id FROM outbox_pending AS p WHERE p.id = batch.id) IS NULL
             ), gone AS (
                 DELETE FROM outbox_events WHERE id = ANY (ARRAY(SELECT id FROM published)) RETURNING 1
             )
             SELECT (SELECT count(*) FROM gone) AS gone, (SELECT max(id) FROM batch) AS last,
                    (SELECT bool_and(old) AND count(*) = $3 FROM batch)
                        AND (EXISTS (SELECT FROM gone) OR NOT EXISTS (SELECT FROM published)) AS more"
        )))
        .bind(after)
        .bind(keep.as_secs_f64())
        .bind(BATCH)
        .fetch_one(pool);
        let row = durable("outbox.purge", purge).await?;
        tercet_work::progressed();
        purged += u64::try_from(row.try_get::<i64, _>("gone")?).unwrap_or_default();
        let last: Option<i64> = row.try_get("last")?;
        match last {
            Some(last) if row.try_get::<Option<bool>, _>("more")? == Some(true) => after = last,
            _ => return Ok(purged),
        }
    }
}
