//! Flags a saga that cannot be run.

use std::time::Duration;

use sqlx::{PgConnection, Row as _};
use uuid::Uuid;

use super::row::{CORRUPT_ROW, saga_ref};
use crate::participants::Stuck;

/// How long a saga that was [asked](super::Asking::UntilAnswered) stays due and unflagged, so that an engine that can run
/// it gets it. Engines look for due timers four times in a second.
pub(crate) const HAND_OVER: Duration = Duration::from_secs(3);

/// How long a timer stays due and unflagged if another release may run its saga. That one may have a backlog.
const TIMER_HAND_OVER: Duration = Duration::from_mins(1);

/// When a flagged saga is tried again.
#[derive(Clone, Copy)]
pub(crate) enum Retry {
    After(Duration),
    /// It stays due, so a program that can run it finds it immediately.
    ByOtherRelease,
}

/// Leaves the rest of the row as it is, its version too: once repaired, the saga is live. If its timer is no
/// longer due, another engine has run it meanwhile. Returns the saga if the reason is new.
pub(crate) async fn flag_quarantined(
    conn: &mut PgConnection,
    saga_id: Uuid,
    reason: &str,
    detail: &str,
    retry: Retry,
) -> sqlx::Result<Option<Stuck>> {
    let (retry_after, overdue) = match retry {
        Retry::After(pause) => (Some(pause), Duration::ZERO),
        Retry::ByOtherRelease if reason == CORRUPT_ROW => (None, TIMER_HAND_OVER),
        Retry::ByOtherRelease => (None, Duration::ZERO),
    };
    let newly = sqlx::query(
        "WITH found AS (
             SELECT id, kind, subject_id, traceparent, stuck_reason, step, direction, command_id FROM sagas
              WHERE id = $1 AND status IN ('RUNNING', 'COMPENSATING')
                AND (next_action_at IS NULL OR next_action_at <= clock_timestamp()
                     - make_interval(secs => CASE wait WHEN 'NO_ACK' THEN $5::float8 ELSE $6::float8 END))
                AND ($4::float8 IS NOT NULL OR stuck_reason IS DISTINCT FROM $2)
                FOR UPDATE SKIP LOCKED
         ), flagged AS (
             UPDATE sagas SET stuck_reason = $2,
                    next_action_at = coalesce(clock_timestamp() + make_interval(secs => $4),
                                              next_action_at)
               FROM found WHERE sagas.id = found.id
         ), logged AS (
             INSERT INTO saga_log (saga_id, entry, step, direction, command_id, detail)
             SELECT id, 'STUCK', step, direction, command_id, $2 || ': ' || $3
               FROM found WHERE stuck_reason IS DISTINCT FROM $2
         )
         SELECT * FROM found WHERE stuck_reason IS DISTINCT FROM $2",
    )
    .bind(saga_id)
    .bind(reason)
    .bind(detail)
    .bind(retry_after.map(|pause| pause.as_secs_f64()))
    .bind(HAND_OVER.as_secs_f64())
    .bind(overdue.as_secs_f64())
    .fetch_optional(conn)
    .await?;
    let Some(row) = newly else { return Ok(None) };
    Ok(Some(Stuck {
        saga: saga_ref(&row)?,
        kind: row.try_get("kind")?,
        step: row.try_get("step")?,
        reason: reason.to_owned(),
    }))
}

/// The sagas that are flagged as corrupt, with their outstanding commands.
pub(crate) async fn corrupt_rows(conn: &mut PgConnection) -> sqlx::Result<Vec<(Uuid, String)>> {
    let query = sqlx::query_as(
        "SELECT id, command_id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING') AND stuck_reason = $1",
    );
    query.bind(CORRUPT_ROW).fetch_all(conn).await
}
