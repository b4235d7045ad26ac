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
    /// Only those that are not finished.
    pub live_only: bool,
    /// Only those in this status.
    pub status: Option<Status>,
    /// Only stuck ones.
    pub stuck_only: bool,
    /// Only those that are stuck for this reason.
    pub stuck_reason: Option<String>,
    /// Only those that wait for this reason.
    pub waiting_reason: Option<String>,
    /// Only those of this definition.
    pub kind: Option<String>,
    /// Only those of this version of their definition.
    pub definition_version: Option<i32>,
    /// Only those about this subject.
    pub subject_id: Option<Uuid>,
    /// Only those at this step.
    pub step: Option<String>,
    /// Only those that go in this direction.
    pub direction: Option<Direction>,
    /// Only those that started at least so long ago.
    pub older_than: Option<Duration>,
    /// Only those that started at most so long ago.
    pub newer_than: Option<Duration>,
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

/// The order of a list, by start time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sort {
    /// Descending.
    NewestFirst,
    /// Ascending.
    OldestFirst,
}

/// The stuck sagas of one kind at one step, for one reason.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StuckGroup {
    /// Their definition's name.
    pub kind: String,
    /// Where they are.
    pub step: String,
    /// `FORWARD` or `BACKWARD`.
    pub direction: String,
    /// Why they are stuck.
    pub stuck_reason: String,
    /// How many.
    pub count: i64,
    /// When the first one started.
    pub oldest: OffsetDateTime,
    /// When the last one started.
    pub newest: OffsetDateTime,
}

/// The live sagas of one version of a definition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LiveVersion {
    /// The definition's name.
    pub kind: String,
    /// Its version.
    pub definition_version: i32,
    /// How many sagas.
    pub live_count: i64,
    /// How many of them are stuck.
    pub stuck_count: i64,
    /// When the first one started.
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

/// At most `limit` sagas. `after` is the start time and id of the previous page's last saga.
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

/// How many sagas are selected.
///
/// # Errors
/// The database is unavailable.
pub async fn count(conn: &mut PgConnection, selection: &Selection) -> sqlx::Result<i64> {
    let mut sql = QueryBuilder::new("SELECT count(*) FROM sagas");
    selection.push_conditions(&mut sql);
    let rows = fetch_unprepared(conn, sql.build()).await?;
    rows.first().ok_or(sqlx::Error::RowNotFound)?.try_get(0)
}

/// The stuck sagas by step and reason, the largest group first, at most `limit` groups.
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

/// The versions that have live sagas, sorted by kind and version.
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

/// A saga, which cannot change until the caller's transaction ends.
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
