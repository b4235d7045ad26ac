//! Bulk jobs. Actions and states are named as in the API, without their prefixes.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgConnection, PgPool, Row as _, postgres::PgRow};
use tercet_admin::OperatorAction;
use tercet_crash_point::durable;
use tercet_service_kit::page_token::TimePosition;
use time::OffsetDateTime;
use uuid::Uuid;

/// A job expires by its age alone: no write marks it.
const JOB: &str = "
    id, action, selection, item_limit, matched_count, item_count, done_count, actor, reason, items_per_second,
    created_at, started_at, ended_at,
    CASE WHEN state = 'PREPARED' AND created_at < now() - interval '1 hour' THEN 'EXPIRED' ELSE state END AS state";

#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) id: Uuid,
    pub(crate) action: String,
    pub(crate) state: String,
    pub(crate) selection: String,
    pub(crate) item_limit: i32,
    pub(crate) matched_count: i64,
    pub(crate) item_count: i32,
    pub(crate) done_count: i32,
    pub(crate) actor: String,
    pub(crate) reason: String,
    pub(crate) items_per_second: i32,
    pub(crate) created_at: OffsetDateTime,
    pub(crate) started_at: Option<OffsetDateTime>,
    pub(crate) ended_at: Option<OffsetDateTime>,
}

pub(crate) struct NewJob<'a> {
    pub(crate) id: Uuid,
    pub(crate) action: &'a str,
    pub(crate) selection: &'a str,
    pub(crate) item_limit: i32,
    pub(crate) matched_count: i64,
    pub(crate) item_count: i32,
}

/// False if the id is taken.
pub(crate) async fn insert_job(conn: &mut PgConnection, job: &NewJob<'_>) -> sqlx::Result<bool> {
    let inserted = sqlx::query(
        "INSERT INTO bulk_jobs (id, action, selection, item_limit, matched_count, item_count)
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (id) DO NOTHING",
    )
    .bind(job.id)
    .bind(job.action)
    .bind(job.selection)
    .bind(job.item_limit)
    .bind(job.matched_count)
    .bind(job.item_count)
    .execute(conn);
    Ok(inserted.await?.rows_affected() == 1)
}

pub(crate) async fn find_job(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<Option<Job>> {
    let sql = AssertSqlSafe(format!("SELECT {JOB} FROM bulk_jobs WHERE id = $1"));
    sqlx::query(sql)
        .bind(id)
        .try_map(job)
        .fetch_optional(conn)
        .await
}

/// Newest first.
pub(crate) async fn list_jobs(
    conn: &mut PgConnection,
    after: Option<TimePosition>,
    limit: i64,
) -> sqlx::Result<Vec<Job>> {
    sqlx::query(AssertSqlSafe(format!(
        "SELECT {JOB} FROM bulk_jobs WHERE $1::timestamptz IS NULL OR (created_at, id) < ($1, $2::uuid)
          ORDER BY created_at DESC, id DESC LIMIT $3"
    )))
    .bind(after.map(|cursor| cursor.at))
    .bind(after.map(|cursor| cursor.id))
    .bind(limit)
    .try_map(job)
    .fetch_all(conn)
    .await
}

/// Waits for the item that is being processed.
pub(crate) async fn lock_job(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<Option<Job>> {
    let sql = AssertSqlSafe(format!(
        "SELECT {JOB} FROM bulk_jobs WHERE id = $1 FOR UPDATE"
    ));
    sqlx::query(sql)
        .bind(id)
        .try_map(job)
        .fetch_optional(conn)
        .await
}

pub(crate) const OLDEST_DUE: &str = "SELECT concat(id, ' at ', next_item_at) FROM bulk_jobs
    WHERE state = 'RUNNING' AND next_item_at <= now() ORDER BY next_item_at LIMIT 1";

/// Locks the running job whose next item is due longest, unless another instance has it.
pub(crate) async fn lock_due_job(conn: &mut PgConnection) -> sqlx::Result<Option<Job>> {
    let sql = AssertSqlSafe(format!(
        "SELECT {JOB} FROM bulk_jobs WHERE state = 'RUNNING' AND next_item_at <= now()
          ORDER BY next_item_at LIMIT 1 FOR UPDATE SKIP LOCKED"
    ));
    sqlx::query(sql).try_map(job).fetch_optional(conn).await
}

/// A job without items finishes immediately.
pub(crate) async fn start_job(
    conn: &mut PgConnection,
    id: Uuid,
    by: &OperatorAction,
    items_per_second: i32,
) -> sqlx::Result<()> {
    let started = sqlx::query(
        "UPDATE bulk_jobs
            SET state = CASE item_count WHEN 0 THEN 'FINISHED' ELSE 'RUNNING' END,
                ended_at = CASE item_count WHEN 0 THEN now() END,
                actor = $2, reason = $3, items_per_second = $4, started_at = now(), next_item_at = now()
          WHERE id = $1",
    )
    .bind(id)
    .bind(&by.actor)
    .bind(&by.reason)
    .bind(items_per_second);
    started.execute(conn).await.map(drop)
}

pub(crate) async fn cancel_job(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<()> {
    let cancelled = "UPDATE bulk_jobs SET state = 'CANCELLED', ended_at = now() WHERE id = $1";
    sqlx::query(cancelled)
        .bind(id)
        .execute(conn)
        .await
        .map(drop)
}

/// Saves the result of the job's next item, and sets the time of the one after it.
pub(crate) async fn save_result(
    conn: &mut PgConnection,
    id: Uuid,
    result: &str,
    detail: &str,
) -> sqlx::Result<()> {
    let saved = sqlx::query(
        "WITH job AS (
             UPDATE bulk_jobs
                SET done_count = done_count + 1, next_item_at = now() + interval '1 second' / items_per_second,
                    state = CASE done_count + 1 WHEN item_count THEN 'FINISHED' ELSE state END,
                    ended_at = CASE done_count + 1 WHEN item_count THEN now() END
              WHERE id = $1 RETURNING done_count
         )
         UPDATE bulk_job_items SET result = $2, detail = left($3, 500)
           FROM job WHERE job_id = $1 AND position = job.done_count",
    )
    .bind(id)
    .bind(result)
    .bind(detail.replace('\0', "\u{fffd}"));
    saved.execute(conn).await.map(drop)
}

/// The time until the next item of any job is due. `None` if no job is running.
pub(crate) async fn next_due(pool: &PgPool) -> sqlx::Result<Option<Duration>> {
    let seconds: Option<f64> = sqlx::query_scalar(
        "SELECT extract(epoch FROM min(next_item_at) - now())::float8 FROM bulk_jobs WHERE state = 'RUNNING'",
    )
    .fetch_one(pool)
    .await?;
    Ok(seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default()))
}

/// Deletes the jobs that ended, or were prepared and not started, longer than `keep` ago. One job at a time,
/// because each has up to 20,000 items.
pub(crate) async fn purge_jobs(pool: &PgPool, keep: Duration) -> sqlx::Result<()> {
    loop {
        let purge = sqlx::query(
            "DELETE FROM bulk_jobs WHERE id = (
                 SELECT id FROM bulk_jobs
                  WHERE state <> 'RUNNING' AND coalesce(ended_at, created_at) < now() - make_interval(secs => $1)
                  LIMIT 1 FOR UPDATE SKIP LOCKED)",
        )
        .bind(keep.as_secs_f64())
        .execute(pool);
        if durable("bulk.purge", purge).await?.rows_affected() == 0 {
            return Ok(());
        }
        tercet_service_kit::work::progressed();
    }
}

#[expect(clippy::needless_pass_by_value, reason = "for `try_map`")]
fn job(row: PgRow) -> sqlx::Result<Job> {
    Ok(Job {
        id: row.try_get("id")?,
        action: row.try_get("action")?,
        state: row.try_get("state")?,
        selection: row.try_get("selection")?,
        item_limit: row.try_get("item_limit")?,
        matched_count: row.try_get("matched_count")?,
        item_count: row.try_get("item_count")?,
        done_count: row.try_get("done_count")?,
        actor: row.try_get("actor")?,
        reason: row.try_get("reason")?,
        items_per_second: row.try_get("items_per_second")?,
        created_at: row.try_get("created_at")?,
        started_at: row.try_get("started_at")?,
        ended_at: row.try_get("ended_at")?,
    })
}
