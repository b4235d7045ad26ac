//! Deletes the inbox rows of messages that cannot be delivered again, in batches.

use std::{fmt::Write as _, time::Duration};

use sqlx::{AssertSqlSafe, Executor as _, PgPool, Row as _};
use tercet_crash_point::durable;
use tercet_postgres_liveness::Liveness;

use crate::{ConsumerOptions, Error, oldest_record};

/// Rows per statement, which bounds its locks and its time.
const BATCH: i64 = 5_000;
/// Far longer than a batch takes. After that, the server is unresponsive.
const BATCH_TIMEOUT: Duration = Duration::from_mins(10);
/// With any other scan than that of the index, each batch reads the young rows or all old ones again. Statements in
/// one text share a transaction, which cannot stay open if the future is dropped.
const BY_INDEX: &str =
    "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL jit = off;";

/// Deletes the old rows of a consumer's [`inbox_names`](ConsumerOptions::inbox_names), and returns their number. A
/// running [`Consumer`](crate::Consumer) does it every hour.
///
/// A message would have its effect again after its row was deleted. So a row stays for [`keep`](ConsumerOptions::keep),
/// and also until it is [`redrive_age_max`](ConsumerOptions::redrive_age_max) older than the oldest record of the
/// consumer's topics. If Kafka does not answer, nothing is deleted.
pub async fn purge(pool: &PgPool, options: &ConsumerOptions) -> Result<u64, Error> {
    let liveness = Liveness::new(pool, BATCH_TIMEOUT);
    let names = options.inbox_names.iter().map(|name| bytes_literal(name));
    let names = names.collect::<Vec<_>>().join(", ");
    // The conversion keeps the planner from reading all of a consumer's rows by the primary key.
    let older_than = |age: Duration| {
        format!(
            "inbox_messages WHERE received_at < now() - make_interval(secs => {})
                AND convert_to(consumer, 'UTF8') = ANY (ARRAY[{names}]::bytea[])",
            age.as_secs_f64()
        )
    };
    let any = format!(
        "{BY_INDEX} SELECT EXISTS (SELECT FROM {})",
        older_than(options.keep)
    );
    let any = pool.fetch_all(sqlx::raw_sql(AssertSqlSafe(any)));
    let any = liveness
        .watch(any)
        .await?
        .pop()
        .ok_or(sqlx::Error::RowNotFound)?;
    if !any.try_get::<bool, _>(0)? {
        return Ok(0);
    }
    let age = match options.topics.as_slice() {
        [] => options.keep,
        _ => options
            .keep
            .max(oldest_record::age(options).await? + options.redrive_age_max),
    };
    let (old, mut from, mut purged) = (older_than(age), 0.0, 0);
    loop {
        // Each batch begins where the last one ended, so that it does not read the rows of other consumers again.
        let delete = format!(
            "{BY_INDEX}
             WITH gone AS (
                 DELETE FROM inbox_messages WHERE ctid = ANY (ARRAY(
                     SELECT ctid FROM {old} AND received_at >= to_timestamp({from})
                      ORDER BY received_at LIMIT {BATCH}))
                 RETURNING received_at)
             SELECT count(*), coalesce(floor(extract(epoch FROM max(received_at))), 0)::float8 FROM gone"
        );
        let delete = durable(
            "inbox.purge",
            pool.fetch_all(sqlx::raw_sql(AssertSqlSafe(delete))),
        );
        let batch = liveness
            .watch(delete)
            .await?
            .pop()
            .ok_or(sqlx::Error::RowNotFound)?;
        let deleted: i64 = batch.try_get(0)?;
        from = batch.try_get::<f64, _>(1)?;
        purged += deleted.unsigned_abs();
        tercet_work::progressed();
        if deleted < BATCH {
            return Ok(purged);
        }
    }
}

/// For a text with several statements, which cannot have parameters.
fn bytes_literal(text: &str) -> String {
    let hex = text.bytes().fold(String::new(), |mut hex, byte| {
        let _ = write!(hex, "{byte:02x}");
        hex
    });
    format!("decode('{hex}', 'hex')")
}
