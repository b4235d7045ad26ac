//! Sagas as operators see them. Reads only; to change one, see [`Intervention`](crate::Intervention).

mod search;

use std::fmt;

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_saga::Status;
use time::OffsetDateTime;
use uuid::Uuid;

pub use search::{Selection, Sort, StuckGroup, count, lock, search, stuck_groups};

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

/// Which sagas to list: those that fit every field that is set.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Only these.
    pub status: Option<Status>,
    /// Only stuck ones.
    pub stuck_only: bool,
    /// Only those that are stuck for this reason.
    pub stuck_reason: Option<String>,
    /// Only those at this step.
    pub step: Option<String>,
    /// Only those after this one in the list: start time and id of a page's last saga.
    pub after: Option<(OffsetDateTime, Uuid)>,
}

const VIEW: &str = "id, kind, definition_version, subject_id, status, stuck_reason, waiting_reason, \
     step, direction, attempt, epoch, version, command_id, failure->>'reason' AS failure_reason, \
     started_at, updated_at, next_action_at, traceparent";

/// The newest sagas first, at most `limit`.
///
/// # Errors
/// The database is unavailable.
pub async fn list(
    conn: &mut PgConnection,
    filter: &Filter,
    limit: i64,
) -> sqlx::Result<Vec<SagaView>> {
    let selection = Selection {
        status: filter.status,
        stuck_only: filter.stuck_only,
        stuck_reason: filter.stuck_reason.clone(),
        step: filter.step.clone(),
        ..Selection::default()
    };
    search(conn, &selection, Sort::NewestFirst, filter.after, limit).await
}

/// The saga of this id, or the latest one about the subject of this id.
///
/// # Errors
/// The database is unavailable.
pub async fn find(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<Option<SagaView>> {
    let sql = format!(
        "SELECT {VIEW} FROM sagas WHERE id = $1 OR subject_id = $1
          ORDER BY (id = $1) DESC, started_at DESC LIMIT 1"
    );
    let row = sqlx::query(sqlx::AssertSqlSafe(sql))
        .bind(id)
        .fetch_optional(conn)
        .await?;
    row.as_ref().map(view).transpose()
}

/// The timeline of a saga, the oldest line first, at most `limit` lines.
///
/// # Errors
/// The database is unavailable.
pub async fn log(conn: &mut PgConnection, saga_id: Uuid, limit: i64) -> sqlx::Result<Vec<LogLine>> {
    let rows = sqlx::query(
        "SELECT seq, at, entry, step, direction, command_id, detail FROM saga_log
          WHERE saga_id = $1 ORDER BY seq LIMIT $2",
    )
    .bind(saga_id)
    .bind(limit)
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
          WHERE saga_id = $1 AND seq > $2 ORDER BY seq DESC LIMIT $3",
    );
    let rows = rows
        .bind(saga_id)
        .bind(seq)
        .bind(limit)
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

fn view(row: &PgRow) -> sqlx::Result<SagaView> {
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
