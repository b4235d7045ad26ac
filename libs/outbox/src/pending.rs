//! The relay's statements on `outbox_pending`. Each is a transaction of its own, so none is open while a
//! record is in flight.

use std::{collections::BTreeMap, time::Duration};

use sqlx::{PgConnection, Row as _};
use tercet_crash_point::durable;
use uuid::Uuid;

use crate::{
    Error,
    publish_order::QUEUE_MAX,
    row::{Aggregate, Row},
};

/// Rows of one blocked aggregate that one statement marks as blocked. Bounds its time, in which other events
/// wait.
const MARK_MAX: i64 = 2_000;

/// Rows that one partition may contribute to a read beyond its share. More than [`QUEUE_MAX`], so that the read
/// shows when an aggregate has more events than its queue takes, and the others can be marked as blocked.
const BEYOND_SHARE_MAX: i64 = 128;

/// `NOT IN` makes a hash table of the ids. `<> ALL` would compare each row with each of them.
const READ: &str = r#"
    SELECT p.id, p.partition, p.attempts, p.last_error IS NOT NULL AS is_retry,
           p.aggregate_type, p.aggregate_id, p.aggregate_version,
           (SELECT max(lower.aggregate_version) FROM outbox_pending AS lower
             WHERE lower.aggregate_type = p.aggregate_type
               AND lower.aggregate_id = p.aggregate_id
               AND lower.aggregate_version < p.aggregate_version) AS previous,
           e.topic, to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
               AS created_at,
           coalesce((p.stand_in->>'event_id')::uuid, e.event_id) AS event_id,
           coalesce(p.stand_in->>'event_type', e.event_type) AS event_type,
           coalesce(p.stand_in->'payload', e.payload)::text AS payload,
           CASE WHEN p.stand_in IS NULL THEN e.headers ELSE e.headers - 'ce_outcome' END AS headers
      FROM (SELECT ready.*
              FROM unnest($1::smallint[]) AS mine (partition)
             CROSS JOIN LATERAL (
                   SELECT * FROM outbox_pending AS q
                    WHERE q.partition = mine.partition AND q.id >= $6
                      AND NOT q.held AND q.quarantined_at IS NULL
                      AND q.next_attempt_at <= now() AND q.id NOT IN (SELECT unnest($2::bigint[]))
                      AND q.aggregate_id <> ALL ($3) AND (q.last_error IS NULL OR q.id > $7)
                    ORDER BY q.id LIMIT $4) AS ready
             ORDER BY ready.id LIMIT $5) AS p
      JOIN outbox_events AS e ON e.id = p.id
     ORDER BY p.id"#;

/// Aggregates with events that must not be sent yet, and the lowest version of those.
pub(crate) type Blocked = BTreeMap<Aggregate, i64>;

/// Returns the oldest events of `partitions` that may be sent, and whether these are all.
///
/// Reads row numbers from `from`. Events that have failed before are only included above `retries_after`.
///
/// The rows are not locked: the partition's lease protects them. `previous` includes waiting, blocked and
/// quarantined rows of the same snapshot. A version that is not in the snapshot was not committed, and then
/// no later version of its aggregate was, either.
pub(crate) async fn read(
    conn: &mut PgConnection,
    partitions: &[i16],
    except: &[i64],
    except_aggregates: &Blocked,
    limit: usize,
    (from, retries_after): (i64, i64),
) -> Result<(Vec<Row>, bool), Error> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    // Bounds the rows that are read and not returned when all partitions have a backlog.
    let share = limit / i64::try_from(partitions.len()).unwrap_or(1).max(1);
    let partition_limit = (share + (share * 3).min(BEYOND_SHARE_MAX))
        .max(16)
        .min(limit);
    let rows: Vec<Row> = sqlx::query_as(READ)
        .bind(partitions)
        .bind(except)
        .bind(
            except_aggregates
                .keys()
                .map(|a| a.id.as_str())
                .collect::<Vec<_>>(),
        )
        .bind(partition_limit)
        .bind(limit)
        .bind(from)
        .bind(retries_after)
        .fetch_all(conn)
        .await?;
    let is_all = i64::try_from(rows.len()).is_ok_and(|found| found < partition_limit);
    Ok((rows, is_all))
}

/// Deletes acknowledged rows, whichever relay has their partition now. Unblocks the next versions of
/// their aggregates, as many as fit into a queue. Returns the lowest unblocked id.
pub(crate) async fn mark_published(
    conn: &mut PgConnection,
    ids: &[i64],
) -> Result<Option<i64>, Error> {
    let mark = sqlx::query_scalar(
        "WITH gone AS (
             DELETE FROM outbox_pending WHERE id = ANY ($1)
             RETURNING aggregate_type, aggregate_id, aggregate_version
         )
         UPDATE outbox_pending AS next SET held = false FROM gone
          WHERE next.aggregate_type = gone.aggregate_type
            AND next.aggregate_id = gone.aggregate_id
            AND next.aggregate_version > gone.aggregate_version
            AND next.aggregate_version <= gone.aggregate_version + $2
            AND next.held AND next.id <> ALL ($1) -- not one that this statement deletes
         RETURNING next.id",
    )
    .bind(ids)
    .bind(i64::try_from(QUEUE_MAX).unwrap_or(i64::MAX))
    .fetch_all(conn);
    let released: Vec<i64> = durable("outbox.mark", mark).await?;
    Ok(released.into_iter().min())
}

/// A failed attempt.
#[derive(Debug, Clone)]
pub(crate) struct Failure {
    pub(crate) id: i64,
    /// The epoch of the lease. If the relay has lost the lease, the attempt is not counted.
    pub(crate) epoch: i64,
    pub(crate) counted: bool,
    pub(crate) delay: Duration,
    pub(crate) error: String,
}

/// Sets the next attempt of failed events, and quarantines those with `attempts_max` counted attempts.
/// Returns the row numbers and event ids of the quarantined ones.
pub(crate) async fn mark_failed(
    conn: &mut PgConnection,
    owner: &str,
    attempts_max: u32,
    failures: &[Failure],
) -> Result<Vec<(i64, Uuid)>, Error> {
    let fail = sqlx::query(
        "UPDATE outbox_pending AS p
            SET attempts = p.attempts + f.counted,
                next_attempt_at = now() + make_interval(secs => f.delay),
                last_error = f.error,
                quarantined_at = CASE WHEN p.attempts + f.counted >= $2 THEN now() END
           FROM unnest($3::bigint[], $4::bigint[], $5::int[], $6::float8[], $7::text[])
                    AS f (id, epoch, counted, delay, error),
                outbox_partitions AS lease
          WHERE p.id = f.id AND lease.partition = p.partition
            AND lease.owner = $1 AND lease.epoch = f.epoch
        RETURNING p.id, p.quarantined_at IS NOT NULL AS quarantined,
                  (SELECT event_id FROM outbox_events AS e WHERE e.id = p.id) AS event_id",
    )
    .bind(owner)
    .bind(i64::from(attempts_max))
    .bind(failures.iter().map(|f| f.id).collect::<Vec<_>>())
    .bind(failures.iter().map(|f| f.epoch).collect::<Vec<_>>())
    .bind(
        failures
            .iter()
            .map(|f| i32::from(f.counted))
            .collect::<Vec<_>>(),
    )
    .bind(
        failures
            .iter()
            .map(|f| f.delay.as_secs_f64())
            .collect::<Vec<_>>(),
    )
    .bind(
        failures
            .iter()
            .map(|f| f.error.as_str())
            .collect::<Vec<_>>(),
    )
    .fetch_all(conn);
    let rows = durable("outbox.fail", fail).await?;
    let mut quarantined = Vec::new();
    for row in rows {
        if row.try_get("quarantined")? {
            quarantined.push((row.try_get("id")?, row.try_get("event_id")?));
        }
    }
    Ok(quarantined)
}

/// Excludes the blocked events of these aggregates from the next reads: all but the lowest version. Returns
/// the aggregates that have more than [`MARK_MAX`], with the version to continue from.
///
/// The mark is the column `held`.
pub(crate) async fn mark_blocked(
    conn: &mut PgConnection,
    blocked: &Blocked,
) -> Result<Blocked, Error> {
    let mark = sqlx::query(
        "WITH marked AS (
             UPDATE outbox_pending AS p SET held = true
               FROM unnest($1::text[], $2::text[], $3::bigint[]) AS a (kind, id, version)
              CROSS JOIN LATERAL (
                    SELECT q.id FROM outbox_pending AS q
                     WHERE q.aggregate_type = a.kind AND q.aggregate_id = a.id
                       AND q.aggregate_version >= a.version
                       AND NOT q.held AND q.quarantined_at IS NULL
                       AND q.aggregate_version > (
                           SELECT min(lowest.aggregate_version) FROM outbox_pending AS lowest
                            WHERE lowest.aggregate_type = a.kind AND lowest.aggregate_id = a.id)
                     ORDER BY q.aggregate_version LIMIT $4) AS blocked
              WHERE p.id = blocked.id
             RETURNING p.aggregate_type, p.aggregate_id, p.aggregate_version
         )
         SELECT aggregate_type, aggregate_id, max(aggregate_version) + 1 AS next FROM marked
          GROUP BY aggregate_type, aggregate_id HAVING count(*) >= $4",
    )
    .bind(blocked.keys().map(|a| a.kind.as_str()).collect::<Vec<_>>())
    .bind(blocked.keys().map(|a| a.id.as_str()).collect::<Vec<_>>())
    .bind(blocked.values().copied().collect::<Vec<_>>())
    .bind(MARK_MAX)
    .fetch_all(conn);
    let rows = durable("outbox.hold", mark).await?;
    let mut more = Blocked::new();
    for row in rows {
        let aggregate = Aggregate {
            kind: row.try_get("aggregate_type")?,
            id: row.try_get("aggregate_id")?,
        };
        more.insert(aggregate, row.try_get("next")?);
    }
    Ok(more)
}

/// Unblocks rows that are marked although no event precedes them. That happens when a late delivery report
/// deletes a row just before its successor is marked. Reads one row per aggregate, however long its
/// backlog is.
pub(crate) async fn unblock_first(
    conn: &mut PgConnection,
    partitions: &[i16],
) -> Result<u64, Error> {
    let release = sqlx::query(
        "WITH RECURSIVE lowest AS (
             (SELECT id, aggregate_type, aggregate_id, aggregate_version FROM outbox_pending
               WHERE held ORDER BY aggregate_type, aggregate_id, aggregate_version LIMIT 1)
             UNION ALL
             SELECT next.* FROM lowest CROSS JOIN LATERAL (
                    SELECT p.id, p.aggregate_type, p.aggregate_id, p.aggregate_version
                      FROM outbox_pending AS p
                     WHERE p.held AND (p.aggregate_type, p.aggregate_id)
                                    > (lowest.aggregate_type, lowest.aggregate_id)
                     ORDER BY p.aggregate_type, p.aggregate_id, p.aggregate_version LIMIT 1) AS next
         )
         UPDATE outbox_pending AS p SET held = false FROM lowest
          WHERE p.id = lowest.id AND p.partition = ANY ($1) AND p.held
            AND NOT EXISTS (SELECT FROM outbox_pending AS lower
                             WHERE lower.aggregate_type = lowest.aggregate_type
                               AND lower.aggregate_id = lowest.aggregate_id
                               AND lower.aggregate_version < lowest.aggregate_version)",
    )
    .bind(partitions)
    .execute(conn);
    Ok(durable("outbox.release", release).await?.rows_affected())
}

/// The unpublished events.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Backlog {
    /// Their number, up to 100,000.
    pub pending: i64,
    /// The age of the oldest one.
    pub oldest_seconds: f64,
    /// The number of quarantined ones, up to the same limit.
    pub quarantined: i64,
}

/// Counts the unpublished events.
pub async fn backlog(conn: &mut PgConnection) -> Result<Backlog, Error> {
    let row = sqlx::query(
        "SELECT (SELECT count(*) FROM (SELECT FROM outbox_pending LIMIT 100000) AS counted) AS pending,
                (SELECT count(*) FROM (SELECT FROM outbox_pending
                                        WHERE quarantined_at IS NOT NULL LIMIT 100000) AS counted)
                    AS quarantined,
                coalesce((SELECT extract(epoch FROM now() - e.created_at)::float8
                            FROM outbox_pending AS p JOIN outbox_events AS e USING (id)
                           ORDER BY p.id LIMIT 1), 0) AS oldest_seconds",
    )
    .fetch_one(conn)
    .await?;
    Ok(Backlog {
        pending: row.try_get("pending")?,
        oldest_seconds: row.try_get("oldest_seconds")?,
        quarantined: row.try_get("quarantined")?,
    })
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::TestDatabase;

    use super::*;
    use crate::{SCHEMA, pool::own_pool};

    const MILLION: &str = include_str!("../tests/it/million.sql");

    /// Each table is read by an index, in the index's order, and never more rows than requested. Uses the
    /// settings of the relay's sessions, with and without table statistics.
    #[tokio::test]
    async fn read_scans_only_the_rows_it_returns_among_a_million() {
        let database = TestDatabase::from_sql("million", &[SCHEMA, MILLION]).await;
        let mut session = own_pool(database.pool()).acquire().await.unwrap();
        let prepare = format!(
            "PREPARE read (smallint[], bigint[], text[], bigint, bigint, bigint, bigint) AS {READ}"
        );
        sqlx::raw_sql(sqlx::AssertSqlSafe(prepare))
            .execute(&mut *session)
            .await
            .unwrap();
        for statistics in ["SELECT", "ANALYZE outbox_pending, outbox_events"] {
            sqlx::raw_sql(statistics)
                .execute(&mut *session)
                .await
                .unwrap();
            assert_reads_by_index(&mut session).await;
        }
    }

    async fn assert_reads_by_index(session: &mut PgConnection) {
        let plan: Vec<String> = sqlx::query_scalar(
            "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF)
             EXECUTE read ('{0,1,2,3,4,5,6,7}', '{}', '{}', 64, 512, 0, 0)",
        )
        .fetch_all(session)
        .await
        .unwrap();
        // PostgreSQL 18 prints numbers of rows with two decimals.
        let plan = plan.join("\n").replace(".00 loops=", " loops=");
        for index in [
            "Index Scan using outbox_pending_ready on outbox_pending q (actual rows=64 loops=8)",
            "Index Scan using outbox_events_pkey on outbox_events e (actual rows=1 loops=512)",
            "using outbox_pending_aggregate_version on outbox_pending lower",
        ] {
            assert!(plan.contains(index), "{index} is not in\n{plan}");
        }
        assert!(!plan.contains("Seq Scan"), "{plan}");
        assert!(!plan.contains("Removed by Filter"), "{plan}");
    }
}
