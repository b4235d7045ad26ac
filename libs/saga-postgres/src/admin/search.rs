//! Selects, counts and groups sagas.
//!
//! No index is on `stuck_reason` or `step`, because a step's update must not write to one. A selection of live
//! sagas reads all of them through a partial index, however many finished ones there are.

use std::time::Duration;

use sqlx::{PgConnection, Postgres, QueryBuilder, Row as _, postgres::PgRow};
use tercet_saga::{Direction, Status};
use tercet_statements::fetch_unprepared;
use time::OffsetDateTime;
use uuid::Uuid;

use super::view::{SagaView, VIEW, view};

/// The condition of the partial indexes, as they write it.
const LIVE: &str = "status IN ('RUNNING', 'COMPENSATING')";

/// Selects the sagas that match every field that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Selection {
    /// Selects only sagas that are not finished.
    pub live_only: bool,
    /// Selects only sagas in this status.
    pub status: Option<Status>,
    /// Selects only stuck sagas.
    pub stuck_only: bool,
    /// Selects only sagas that are stuck for this reason.
    pub stuck_reason: Option<String>,
    /// Selects only sagas that wait for this reason.
    pub waiting_reason: Option<String>,
    /// Selects only sagas whose definition has this name.
    pub kind: Option<String>,
    /// Selects only sagas of this version of their definition.
    pub definition_version: Option<i32>,
    /// Selects only sagas about this subject.
    pub subject_id: Option<Uuid>,
    /// Selects only sagas at this step.
    pub step: Option<String>,
    /// Selects only sagas that go in this direction.
    pub direction: Option<Direction>,
    /// Selects only sagas that started at least so long ago.
    pub older_than: Option<Duration>,
    /// Selects only sagas that started at most so long ago.
    pub newer_than: Option<Duration>,
}

/// Selects the sagas that [`list`] returns: those that match every field that is set.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Selects only sagas in this status.
    pub status: Option<Status>,
    /// Selects only stuck sagas.
    pub stuck_only: bool,
    /// Selects only sagas that are stuck for this reason.
    pub stuck_reason: Option<String>,
    /// Selects only sagas at this step.
    pub step: Option<String>,
    /// Continues the list after the saga with this start time and id, which is the previous page's last one.
    pub after: Option<(OffsetDateTime, Uuid)>,
}

/// Lists at most `limit` sagas that match `filter`, the newest first.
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

/// The order of a list, by start time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sort {
    /// The saga that started last comes first.
    NewestFirst,
    /// The saga that started first comes first.
    OldestFirst,
}

/// The stuck sagas of one kind at one step, for one reason.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StuckGroup {
    /// The name of the sagas' definition.
    pub kind: String,
    /// The step at which the sagas are stuck.
    pub step: String,
    /// The sagas' direction, `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// The reason why the sagas are stuck.
    pub stuck_reason: String,
    /// The number of sagas in the group.
    pub count: i64,
    /// The start time of the group's oldest saga.
    pub oldest: OffsetDateTime,
    /// The start time of the group's newest saga.
    pub newest: OffsetDateTime,
}

/// The live sagas of one version of a definition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LiveVersion {
    /// The definition's name.
    pub kind: String,
    /// The definition's version.
    pub definition_version: i32,
    /// The number of live sagas of this version.
    pub live_count: i64,
    /// The number of stuck sagas of this version.
    pub stuck_count: i64,
    /// The start time of the oldest live saga of this version.
    pub oldest: OffsetDateTime,
}

impl Selection {
    fn is_live(&self) -> bool {
        self.live_only
            || self.stuck_only
            || self.stuck_reason.is_some()
            || self.waiting_reason.is_some()
            || self.status.is_some_and(Status::is_live)
    }

    fn push_conditions(&self, sql: &mut QueryBuilder<Postgres>) {
        sql.push(" WHERE ")
            .push(if self.is_live() { LIVE } else { "true" });
        if self.stuck_only {
            sql.push(" AND stuck_reason IS NOT NULL");
        }
        for (column, value) in [
            ("status", self.status.map(Status::as_str)),
            ("stuck_reason", self.stuck_reason.as_deref()),
            ("waiting_reason", self.waiting_reason.as_deref()),
            ("kind", self.kind.as_deref()),
            ("step", self.step.as_deref()),
            ("direction", self.direction.map(Direction::as_str)),
        ] {
            if let Some(value) = value {
                sql.push(format_args!(" AND {column} = ")).push_bind(value);
            }
        }
        if let Some(version) = self.definition_version {
            sql.push(" AND definition_version = ").push_bind(version);
        }
        if let Some(subject_id) = self.subject_id {
            sql.push(" AND subject_id = ").push_bind(subject_id);
        }
        for (comparison, age) in [("<=", self.older_than), (">=", self.newer_than)] {
            if let Some(age) = age {
                sql.push(format_args!(" AND started_at {comparison} now()"));
                sql.push(" - interval '1 second' * ")
                    .push_bind(age.as_secs_f64());
            }
        }
    }
}

/// Returns at most `limit` of the selected sagas. `after` is the start time and id of the previous page's last saga.
///
/// # Errors
/// The database is unavailable.
pub async fn search(
    conn: &mut PgConnection,
    selection: &Selection,
    sort: Sort,
    after: Option<(OffsetDateTime, Uuid)>,
    limit: i64,
) -> sqlx::Result<Vec<SagaView>> {
    let (comparison, order) = match sort {
        Sort::NewestFirst => ("<", "DESC"),
        Sort::OldestFirst => (">", "ASC"),
    };
    // Otherwise the planner walks the index by start time, and expects live sagas to be spread evenly over it.
    let not = if selection.is_live() { "" } else { "NOT" };
    let mut sql = QueryBuilder::new(format!(
        "WITH selected AS {not} MATERIALIZED (SELECT id, started_at FROM sagas"
    ));
    selection.push_conditions(&mut sql);
    sql.push("), page AS (SELECT id FROM selected");
    if let Some((at, id)) = after {
        sql.push(format_args!(" WHERE (started_at, id) {comparison} ("));
        sql.push_bind(at).push(", ").push_bind(id).push(")");
    }
    let order = format!(" ORDER BY started_at {order}, id {order}");
    sql.push(&order).push(" LIMIT ").push_bind(limit);
    sql.push(format_args!(
        ") SELECT {VIEW} FROM page JOIN sagas USING (id) {order}"
    ));
    // Planned for its values: a status may match most sagas or none.
    let rows = fetch_unprepared(conn, sql.build()).await?;
    rows.iter().map(view).collect()
}

/// Counts the selected sagas.
///
/// # Errors
/// The database is unavailable.
pub async fn count(conn: &mut PgConnection, selection: &Selection) -> sqlx::Result<i64> {
    let mut sql = QueryBuilder::new("SELECT count(*) FROM sagas");
    selection.push_conditions(&mut sql);
    let rows = fetch_unprepared(conn, sql.build()).await?;
    rows.first().ok_or(sqlx::Error::RowNotFound)?.try_get(0)
}

/// Groups the stuck sagas by step and reason. Returns at most `limit` groups, the largest first.
///
/// # Errors
/// The database is unavailable.
pub async fn stuck_groups(conn: &mut PgConnection, limit: i64) -> sqlx::Result<Vec<StuckGroup>> {
    let sql = format!(
        "SELECT kind, step, direction, stuck_reason, count(*), min(started_at), max(started_at)
           FROM sagas WHERE {LIVE} AND stuck_reason IS NOT NULL
          GROUP BY 1, 2, 3, 4 ORDER BY 5 DESC, 6 LIMIT $1"
    );
    let group = |row: PgRow| {
        Ok(StuckGroup {
            kind: row.try_get("kind")?,
            step: row.try_get("step")?,
            direction: row.try_get("direction")?,
            stuck_reason: row.try_get("stuck_reason")?,
            count: row.try_get("count")?,
            oldest: row.try_get("min")?,
            newest: row.try_get("max")?,
        })
    };
    let groups = sqlx::query(sqlx::AssertSqlSafe(sql)).bind(limit);
    groups.try_map(group).fetch_all(conn).await
}

/// Returns the versions that have live sagas, sorted by kind and version.
///
/// # Errors
/// The database is unavailable.
pub async fn live_versions(conn: &mut PgConnection) -> sqlx::Result<Vec<LiveVersion>> {
    let sql = format!(
        "SELECT kind, definition_version, count(*) AS live, count(stuck_reason) AS stuck, min(started_at)
           FROM sagas WHERE {LIVE} GROUP BY 1, 2 ORDER BY 1, 2"
    );
    let version = |row: PgRow| {
        Ok(LiveVersion {
            kind: row.try_get("kind")?,
            definition_version: row.try_get("definition_version")?,
            live_count: row.try_get("live")?,
            stuck_count: row.try_get("stuck")?,
            oldest: row.try_get("min")?,
        })
    };
    let versions = sqlx::query(sqlx::AssertSqlSafe(sql));
    versions.try_map(version).fetch_all(conn).await
}

/// Reads a saga and locks it, so that it cannot change until the caller's transaction ends.
///
/// # Errors
/// The database is unavailable.
pub async fn lock(conn: &mut PgConnection, saga_id: Uuid) -> sqlx::Result<Option<SagaView>> {
    let sql = format!("SELECT {VIEW} FROM sagas WHERE id = $1 FOR UPDATE");
    let row = sqlx::query(sqlx::AssertSqlSafe(sql)).bind(saga_id);
    row.fetch_optional(conn)
        .await?
        .as_ref()
        .map(view)
        .transpose()
}
