//! The order history and the sagas' log as one feed.

use sqlx::{PgPool, Row as _, postgres::PgRow};
use time::OffsetDateTime;
use uuid::Uuid;

pub(crate) const PAGE_SIZE: u16 = 500;

pub(crate) struct Activity {
    pub(crate) stored_at: OffsetDateTime,
    pub(crate) occurred_at: OffsetDateTime,
    pub(crate) order_id: Option<Uuid>,
    pub(crate) source: String,
    pub(crate) name: String,
    pub(crate) detail: String,
}

/// A time up to which the feed is complete: rows of open transactions are younger.
pub(crate) async fn horizon(pool: &PgPool) -> sqlx::Result<OffsetDateTime> {
    sqlx::query_scalar(
        "SELECT least(now(), min(xact_start)) FROM pg_stat_activity
          WHERE datname = current_database() AND usename = session_user AND backend_xid IS NOT NULL",
    )
    .fetch_one(pool)
    .await
}

/// One page of what was stored after `from`, up to `to`.
pub(crate) async fn between(
    pool: &PgPool,
    from: OffsetDateTime,
    to: OffsetDateTime,
    order_id: Option<Uuid>,
) -> sqlx::Result<Vec<Activity>> {
    sqlx::query(
        "SELECT * FROM (
             SELECT received_at AS stored_at, occurred_at, order_id, service AS source, event_type AS name,
                    'version ' || version AS detail
               FROM order_history
              UNION ALL
             SELECT at, at, subject_id, 'saga', entry,
                    left(concat_ws(' ', l.step, lower(l.direction), nullif(detail, '')), 300)
               FROM saga_log l JOIN sagas ON sagas.id = saga_id) feed
          WHERE stored_at > $1 AND stored_at <= $2 AND ($3::uuid IS NULL OR order_id = $3)
          ORDER BY stored_at FETCH FIRST $4 ROWS WITH TIES",
    )
    .bind(from)
    .bind(to)
    .bind(order_id)
    .bind(i64::from(PAGE_SIZE))
    .try_map(|row: PgRow| {
        Ok(Activity {
            stored_at: row.try_get("stored_at")?,
            occurred_at: row.try_get("occurred_at")?,
            order_id: row.try_get("order_id")?,
            source: row.try_get("source")?,
            name: row.try_get("name")?,
            detail: row.try_get("detail")?,
        })
    })
    .fetch_all(pool)
    .await
}
