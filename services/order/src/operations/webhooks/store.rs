//! Tables `webhook_endpoints` and `webhook_deliveries`.

use std::time::Duration;

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::durable;
use time::OffsetDateTime;
use uuid::Uuid;

use super::failure::{Effect, Failure};

/// Rows for one statement, which bounds its time.
pub(super) const CHUNK: i64 = 5_000;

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

/// The deliveries that an operator sends again.
pub(super) struct Resend {
    pub(super) endpoint: String,
    /// A removed endpoint, whose deliveries move to `endpoint`.
    pub(super) from_endpoint: Option<String>,
    pub(super) order_id: Option<Uuid>,
}

/// Adds the endpoints that are new, and marks all others as removed.
///
/// A new name that comes while another one goes may be a rename. It takes over the start time of the old name, because
/// otherwise neither would get the events that the consumer has not read yet.
pub(super) async fn register(pool: &PgPool, endpoints: Vec<&str>) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "WITH changed AS (
             UPDATE webhook_endpoints SET is_removed = (name <> ALL ($1::text[]))
              WHERE is_removed <> (name <> ALL ($1::text[])) RETURNING since, is_removed)
         INSERT INTO webhook_endpoints (name, since)
         SELECT unnest($1::text[]), coalesce((SELECT min(since) FROM changed WHERE is_removed), now())
             ON CONFLICT DO NOTHING",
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
/// An endpoint that is throttled or disabled has none.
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
                   AND NOT EXISTS (SELECT FROM webhook_endpoints
                                    WHERE name = $1 AND (is_disabled OR throttled_until > now()))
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

/// The order's later deliveries get the same time, so that no lease reads them meanwhile. The failure's effect on the
/// endpoint is saved too.
pub(super) async fn postpone(
    pool: &PgPool,
    failed: &Delivery,
    failure: &Failure,
    wait: Duration,
    retry_for: Duration,
) -> sqlx::Result<()> {
    let throttle = match failure.effect {
        Effect::Throttle(duration) => Some(duration),
        Effect::Continue | Effect::Disable => None,
    };
    let update = "
        WITH stopped AS (
            UPDATE webhook_endpoints
               SET is_disabled = is_disabled OR $7, throttled_until = greatest(throttled_until, now() + $8)
             WHERE name = $3 AND ($7 OR $8 IS NOT NULL))
        UPDATE webhook_deliveries
           SET next_attempt_at = CASE WHEN id > $1 OR queued_at > now() - $6 THEN now() + $5 END,
               error = CASE WHEN id = $1 THEN $4 ELSE error END,
               lease_until = CASE WHEN id = $1 THEN now() ELSE lease_until END
         WHERE order_id = $2 AND endpoint = $3 AND id >= $1 AND next_attempt_at IS NOT NULL";
    let later = sqlx::query(update)
        .bind(failed.id)
        .bind(failed.order_id)
        .bind(&failed.endpoint)
        .bind(&failure.error)
        .bind(wait)
        .bind(retry_for)
        .bind(failure.effect == Effect::Disable)
        .bind(throttle);
    durable("webhook.postpone", later.execute(pool))
        .await
        .map(drop)
}

/// Includes all deliveries of a removed or disabled endpoint. They have no next attempt, and their error says why.
pub(super) async fn list_failed(
    pool: &PgPool,
    after: Option<i64>,
    limit: i64,
) -> sqlx::Result<Vec<Delivery>> {
    let select = "
        SELECT id, endpoint, order_id, event_id, event_type, body, attempts,
               CASE WHEN why IS NULL THEN next_attempt_at END AS next_attempt_at, concat_ws('; ', why, error) AS error
          FROM webhook_deliveries
          LEFT JOIN (SELECT name, CASE WHEN is_removed THEN 'endpoint removed from ORDER_WEBHOOKS'
                                       WHEN is_disabled THEN 'endpoint disabled by a 410' END AS why
                       FROM webhook_endpoints) AS stopped ON name = endpoint
         WHERE (error IS NOT NULL OR why IS NOT NULL) AND id > $1 ORDER BY id LIMIT $2";
    sqlx::query_as(select)
        .bind(after.unwrap_or_default())
        .bind(limit)
        .fetch_all(pool)
        .await
}

/// Makes the next chunk after the id `after` due. Returns its size and its last id.
///
/// A delivery that moves keeps its id, so the undelivered events of one order stay in their order.
pub(super) async fn resend(
    conn: &mut PgConnection,
    which: &Resend,
    after: i64,
) -> sqlx::Result<(i64, Option<i64>)> {
    let update = "
        WITH due AS (
            UPDATE webhook_deliveries SET endpoint = $1, next_attempt_at = now(), queued_at = now(), attempts = 0
             WHERE id = ANY (ARRAY(
                   SELECT id FROM webhook_deliveries
                    WHERE endpoint = $2 AND ($3::uuid IS NULL OR order_id = $3) AND id > $4
                      AND (error IS NOT NULL OR next_attempt_at > now() OR $1 <> $2
                           OR (SELECT is_disabled FROM webhook_endpoints WHERE name = $1))
                    ORDER BY id LIMIT $5))
            RETURNING id)
        SELECT count(*), max(id) FROM due";
    sqlx::query_as(update)
        .bind(&which.endpoint)
        .bind(which.from_endpoint.as_ref().unwrap_or(&which.endpoint))
        .bind(which.order_id)
        .bind(after)
        .bind(CHUNK)
        .fetch_one(conn)
        .await
}

/// Returns whether the endpoint was disabled or throttled.
pub(super) async fn enable(conn: &mut PgConnection, endpoint: &str) -> sqlx::Result<bool> {
    let update = "UPDATE webhook_endpoints SET is_disabled = false, throttled_until = NULL
                   WHERE name = $1 AND (is_disabled OR throttled_until > now())";
    let changed = sqlx::query(update).bind(endpoint).execute(conn).await?;
    Ok(changed.rows_affected() > 0)
}

/// Also those of endpoints that are no longer in the settings.
pub(super) async fn purge(pool: &PgPool, keep: Duration) -> sqlx::Result<()> {
    let delete = "DELETE FROM webhook_deliveries WHERE id = ANY (ARRAY(
        SELECT id FROM webhook_deliveries WHERE queued_at < now() - $1 LIMIT $2))";
    loop {
        let chunk = sqlx::query(delete).bind(keep).bind(CHUNK).execute(pool);
        let count = durable("webhook.purge", chunk).await?.rows_affected();
        if count == 0 {
            return Ok(());
        }
        tracing::warn!(count, "undelivered webhooks deleted after their retention");
    }
}
