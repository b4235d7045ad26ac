//! One saga with its timeline.

use std::fmt;

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_saga::{Entry, NOT_SHOWN};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::store::HIDDEN;

/// A saga whose participant comes and goes for days adds entries all the time. So many are shown.
const LOG_START: i64 = 100;
const LOG_END: u16 = 900;

/// A saga as operators see it. Its states have the names under which they are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SagaView {
    /// The saga's id.
    pub saga_id: Uuid,
    /// The name of the saga's definition.
    pub kind: String,
    /// The version of the saga's definition.
    pub definition_version: i32,
    /// The id of what the saga is about, for example an order.
    pub subject_id: Uuid,
    /// The saga's status: `RUNNING`, `COMPENSATING`, `COMPLETED`, `COMPENSATED` or `FAILED`.
    pub status: String,
    /// The reason why an operator must act, if the saga is stuck.
    pub stuck_reason: Option<String>,
    /// The reason why the saga waits, if there is one.
    pub waiting_reason: Option<String>,
    /// The step that the saga is at.
    pub step: String,
    /// The saga's direction, `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// The number of consecutive sends without an ack.
    pub attempt: i32,
    /// The saga's fencing token, which rises each time an engine resumes the saga.
    pub epoch: i64,
    /// The row's version, which rises with each saved change.
    pub version: i64,
    /// The id of the outstanding command, if there is one.
    pub command_id: Option<String>,
    /// The reason why the saga compensates, or was compensated.
    pub failure_reason: Option<String>,
    /// The time at which the saga started.
    pub started_at: OffsetDateTime,
    /// The time of the saga's latest change.
    pub updated_at: OffsetDateTime,
    /// The time at which the saga's timer fires, if it has one.
    pub next_action_at: Option<OffsetDateTime>,
    /// The W3C trace context that the saga continues.
    pub traceparent: Option<String>,
}

impl SagaView {
    /// Returns the field `status` as an enum. The table allows no other values.
    pub fn status(&self) -> tercet_saga::Status {
        self.status.parse().unwrap_or(tercet_saga::Status::Failed)
    }
}

/// A line of a timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The line's sequence number, which rises within a saga.
    pub seq: i64,
    /// The time at which the line was written.
    pub at: OffsetDateTime,
    /// The kind of entry, in `UPPER_SNAKE` case.
    pub entry: String,
    /// The step that the line is about.
    pub step: String,
    /// The saga's direction at that time, `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// The command that the line is about, if any.
    pub command_id: Option<String>,
    /// A sentence that describes what happened.
    pub detail: String,
}

/// Formats the line's entry, step and detail in columns.
impl fmt::Display for LogLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<16} {:<14} {}", self.entry, self.step, self.detail)
    }
}

/// An operator's intervention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterventionView {
    /// The time of the intervention.
    pub at: OffsetDateTime,
    /// The operator who requested the intervention.
    pub actor: String,
    /// The action that was taken, such as `RETRY`, `TURN_BACK`, `CLOSE_AS_DONE` or `CLOSE_AS_UNDONE`.
    pub action: String,
    /// The reason that the operator gave.
    pub reason: String,
    /// The saga's version that the operator had seen.
    pub version: i64,
}

pub(super) const VIEW: &str = "id, kind, definition_version, subject_id, status, stuck_reason, waiting_reason, \
     step, direction, attempt, epoch, version, command_id, failure->>'reason' AS failure_reason, \
     started_at, updated_at, next_action_at, traceparent";

/// Returns the saga of this id, or the latest one about the subject of this id.
///
/// # Errors
/// The database is unavailable.
pub async fn find(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<Option<SagaView>> {
    // With an OR, a plan that was made for a new table would read all of its rows.
    let sql = format!(
        "SELECT {VIEW} FROM sagas WHERE id = coalesce(
             (SELECT id FROM sagas WHERE id = $1),
             (SELECT id FROM sagas WHERE subject_id = $1 ORDER BY started_at DESC LIMIT 1))"
    );
    let row = sqlx::query(sqlx::AssertSqlSafe(sql))
        .bind(id)
        .fetch_optional(conn)
        .await?;
    row.as_ref().map(view).transpose()
}

/// Returns a timeline for people: its start and its end, with a line that says what is left out, and with the present
/// number of resends.
///
/// # Errors
/// The database is unavailable.
pub async fn timeline(conn: &mut PgConnection, saga: &SagaView) -> sqlx::Result<Vec<LogLine>> {
    let id = saga.saga_id;
    let is_live = saga.command_id.is_some();
    let mut lines = log(conn, id, LOG_START).await?;
    let after = lines.last().map_or(0, |line| line.seq);
    let mut end = log_end(conn, id, after, i64::from(LOG_END) + 1).await?;
    if end.len() > LOG_END.into()
        && let Some(line) = end.first_mut()
    {
        NOT_SHOWN.clone_into(&mut line.entry);
        line.detail = format!(
            "only the first {LOG_START} and the last {LOG_END} entries are shown; the table saga_log has all"
        );
    }
    lines.extend(end);
    let resends = if is_live { resends(conn, id).await? } else { 0 };
    if resends.count_ones() > 1
        && let Some(last) = lines.last()
    {
        lines.push(LogLine {
            seq: last.seq + 1,
            at: saga.updated_at,
            entry: Entry::AskedAgain.as_str().to_owned(),
            step: saga.step.clone(),
            direction: saga.direction.clone(),
            command_id: saga.command_id.clone(),
            detail: format!("command of {} sent again ({resends})", saga.step),
        });
    }
    Ok(lines)
}

/// Returns at most `limit` lines of a saga's timeline, the oldest first.
///
/// # Errors
/// The database is unavailable.
pub async fn log(conn: &mut PgConnection, saga_id: Uuid, limit: i64) -> sqlx::Result<Vec<LogLine>> {
    let rows = sqlx::query(
        "SELECT seq, at, entry, step, direction, command_id, detail FROM saga_log
          WHERE saga_id = $1 AND entry <> ALL ($3) ORDER BY seq LIMIT $2",
    )
    .bind(saga_id)
    .bind(limit)
    .bind(HIDDEN)
    .fetch_all(conn)
    .await?;
    rows.iter().map(line).collect()
}

/// Returns the end of a saga's timeline after the line `seq`: at most `limit` lines, the oldest first.
///
/// # Errors
/// The database is unavailable.
pub async fn log_end(
    conn: &mut PgConnection,
    saga_id: Uuid,
    seq: i64,
    limit: i64,
) -> sqlx::Result<Vec<LogLine>> {
    let rows = sqlx::query(
        "SELECT seq, at, entry, step, direction, command_id, detail FROM saga_log
          WHERE saga_id = $1 AND seq > $2 AND entry <> ALL ($4) ORDER BY seq DESC LIMIT $3",
    );
    let rows = rows
        .bind(saga_id)
        .bind(seq)
        .bind(limit)
        .bind(HIDDEN)
        .fetch_all(conn)
        .await?;
    rows.iter().rev().map(line).collect()
}

/// Returns how often the outstanding command was sent again, which the timeline records only at powers of two.
///
/// # Errors
/// The database is unavailable, or has no such saga.
pub async fn resends(conn: &mut PgConnection, saga_id: Uuid) -> sqlx::Result<i32> {
    let count = sqlx::query_scalar("SELECT greatest(asks, attempt) FROM sagas WHERE id = $1");
    count.bind(saga_id).fetch_one(conn).await
}

/// Returns at most `limit` of the operators' actions on a saga, the earliest first.
///
/// # Errors
/// The database is unavailable.
pub async fn interventions(
    conn: &mut PgConnection,
    saga_id: Uuid,
    limit: i64,
) -> sqlx::Result<Vec<InterventionView>> {
    let rows = sqlx::query(
        "SELECT at, actor, action, reason, version FROM saga_interventions
          WHERE saga_id = $1 ORDER BY seq LIMIT $2",
    )
    .bind(saga_id)
    .bind(limit)
    .fetch_all(conn)
    .await?;
    let view = |row: &PgRow| {
        Ok(InterventionView {
            at: row.try_get("at")?,
            actor: row.try_get("actor")?,
            action: row.try_get("action")?,
            reason: row.try_get("reason")?,
            version: row.try_get("version")?,
        })
    };
    rows.iter().map(view).collect()
}

pub(super) fn view(row: &PgRow) -> sqlx::Result<SagaView> {
    Ok(SagaView {
        saga_id: row.try_get("id")?,
        kind: row.try_get("kind")?,
        definition_version: row.try_get("definition_version")?,
        subject_id: row.try_get("subject_id")?,
        status: row.try_get("status")?,
        stuck_reason: row.try_get("stuck_reason")?,
        waiting_reason: row.try_get("waiting_reason")?,
        step: row.try_get("step")?,
        direction: row.try_get("direction")?,
        attempt: row.try_get("attempt")?,
        epoch: row.try_get("epoch")?,
        version: row.try_get("version")?,
        command_id: row.try_get("command_id")?,
        failure_reason: row.try_get("failure_reason")?,
        started_at: row.try_get("started_at")?,
        updated_at: row.try_get("updated_at")?,
        next_action_at: row.try_get("next_action_at")?,
        traceparent: row.try_get("traceparent")?,
    })
}

fn line(row: &PgRow) -> sqlx::Result<LogLine> {
    Ok(LogLine {
        seq: row.try_get("seq")?,
        at: row.try_get("at")?,
        entry: row.try_get("entry")?,
        step: row.try_get("step")?,
        direction: row.try_get("direction")?,
        command_id: row.try_get("command_id")?,
        detail: row.try_get("detail")?,
    })
}
