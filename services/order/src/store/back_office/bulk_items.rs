//! The items of bulk jobs, each with the current state of its saga or dead letter.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgConnection, Row as _, postgres::PgRow};
use uuid::Uuid;

use super::bulk_jobs::Job;

/// `$1` is the job. `$2` is the result of its unprocessed items, which is not stored for each.
const ITEMS: &str = "
    SELECT position, saga_id, order_id, dead_letter_id, summary, detail,
           CASE result WHEN 'PENDING' THEN $2 ELSE result END AS result,
           coalesce((SELECT CASE WHEN stuck_reason IS NULL THEN status ELSE 'STUCK' END
                       FROM sagas WHERE id = saga_id),
                    (SELECT CASE WHEN redriven_at IS NULL THEN 'WAITING' ELSE 'REDRIVEN' END
                       FROM dead_letters WHERE id = dead_letter_id),
                    'ARCHIVED') AS outcome
      FROM bulk_job_items WHERE job_id = $1";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    Saga { id: Uuid, order_id: Uuid },
    DeadLetter(i64),
}

#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) position: i32,
    pub(crate) target: Target,
    pub(crate) summary: String,
    pub(crate) result: String,
    pub(crate) detail: String,
    pub(crate) outcome: String,
}

/// Selects the dead letters that were not redriven and match every field that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DeadLetterFilter {
    pub(crate) message_type: Option<String>,
    pub(crate) error_contains: Option<String>,
    pub(crate) older_than: Option<Duration>,
}

/// The oldest `limit` with their summaries, and how many there are.
pub(crate) async fn select_dead_letters(
    conn: &mut PgConnection,
    filter: &DeadLetterFilter,
    limit: i64,
) -> sqlx::Result<(Vec<(Target, String)>, i64)> {
    let rows: Vec<(i64, String, i64)> = sqlx::query_as(
        "SELECT id, left(concat_ws(': ', short_type, error), 300), count(*) OVER ()
           FROM dead_letters, substring(headers ->> 'ce_type' FROM '[^.]*$') AS short_type
          WHERE redriven_at IS NULL
            AND ($1::text IS NULL OR $1 IN (headers ->> 'ce_type', short_type))
            AND ($2::text IS NULL OR strpos(error, $2) > 0)
            AND parked_at <= now() - make_interval(secs => $3)
          ORDER BY id LIMIT $4",
    )
    .bind(&filter.message_type)
    .bind(&filter.error_contains)
    .bind(filter.older_than.unwrap_or_default().as_secs_f64())
    .bind(limit)
    .fetch_all(conn)
    .await?;
    let matched = rows.first().map_or(0, |(.., matched)| *matched);
    let items = rows
        .into_iter()
        .map(|(id, summary, _)| (Target::DeadLetter(id), summary));
    Ok((items.collect(), matched))
}

pub(crate) async fn insert_items(
    conn: &mut PgConnection,
    job_id: Uuid,
    items: Vec<(Target, String)>,
) -> sqlx::Result<()> {
    let row = |(target, summary)| match target {
        Target::Saga { id, order_id } => (Some(id), Some(order_id), None, summary),
        Target::DeadLetter(id) => (None, None, Some(id), summary),
    };
    let (sagas, orders, letters, summaries): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) =
        items.into_iter().map(row).collect();
    let inserted = sqlx::query(
        "INSERT INTO bulk_job_items (job_id, saga_id, order_id, dead_letter_id, summary, position)
         SELECT $1, * FROM unnest($2::uuid[], $3::uuid[], $4::bigint[], $5::text[]) WITH ORDINALITY",
    )
    .bind(job_id)
    .bind(sagas)
    .bind(orders)
    .bind(letters)
    .bind(summaries);
    inserted.execute(conn).await.map(drop)
}

/// At most `limit` items after the position `after`.
pub(crate) async fn list_items(
    conn: &mut PgConnection,
    job: &Job,
    result: Option<&str>,
    after: i32,
    limit: i64,
) -> sqlx::Result<Vec<Item>> {
    sqlx::query(AssertSqlSafe(format!(
        "SELECT * FROM ({ITEMS}) AS items WHERE position > $4 AND ($3::text IS NULL OR result = $3)
          ORDER BY position LIMIT $5"
    )))
    .bind(job.id)
    .bind(unprocessed(job))
    .bind(result)
    .bind(after)
    .bind(limit)
    .try_map(|row| item(&row))
    .fetch_all(conn)
    .await
}

/// The number of items by result and outcome, the largest first.
pub(crate) async fn totals(
    conn: &mut PgConnection,
    job: &Job,
) -> sqlx::Result<Vec<(String, String, i64)>> {
    let sql = format!(
        "SELECT result, outcome, count(*) FROM ({ITEMS}) AS items GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2"
    );
    let totals = sqlx::query_as(AssertSqlSafe(sql)).bind(job.id);
    totals.bind(unprocessed(job)).fetch_all(conn).await
}

fn unprocessed(job: &Job) -> &'static str {
    match job.state.as_str() {
        "CANCELLED" | "EXPIRED" => "SKIPPED",
        _ => "PENDING",
    }
}

fn item(row: &PgRow) -> sqlx::Result<Item> {
    let target = match row.try_get("saga_id")? {
        Some(id) => Target::Saga {
            id,
            order_id: row.try_get("order_id")?,
        },
        None => Target::DeadLetter(row.try_get("dead_letter_id")?),
    };
    Ok(Item {
        position: row.try_get("position")?,
        target,
        summary: row.try_get("summary")?,
        result: row.try_get("result")?,
        detail: row.try_get("detail")?,
        outcome: row.try_get("outcome")?,
    })
}

pub(crate) async fn has_paused_order(conn: &mut PgConnection, job_id: Uuid) -> sqlx::Result<bool> {
    let exists = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM bulk_job_items JOIN paused_orders USING (order_id) WHERE job_id = $1)",
    );
    exists.bind(job_id).fetch_one(conn).await
}

pub(crate) async fn was_paused_after_start(
    conn: &mut PgConnection,
    job_id: Uuid,
    order_id: Uuid,
) -> sqlx::Result<bool> {
    let exists = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM bulk_jobs, paused_orders WHERE id = $1 AND order_id = $2 AND since > started_at)",
    );
    exists.bind(job_id).bind(order_id).fetch_one(conn).await
}
