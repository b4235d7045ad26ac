//! One saga with its timeline.

use std::fmt;

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_saga::{Entry, NOT_SHOWN};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::store::STEP_RESULT;

/// A saga whose participant comes and goes for days adds entries all the time. So many are shown.
const LOG_START: i64 = 100;
const LOG_END: u16 = 900;

/// A saga. Names of states are as they are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SagaView {
    /// Its id.
    pub saga_id: Uuid,
    /// Its definition's name.
    pub kind: String,
    /// Its definition's version.
    pub definition_version: i32,
    /// Its subject.
    pub subject_id: Uuid,
    /// `RUNNING`, `COMPENSATING`, `COMPLETED`, `COMPENSATED`, `FAILED`.
    pub status: String,
    /// Why an operator must act.
    pub stuck_reason: Option<String>,
    /// Why it waits.
    pub waiting_reason: Option<String>,
    /// Where it is.
    pub step: String,
    /// `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// Sends in a row without an ack.
    pub attempt: i32,
    /// Raised each time an engine resumes it.
    pub epoch: i64,
    /// Raised by each saved change.
    pub version: i64,
    /// The outstanding command.
    pub command_id: Option<String>,
    /// Why it was compensated.
    pub failure_reason: Option<String>,
    /// When it started.
    pub started_at: OffsetDateTime,
    /// Its latest change.
    pub updated_at: OffsetDateTime,
    /// When its timer fires.
    pub next_action_at: Option<OffsetDateTime>,
    /// The W3C trace context that it continues.
    pub traceparent: Option<String>,
}

impl SagaView {
    /// The field `status` as an enum. The table allows no other values.
    pub fn status(&self) -> tercet_saga::Status {
        self.status.parse().unwrap_or(tercet_saga::Status::Failed)
    }
}

/// A line of a timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// Rises within a saga.
    pub seq: i64,
    /// When.
    pub at: OffsetDateTime,
    /// The kind of entry, `UPPER_SNAKE`.
    pub entry: String,
    /// To which step.
    pub step: String,
    /// `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// Which command it is about.
    pub command_id: Option<String>,
    /// A sentence.
    pub detail: String,
}

/// In columns, as timelines are read.
impl fmt::Display for LogLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<16} {:<14} {}", self.entry, self.step, self.detail)
    }
}

/// An operator's intervention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterventionView {
    /// When.
    pub at: OffsetDateTime,
    /// Who.
    pub actor: String,
    /// `RETRY`, `TURN_BACK`, `CLOSE_AS_DONE`, `CLOSE_AS_UNDONE`.
    pub action: String,
    /// Why.
    pub reason: String,
    /// The saga's version that the operator had seen.
    pub version: i64,
}

pub(super) const VIEW: &str = "id, kind, definition_version, subject_id, status, stuck_reason, waiting_reason, \
     step, direction, attempt, epoch, version, command_id, failure->>'reason' AS failure_reason, \
     started_at, updated_at, next_action_at, traceparent";

/// The saga of this id, or the latest one about the subject of this id.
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

/// A timeline for people: its start and its end, with a line that says what is left out, and with the present number
/// of resends.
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

/// The timeline of a saga, the oldest line first, at most `limit` lines.
///
/// # Errors
/// The database is unavailable.
pub async fn log(conn: &mut PgConnection, saga_id: Uuid, limit: i64) -> sqlx::Result<Vec<LogLine>> {
    let rows = sqlx::query(
        "SELECT seq, at, entry, step, direction, command_id, detail FROM saga_log
          WHERE saga_id = $1 AND entry <> $3 ORDER BY seq LIMIT $2",
    )
    .bind(saga_id)
    .bind(limit)
    .bind(STEP_RESULT)
    .fetch_all(conn)
    .await?;
    rows.iter().map(line).collect()
}

/// The end of a saga's timeline after the line `seq`: at most `limit` lines, the oldest first.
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
          WHERE saga_id = $1 AND seq > $2 AND entry <> $4 ORDER BY seq DESC LIMIT $3",
    );
    let rows = rows
        .bind(saga_id)
        .bind(seq)
        .bind(limit)
        .bind(STEP_RESULT)
        .fetch_all(conn)
        .await?;
    rows.iter().rev().map(line).collect()
}

/// How often the outstanding command was sent again, which the timeline records only at powers of two.
///
/// # Errors
/// The database is unavailable, or has no such saga.
pub async fn resends(conn: &mut PgConnection, saga_id: Uuid) -> sqlx::Result<i32> {
    let count = sqlx::query_scalar("SELECT greatest(asks, attempt) FROM sagas WHERE id = $1");
    count.bind(saga_id).fetch_one(conn).await
}

/// Operators' actions on a saga, the earliest first, at most `limit`.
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
