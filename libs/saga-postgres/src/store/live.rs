//! Counts the sagas that are not finished.

use std::collections::HashMap;

use sqlx::PgConnection;
use tercet_saga::DefinitionId;
use uuid::Uuid;

use super::row::ASLEEP;
use crate::error::Error;

/// The steps of those of these sagas that are live, and not asleep.
pub(crate) async fn steps_of_awake(
    conn: &mut PgConnection,
    saga_ids: &[Uuid],
) -> Result<HashMap<Uuid, String>, Error> {
    // The LIMIT keeps it one index lookup for each, as in `lock`.
    let steps = sqlx::query_as(
        "SELECT wanted.id, step FROM unnest($1::uuid[]) AS wanted (id),
                LATERAL (SELECT step, status, wait FROM sagas WHERE sagas.id = wanted.id LIMIT 1) AS saga
          WHERE status IN ('RUNNING', 'COMPENSATING') AND wait <> $2",
    )
    .bind(saga_ids)
    .bind(ASLEEP)
    .fetch_all(conn)
    .await?;
    Ok(steps.into_iter().collect())
}

/// The live sagas of one kind. Each counts once.
pub(crate) struct Live {
    pub(crate) kind: String,
    pub(crate) running: i64,
    pub(crate) compensating: i64,
    pub(crate) stuck: i64,
    pub(crate) asleep: i64,
    /// Of all four, those that have work to do. A restore flags the sleeping sagas too.
    pub(crate) awake: i64,
    /// Of those that are neither stuck, nor asleep, nor in a long wait.
    pub(crate) oldest_seconds: f64,
}

/// How many sagas of these kinds are live, zeros too.
pub(crate) async fn live(
    conn: &mut PgConnection,
    kinds: &[&str],
    long_waits: &[&str],
) -> Result<Vec<Live>, Error> {
    let rows: Vec<(String, i64, i64, i64, i64, i64, f64)> = sqlx::query_as(
        "SELECT wanted.kind,
                count(*) FILTER (WHERE status = 'RUNNING' AND stuck_reason IS NULL AND wait <> $3),
                count(*) FILTER (WHERE status = 'COMPENSATING' AND stuck_reason IS NULL),
                count(*) FILTER (WHERE stuck_reason IS NOT NULL),
                count(*) FILTER (WHERE stuck_reason IS NULL AND wait = $3),
                count(*) FILTER (WHERE wait <> $3),
                coalesce(extract(epoch FROM now() - min(started_at) FILTER (
                             WHERE stuck_reason IS NULL AND wait <> $3
                               AND coalesce(waiting_reason, '') <> ALL ($2))),
                         0)::float8
           FROM unnest($1::text[]) AS wanted (kind)
           LEFT JOIN sagas ON sagas.kind = wanted.kind AND status IN ('RUNNING', 'COMPENSATING')
          GROUP BY wanted.kind",
    )
    .bind(kinds)
    .bind(long_waits)
    .bind(ASLEEP)
    .fetch_all(conn)
    .await?;
    let live = |(kind, running, compensating, stuck, asleep, awake, oldest_seconds)| Live {
        kind,
        running,
        compensating,
        stuck,
        asleep,
        awake,
        oldest_seconds,
    };
    Ok(rows.into_iter().map(live).collect())
}

/// Replaces [`Live::oldest_seconds`] for a kind whose sagas sleep at these steps: it counts from the end of their last
/// sleep. That needs their timelines, so it reads only the thousand that have started first.
pub(crate) async fn longest_awake(
    conn: &mut PgConnection,
    kind: &str,
    sleeps: &[&str],
    long_waits: &[&str],
) -> Result<f64, Error> {
    // The `+ interval` keeps the planner from walking the index of all sagas by their start.
    let seconds = sqlx::query_scalar(
        "SELECT coalesce(extract(epoch FROM now() - min(greatest(started_at, (
                    SELECT max(at) FROM saga_log WHERE saga_id = oldest.id AND step = ANY ($2)
                       AND entry IN ('STEP_SUCCEEDED', 'STEP_REFUSED', 'TURNED_BACK', 'STEP_SKIPPED'))))), 0)::float8
           FROM (SELECT id, started_at FROM sagas
                  WHERE kind = $1 AND status IN ('RUNNING', 'COMPENSATING') AND stuck_reason IS NULL AND wait <> $4
                    AND coalesce(waiting_reason, '') <> ALL ($3)
                  ORDER BY started_at + interval '0' LIMIT 1000) AS oldest",
    );
    let seconds = seconds
        .bind(kind)
        .bind(sleeps)
        .bind(long_waits)
        .bind(ASLEEP);
    Ok(seconds.fetch_one(conn).await?)
}

/// How many sagas each definition has started that are still live.
pub(crate) async fn live_by_definition(
    conn: &mut PgConnection,
) -> Result<Vec<(DefinitionId, i64)>, Error> {
    let rows: Vec<(String, i32, String, i64)> = sqlx::query_as(
        "SELECT kind, definition_version, definition_hash, count(*) FROM sagas
          WHERE status IN ('RUNNING', 'COMPENSATING') GROUP BY 1, 2, 3 ORDER BY 1, 2",
    )
    .fetch_all(conn)
    .await?;
    let counted = |(kind, version, hash, count): (String, i32, String, i64)| {
        let version = version.unsigned_abs();
        (
            DefinitionId {
                kind,
                version,
                hash,
            },
            count,
        )
    };
    Ok(rows.into_iter().map(counted).collect())
}
