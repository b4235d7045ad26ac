//! Deletes expired keys in batches.

use sqlx::PgPool;
use tercet_crash_point::durable;

use crate::Error;

/// Rows per statement, which bounds its locks and its time.
const BATCH: i64 = 1_000;

/// Deletes all expired keys and returns their number. It only saves space: an expired key can be claimed
/// again.
pub async fn purge(pool: &PgPool) -> Result<u64, Error> {
    let mut purged = 0;
    loop {
        // A locked row is being claimed again.
        let purge = sqlx::query(
            "DELETE FROM idempotency_keys
              WHERE (tenant, method, key) IN (
                    SELECT tenant, method, key FROM idempotency_keys
                     WHERE expires_at < now() ORDER BY expires_at LIMIT $1
                       FOR UPDATE SKIP LOCKED)",
        )
        .bind(BATCH)
        .execute(pool);
        let deleted = durable("idempotency.purge", purge).await?.rows_affected();
        purged += deleted;
        tercet_work::progressed();
        if deleted < BATCH.unsigned_abs() {
            return Ok(purged);
        }
    }
}
