//! Tables `webhook_endpoints` and `webhook_deliveries`.

use std::time::Duration;

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::durable;
use time::OffsetDateTime;
use uuid::Uuid;

/// Rows for one statement, which bounds its time.
const CHUNK: i64 = 5_000;

tercet_model::row! {
    #[derive(Debug)]
    pub(super) struct Delivery {
        pub(super) id: i64,
        pub(super) endpoint: String,
        pub(super) order_id: Uuid,
        pub(super) event_id: Uuid,
        pub(super) event_type: String,
        pub(super) body: String,
        pub(super) attempts: i32,
        pub(super) next_attempt_at: Option<OffsetDateTime>,
        pub(super) error: Option<String>,
    }
}

pub(super) struct Event<'a> {
    pub(super) id: Uuid,
    pub(super) order_id: Uuid,
    pub(super) kind: &'a str,
    pub(super) occurred_at: OffsetDateTime,
    pub(super) body: String,
}

pub(super) async fn register(pool: &PgPool, endpoints: Vec<&str>) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO webhook_endpoints SELECT unnest($1::text[]) ON CONFLICT DO NOTHING",
    );
    durable("webhook.register", insert.bind(endpoints).execute(pool))
        .await
        .map(drop)
}

pub(super) async fn insert(
    conn: &mut PgConnection,
    event: &Event<'_>,
    endpoints: &[&str],
) -> sqlx::Result<()> {
    sqlx::query(
        "INSERT INTO webhook_deliveries (endpoint, order_id, event_id, event_type, body)
         SELECT name, $2, $3, $4, $5 FROM webhook_endpoints WHERE name = ANY ($1) AND since <= $6",
    )
    .bind(endpoints)
    .bind(event.order_id)
    .bind(event.id)
    .bind(event.kind)
    .bind(&event.body)
    .bind(event.occurred_at)
    .execute(conn)
    .await
    .map(drop)
}

/// Leases deliveries that are due, and are the first of their order. If this process dies, another one sends them.
pub(super) async fn lease(
    pool: &PgPool,
    endpoint: &str,
    limit: usize,
    lease: Duration,
) -> sqlx::Result<Vec<Delivery>> {
    let due = sqlx::query_as(
        "UPDATE webhook_deliveries SET attempts = attempts + 1, lease_until = now() + $3
          WHERE id = ANY (ARRAY(
                SELECT id FROM webhook_deliveries it
                 WHERE endpoint = $1 AND next_attempt_at <= now() AND lease_until <= now()
                   AND id = (SELECT min(id) FILTER (WHERE next_attempt_at IS NOT NULL) FROM webhook_deliveries
                              WHERE order_id = it.order_id AND endpoint = it.endpoint)
                 ORDER BY next_attempt_at LIMIT $2 FOR UPDATE SKIP LOCKED))
         RETURNING id, endpoint, order_id, event_id, event_type, body, attempts, next_attempt_at, error",
    )
    .bind(endpoint).bind(i64::try_from(limit).unwrap_or(CHUNK)).bind(lease);
    durable("webhook.lease", due.fetch_all(pool)).await
}

pub(super) async fn delete(pool: &PgPool, id: i64) -> sqlx::Result<()> {
    let delete = sqlx::query("DELETE FROM webhook_deliveries WHERE id = $1");
    durable("webhook.mark", delete.bind(id).execute(pool))
        .await
        .map(drop)
}

/// The order's later deliveries get the same time, so that no lease reads them meanwhile.
pub(super) async fn postpone(
    pool: &PgPool,
    failed: &Delivery,
    error: &str,
    wait: Duration,
    retry_for: Duration,
) -> sqlx::Result<()> {
    let later = sqlx::query(
        "UPDATE webhook_deliveries
            SET next_attempt_at = CASE WHEN id > $1 OR queued_at > now() - $6 THEN now() + $5 END,
                error = CASE WHEN id = $1 THEN $4 ELSE error END,
                lease_until = CASE WHEN id = $1 THEN now() ELSE lease_until END
          WHERE order_id = $2 AND endpoint = $3 AND id >= $1 AND next_attempt_at IS NOT NULL",
    )
    .bind(failed.id)
    .bind(failed.order_id)
    .bind(&failed.endpoint)
    .bind(error)
    .bind(wait)
    .bind(retry_for);
    durable("webhook.postpone", later.execute(pool))
        .await
        .map(drop)
}

pub(super) async fn list_failed(
    pool: &PgPool,
    after: Option<i64>,
    limit: i64,
) -> sqlx::Result<Vec<Delivery>> {
    let page = sqlx::query_as(
        "SELECT id, endpoint, order_id, event_id, event_type, body, attempts, next_attempt_at, error
           FROM webhook_deliveries WHERE error IS NOT NULL AND id > $1 ORDER BY id LIMIT $2");
    page.bind(after.unwrap_or_default())
        .bind(limit)
        .fetch_all(pool)
        .await
}

/// Makes the next chunk after the id `after` due. Returns its size and its last id.
pub(super) async fn resend(
    conn: &mut PgConnection,
    endpoint: &str,
    order_id: Option<Uuid>,
    after: i64,
) -> sqlx::Result<(i64, Option<i64>)> {
    sqlx::query_as(
        "WITH due AS (
             UPDATE webhook_deliveries SET next_attempt_at = now(), queued_at = now(), attempts = 0
              WHERE id = ANY (ARRAY(SELECT id FROM webhook_deliveries
                                     WHERE endpoint = $1 AND ($2::uuid IS NULL OR order_id = $2) AND id > $3
                                       AND (error IS NOT NULL OR next_attempt_at > now()) ORDER BY id LIMIT $4))
             RETURNING id)
         SELECT count(*), max(id) FROM due",
    )
    .bind(endpoint).bind(order_id).bind(after).bind(CHUNK).fetch_one(conn).await
}

/// The age of the endpoint's first delivery in seconds, also if it is given up.
pub(super) async fn oldest_seconds(pool: &PgPool, endpoint: &str) -> sqlx::Result<f64> {
    let age = sqlx::query_scalar(
        "SELECT extract(epoch FROM now() - queued_at)::float8 FROM webhook_deliveries WHERE endpoint = $1
          ORDER BY id LIMIT 1");
    Ok(age
        .bind(endpoint)
        .fetch_optional(pool)
        .await?
        .unwrap_or_default())
}

/// Also those of endpoints that are no longer in the settings.
pub(super) async fn purge(pool: &PgPool, keep: Duration) -> sqlx::Result<()> {
    let delete = "DELETE FROM webhook_deliveries WHERE id = ANY (ARRAY(
        SELECT id FROM webhook_deliveries WHERE queued_at < now() - $1 LIMIT $2))";
    loop {
        let chunk = sqlx::query(delete).bind(keep).bind(CHUNK).execute(pool);
        if durable("webhook.purge", chunk).await?.rows_affected() == 0 {
            return Ok(());
        }
    }
}
