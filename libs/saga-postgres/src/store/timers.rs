//! Finds the sagas whose time has come, and moves timers.

use sqlx::{AssertSqlSafe, PgConnection, PgPool, Postgres, Transaction};
use tercet_saga::{DefinitionId, recovery::Candidate};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    quarantine::HAND_OVER,
    row::{self, CORRUPT_ROW},
};
use crate::{error::Error, parking::PARKED_MAX};

/// A transaction for [`due`], [`idle`] or [`parked`], to be rolled back. In it they walk the timers' index, and stop after a page.
/// The statistics know nothing of a sudden backlog, so the planner would read and sort all of it for each page.
pub(crate) async fn begin_scan(pool: &PgPool) -> Result<Transaction<'static, Postgres>, Error> {
    let begin = "BEGIN; SELECT set_config(name, 'off', true)
                   FROM unnest(ARRAY['enable_bitmapscan', 'enable_seqscan', 'enable_sort', 'jit']) AS name";
    Ok(pool.begin_with(begin).await?)
}

/// Whether any timer is due. Most polls find none, and this is one statement, while a scan is four.
pub(crate) async fn is_any_due(pool: &PgPool) -> Result<bool, Error> {
    // `min` reads the first entry of the timers' index.
    let is_due = sqlx::query_scalar(
        "SELECT coalesce(min(next_action_at) <= statement_timestamp(), false) FROM sagas
          WHERE status IN ('RUNNING', 'COMPENSATING')",
    );
    Ok(is_due.fetch_one(pool).await?)
}

/// Selects the saga whose timer should have fired first. One that is stuck is reported as such.
pub(crate) fn oldest_due(interval: std::time::Duration) -> String {
    format!(
        "SELECT concat(id, ' at ', next_action_at) FROM sagas
          WHERE status IN ('RUNNING', 'COMPENSATING') AND stuck_reason IS NULL
            AND next_action_at <= now() - interval '{} s' ORDER BY next_action_at LIMIT 1",
        interval.as_secs()
    )
}

/// Where a scan for due timers continues. `until` is when it started, so that it ends; `last` is what it read
/// last, so that it gets past sagas that stay due.
#[derive(Clone, Copy)]
pub(crate) struct Scan {
    until: OffsetDateTime,
    last: (OffsetDateTime, Uuid),
}

/// A page of sagas of these definitions whose timer is due, each with that timer and the longest overdue first, and
/// where to continue.
pub(crate) async fn due<'a>(
    conn: &mut PgConnection,
    definitions: impl Iterator<Item = &'a DefinitionId>,
    scan: Option<Scan>,
    limit: i64,
) -> Result<(Vec<(Uuid, OffsetDateTime)>, Option<Scan>), Error> {
    // Not `clock_timestamp()`: it cannot bound an index scan, so every waiting saga would be read.
    let rows: Vec<(Uuid, OffsetDateTime, OffsetDateTime)> = sqlx::query_as(
        "SELECT id, next_action_at, coalesce($2, statement_timestamp()) FROM sagas
          WHERE status IN ('RUNNING', 'COMPENSATING')
            AND next_action_at BETWEEN coalesce($3::timestamptz, '-infinity') AND coalesce($2, statement_timestamp())
            AND ($3::timestamptz IS NULL OR (next_action_at, id) > ($3, $4::uuid))
            AND kind || ' ' || definition_version || ' ' || definition_hash = ANY ($1)
          ORDER BY next_action_at, id LIMIT $5",
    )
    .bind(texts(definitions))
    .bind(scan.map(|scan| scan.until))
    .bind(scan.map(|scan| scan.last.0))
    .bind(scan.map(|scan| scan.last.1))
    .bind(limit)
    .fetch_all(conn)
    .await?;
    let next = rows.last().map(|&(id, at, until)| Scan {
        until,
        last: (at, id),
    });
    Ok((rows.into_iter().map(|(id, at, _)| (id, at)).collect(), next))
}

/// A page of live sagas of these kinds whose timer is missing or overdue, in any version of their definition.
pub(crate) async fn idle(
    conn: &mut PgConnection,
    kinds: &[&str],
    overdue_seconds: f64,
    after: Uuid,
    limit: i64,
) -> Result<Vec<Result<(Candidate, OffsetDateTime), Error>>, Error> {
    // Two ranges of the timers' index. In one query with the order by id, the planner would walk the primary key of
    // all sagas, in the hope of filling the page soon.
    let rows = sqlx::query(
        "WITH live AS NOT MATERIALIZED (SELECT * FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')),
              idle AS MATERIALIZED (
                  (SELECT id, kind FROM live WHERE next_action_at IS NULL ORDER BY next_action_at)
                  UNION ALL
                  (SELECT id, kind FROM live WHERE next_action_at <= statement_timestamp() - make_interval(secs => $3)
                    ORDER BY next_action_at))
         SELECT id, kind, definition_version, definition_hash, status, next_action_at, lease_until,
                clock_timestamp() AS read_at
           FROM sagas
          WHERE id = ANY (ARRAY(SELECT id FROM idle WHERE kind = ANY ($1) AND id > $2 ORDER BY id LIMIT $4))
          ORDER BY id",
    )
    .bind(kinds)
    .bind(after)
    .bind(overdue_seconds)
    .bind(limit)
    .fetch_all(conn)
    .await?;
    Ok(rows.iter().map(row::candidate).collect())
}

/// Moves the timer of a saga whose step failed, so that it does not delay others. The rest of the row stays
/// as it is: once repaired, the saga is live and has a timer.
pub(crate) async fn postpone(
    conn: &mut PgConnection,
    saga_id: Uuid,
    seconds: f64,
) -> Result<(), Error> {
    sqlx::query(
        "UPDATE sagas SET next_action_at = clock_timestamp() + make_interval(secs => $2)
          WHERE id = $1 AND status IN ('RUNNING', 'COMPENSATING')
            AND (next_action_at IS NULL OR next_action_at <= clock_timestamp())",
    )
    .bind(saga_id)
    .bind(seconds)
    .execute(conn)
    .await?;
    Ok(())
}

/// Moves the timers of those of these locked sagas whose subjects the query returns, and returns their ids. The time
/// so far does not count for their steps. None stays parked, or it would be woken at once.
pub(crate) async fn pause(
    conn: &mut PgConnection,
    saga_ids: Vec<Uuid>,
    subjects: &'static str,
    seconds: f64,
) -> Result<Vec<Uuid>, Error> {
    let sql = format!(
        "UPDATE sagas SET step_since = clock_timestamp(), next_action_at = clock_timestamp() + make_interval(secs => $2),
                wait = CASE WHEN wait = 'CANNOT_CONNECT' THEN 'NO_ACK' ELSE wait END
          WHERE id = ANY ($1) AND status || '' IN ('RUNNING', 'COMPENSATING') AND subject_id IN ({subjects})
         RETURNING id"
    );
    let pause = sqlx::query_scalar(AssertSqlSafe(sql));
    Ok(pause.bind(saga_ids).bind(seconds).fetch_all(conn).await?)
}

/// How often a saga that was made due sends its command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asking {
    Once,
    /// As after a send without an ack. Otherwise a sleeping saga would sleep on if a crash loses that one send.
    UntilAnswered,
}

/// Makes the timer of a saga due now, if this command is outstanding.
/// Returns whether the timer has been due for [`HAND_OVER`].
pub(crate) async fn make_due(
    conn: &mut PgConnection,
    saga_id: Uuid,
    command_id: &str,
    asking: Asking,
) -> Result<bool, Error> {
    let is_overdue = sqlx::query_scalar(
        "UPDATE sagas SET next_action_at = least(next_action_at, clock_timestamp()),
                wait = CASE WHEN $3 THEN 'NO_ACK' ELSE wait END
          WHERE id = $1 AND command_id = $2 AND status IN ('RUNNING', 'COMPENSATING')
         RETURNING next_action_at <= clock_timestamp() - make_interval(secs => $4)",
    )
    .bind(saga_id)
    .bind(command_id)
    .bind(asking == Asking::UntilAnswered)
    .bind(HAND_OVER.as_secs_f64())
    .fetch_optional(conn)
    .await?;
    Ok(is_overdue.unwrap_or(false))
}

/// A page of [parked](crate::parking) sagas of these definitions, except at these steps. A saga that is not parked
/// waits for `retry_seconds` at most. The scan ends at [`PARKED_MAX`]: beyond it are the sagas that wait for a person.
pub(crate) async fn parked<'a>(
    conn: &mut PgConnection,
    definitions: impl Iterator<Item = &'a DefinitionId>,
    retry_seconds: f64,
    except: &[&str],
    limit: i64,
) -> Result<Vec<Uuid>, Error> {
    Ok(sqlx::query_scalar(
        "SELECT id FROM sagas
          WHERE status IN ('RUNNING', 'COMPENSATING') AND wait = 'CANNOT_CONNECT' AND step <> ALL ($3)
            AND next_action_at > now() AND next_action_at > updated_at + make_interval(secs => $2)
            AND next_action_at <= now() + make_interval(secs => $6)
            AND kind || ' ' || definition_version || ' ' || definition_hash = ANY ($1)
            AND stuck_reason IS DISTINCT FROM $5
          ORDER BY next_action_at LIMIT $4",
    )
    .bind(texts(definitions))
    .bind(retry_seconds)
    .bind(except)
    .bind(limit)
    .bind(CORRUPT_ROW)
    .bind(PARKED_MAX.as_secs_f64())
    .fetch_all(conn)
    .await?)
}

/// Makes the timers of these parked sagas due now, unless another transaction has them.
pub(crate) async fn wake(conn: &mut PgConnection, saga_ids: &[Uuid]) -> Result<(), Error> {
    sqlx::query(
        "UPDATE sagas SET next_action_at = now()
          WHERE id = ANY (ARRAY(
                SELECT saga.id FROM unnest($1::uuid[]) AS wanted (id),
                       LATERAL (SELECT id FROM sagas WHERE sagas.id = wanted.id AND wait = 'CANNOT_CONNECT'
                                   AND next_action_at > now() FOR UPDATE SKIP LOCKED) AS saga))",
    )
    .bind(saga_ids)
    .execute(conn)
    .await?;
    Ok(())
}

/// One text for each, so that it is a plain filter: a join could cost the order of the index.
fn texts<'a>(definitions: impl Iterator<Item = &'a DefinitionId>) -> Vec<String> {
    let text = |id: &DefinitionId| format!("{} {} {}", id.kind, id.version, id.hash);
    definitions.map(text).collect()
}
