//! Deletes old inbox rows in batches.

use std::time::Duration;

use sqlx::{AssertSqlSafe, Executor as _, PgPool};
use tercet_crash_point::durable;
use tercet_postgres_liveness::Liveness;

use crate::Error;

/// Rows per statement, which bounds its locks and its time.
const BATCH: i64 = 5_000;
/// Far longer than a batch takes. After that, the server is unresponsive.
const BATCH_TIMEOUT: Duration = Duration::from_mins(10);

/// Deletes inbox rows older than `keep` and returns their number.
///
/// If a message is delivered after its row was deleted, it has its effect again. See
/// [`check_retention`](crate::check_retention).
pub async fn purge(pool: &PgPool, keep: Duration) -> Result<u64, Error> {
    let liveness = Liveness::new(pool, BATCH_TIMEOUT);
    let seconds = keep.as_secs_f64();
    let mut purged = 0;
    loop {
        // With any other scan than that of the index, each batch reads the young rows or all old ones again. Statements
        // in one text share a transaction, which cannot stay open if this future is dropped.
        let purge = pool.execute(sqlx::raw_sql(AssertSqlSafe(format!(
            "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL jit = off;
             DELETE FROM inbox_messages WHERE ctid = ANY (ARRAY(
                 SELECT ctid FROM inbox_messages
                  WHERE received_at < now() - make_interval(secs => {seconds}) LIMIT {BATCH}))"
        ))));
        let deleted = liveness.watch(durable("inbox.purge", purge)).await?;
        let deleted = deleted.rows_affected();
        purged += deleted;
        tercet_work::progressed();
        if deleted < BATCH.unsigned_abs() {
            return Ok(purged);
        }
    }
}
