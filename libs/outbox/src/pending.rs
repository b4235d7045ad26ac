//! The relay's statements that change or count `outbox_pending`. Each is a transaction of its own, so none waits for
//! the broker.

use std::{collections::BTreeMap, time::Duration};

use sqlx::{PgConnection, Row as _};
use tercet_crash_point::durable;
use uuid::Uuid;

use crate::{Error, row::Aggregate, select::previous};

/// Rows that one statement flags as blocked. Bounds its time, in which other events wait.
const FLAG_MAX: usize = 512;
/// Aggregates that one statement checks for a needless flag.
const CHECK_MAX: i64 = 1_000;

/// Aggregates, each with the version after which work on it continues.
pub(crate) type Positions = BTreeMap<Aggregate, i64>;

/// An aggregate whose next event was flagged as blocked. More may follow it.
#[derive(Debug)]
pub(crate) struct Unblocked {
    pub(crate) aggregate: Aggregate,
    /// The row number of that event.
    pub(crate) id: i64,
    pub(crate) is_retry: bool,
    pub(crate) published_version: i64,
}

/// Deletes acknowledged rows, whichever relay has their partition now. If the table `has_flags`, unblocks the next
/// event of each aggregate, so that any relay finds it.
pub(crate) async fn set_published(
    conn: &mut PgConnection,
    ids: &[i64],
    has_flags: bool,
) -> Result<Vec<Unblocked>, Error> {
    let update = sqlx::query_as(
        "WITH gone AS (
             DELETE FROM outbox_pending WHERE id = ANY ($1)
             RETURNING aggregate_type, aggregate_id, aggregate_version
         ), blocked AS (
             SELECT last.*, next.id, next.is_retry
               FROM (SELECT aggregate_type, aggregate_id, max(aggregate_version) AS version
                       FROM gone WHERE $2 GROUP BY aggregate_type, aggregate_id) AS last
              CROSS JOIN LATERAL (
                    SELECT q.id, q.held, q.last_error IS NOT NULL AS is_retry FROM outbox_pending AS q
                     WHERE q.aggregate_type = last.aggregate_type AND q.aggregate_id = last.aggregate_id
                       AND q.aggregate_version > last.version
                     ORDER BY q.aggregate_version LIMIT 1) AS next
              WHERE next.held
         ), unblocked AS (
             UPDATE outbox_pending SET held = false WHERE id = ANY (ARRAY(SELECT id FROM blocked))
         )
         SELECT * FROM blocked ORDER BY id",
    )
    .bind(ids).bind(has_flags)
    .fetch_all(conn);
    let unblocked = |(kind, aggregate_id, published_version, id, is_retry)| Unblocked {
        aggregate: Aggregate {
            kind,
            id: aggregate_id,
        },
        id,
        is_retry,
        published_version,
    };
    Ok(durable("outbox.mark", update)
        .await?
        .into_iter()
        .map(unblocked)
        .collect())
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
pub(crate) async fn set_failed(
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
          WHERE p.id = ANY ($3) AND p.id = f.id AND lease.partition = p.partition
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

/// Excludes the events after these versions from the next scans, but never the lowest pending one of an aggregate.
/// Returns the aggregates that may have more.
///
/// The flag is the column `held`.
pub(crate) async fn flag_blocked(
    conn: &mut PgConnection,
    blocked: &Positions,
) -> Result<Positions, Error> {
    let share = (FLAG_MAX / blocked.len().max(1)).max(8);
    let update = sqlx::query_as(
        "WITH flagged AS (
             UPDATE outbox_pending SET held = true WHERE id = ANY (ARRAY(
                 SELECT later.id FROM unnest($1::text[], $2::text[], $3::bigint[]) AS a (kind, id, version)
                  CROSS JOIN LATERAL (
                        SELECT q.id, q.held, q.quarantined_at FROM outbox_pending AS q
                         WHERE q.aggregate_type = a.kind AND q.aggregate_id = a.id
                           AND q.aggregate_version >= a.version
                         ORDER BY q.aggregate_version OFFSET 1 LIMIT $4) AS later
                  WHERE NOT later.held AND later.quarantined_at IS NULL))
             RETURNING aggregate_type, aggregate_id, aggregate_version
         )
         SELECT aggregate_type, aggregate_id, max(aggregate_version) FROM flagged
          GROUP BY aggregate_type, aggregate_id HAVING count(*) >= $4
          LIMIT 64 -- a scan finds the others again",
    )
    .bind(blocked.keys().map(|a| a.kind.as_str()).collect::<Vec<_>>())
    .bind(blocked.keys().map(|a| a.id.as_str()).collect::<Vec<_>>())
    .bind(blocked.values().copied().collect::<Vec<_>>())
    .bind(i64::try_from(share).unwrap_or(i64::MAX))
    .fetch_all(conn);
    let more = durable("outbox.hold", update).await?.into_iter();
    Ok(more
        .map(|(kind, id, version)| (Aggregate { kind, id }, version))
        .collect())
}

/// Unblocks rows that are flagged although no event precedes them. That happens when a late delivery report
/// deletes a row just before its successor is flagged. Reads one row of [`CHECK_MAX`] aggregates, beginning with `from`.
///
/// Returns the number of unblocked rows, whether the table may have flags, and where the next call begins.
pub(crate) async fn unblock_first(
    conn: &mut PgConnection,
    partitions: &[i16],
    from: &Aggregate,
) -> Result<(i64, bool, Aggregate), Error> {
    let release = sqlx::query_as(concat!(
        "WITH RECURSIVE lowest AS (
             (SELECT 1 AS ordinal, id, partition, aggregate_type, aggregate_id, aggregate_version FROM outbox_pending
               WHERE held AND (aggregate_type, aggregate_id) >= ($2, $3)
               ORDER BY aggregate_type, aggregate_id, aggregate_version LIMIT 1)
             UNION ALL
             SELECT ordinal + 1, next.* FROM lowest CROSS JOIN LATERAL (
                    SELECT p.id, p.partition, p.aggregate_type, p.aggregate_id, p.aggregate_version
                      FROM outbox_pending AS p
                     WHERE p.held AND (p.aggregate_type, p.aggregate_id)
                                    > (lowest.aggregate_type, lowest.aggregate_id)
                     ORDER BY p.aggregate_type, p.aggregate_id, p.aggregate_version LIMIT 1) AS next
              WHERE ordinal < $4
         ), unblocked AS (
             UPDATE outbox_pending SET held = false WHERE id = ANY (ARRAY(
                 SELECT p.id FROM lowest AS p ",
        previous!(),
        "         WHERE p.partition = ANY ($1) AND previous.id IS NULL))
             RETURNING id
         )
         SELECT counted.*, EXISTS (SELECT FROM lowest), coalesce(aggregate_type, ''), coalesce(aggregate_id, '')
           FROM (SELECT count(*) FROM unblocked) AS counted LEFT JOIN lowest ON ordinal = $4",
    ))
    .bind(partitions)
    .bind(&from.kind)
    .bind(&from.id)
    .bind(CHECK_MAX)
    .fetch_one(conn);
    let (unblocked, found, kind, id) = durable("outbox.release", release).await?;
    Ok((
        unblocked,
        found || *from != Aggregate::default(),
        Aggregate { kind, id },
    ))
}

/// The size and age of an outbox's unpublished events.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Backlog {
    /// The number of unpublished events, counted up to 100,000.
    pub pending: i64,
    /// The age of the oldest unpublished event, in seconds.
    pub oldest_seconds: f64,
    /// The number of quarantined events, counted up to 100,000.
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
                            FROM outbox_events AS e
                           WHERE e.id >= (SELECT id FROM outbox_pending ORDER BY id LIMIT 1)
                           ORDER BY e.id LIMIT 1), 0) AS oldest_seconds",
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
mod tests;
