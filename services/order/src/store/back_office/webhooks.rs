//! Tables `webhook_endpoints` and `webhook_deliveries`. Migration 29 has the `webhook_` functions, and explains the
//! indexes.

pub(crate) mod check;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, time::Duration};

use sqlx::{Executor as _, PgConnection, PgPool, types::Json};
use tercet_crash_point::durable;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::gateway::back_office::webhooks::failure::{Effect, Failure};

/// The consumer's name in the inbox.
pub(crate) const CONSUMER: &str = "webhooks";
/// Shared by the writes that follow the settings, or that the next round repeats.
const CRASH_POINT: &str = "webhook.register";
/// Rows for one statement, which bounds its time.
pub(crate) const CHUNK: i64 = 1_000;
/// Without statistics, PostgreSQL would read and sort the whole backlog for each chunk.
const IN_INDEX_ORDER: &str =
    "SET LOCAL enable_seqscan = off; SET LOCAL enable_sort = off; SET LOCAL jit = off";

tercet_model::row! {
    #[derive(Debug)]
    pub(crate) struct Delivery {
        pub(crate) id: i64,
        pub(crate) endpoint: String,
        pub(crate) order_id: Uuid,
        pub(crate) event_id: Uuid,
        pub(crate) event_type: String,
        pub(crate) body: String,
        pub(crate) attempts: i32,
        pub(crate) next_attempt_at: Option<OffsetDateTime>,
        pub(crate) error: Option<String>,
    }
}

pub(crate) struct Event<'a> {
    pub(crate) id: Uuid,
    pub(crate) order_id: Uuid,
    pub(crate) kind: &'a str,
    pub(crate) occurred_at: OffsetDateTime,
    pub(crate) body: String,
}

/// The deliveries that an operator sends again.
pub(crate) struct Resend {
    pub(crate) endpoint: String,
    /// A removed endpoint, whose deliveries move to `endpoint`.
    pub(crate) from_endpoint: Option<String>,
    pub(crate) order_id: Option<Uuid>,
}

/// Stores the endpoints of an instance that starts, each with the event types that it wants. Returns whether any
/// endpoint gets events, which may be one that this instance lacks.
///
/// A new name that comes while another one goes may be a rename. It takes over the start time of the old name, because
/// otherwise neither would get the events that the consumer has not read yet.
/// The old name still gets them, because it may only be missing by mistake.
pub(crate) async fn register(
    pool: &PgPool,
    endpoints: &BTreeMap<&str, Vec<String>>,
) -> sqlx::Result<bool> {
    let upsert = sqlx::query(
        "WITH named AS (
             SELECT key AS name, ARRAY(SELECT jsonb_array_elements_text(value)) AS event_types FROM jsonb_each($1)),
         renamed AS (
             UPDATE webhook_endpoints SET is_removed = true
              WHERE NOT is_removed AND name NOT IN (SELECT name FROM named)
                AND EXISTS (SELECT name FROM named EXCEPT SELECT name FROM webhook_endpoints) RETURNING since)
         INSERT INTO webhook_endpoints (name, event_types, since)
         SELECT name, event_types, coalesce((SELECT min(since) FROM renamed), now()) FROM named
             ON CONFLICT (name) DO UPDATE SET event_types = excluded.event_types",
    );
    durable(CRASH_POINT, upsert.bind(Json(endpoints)).execute(pool)).await?;
    flag_removed(pool, endpoints.keys().copied().collect()).await?;
    check::follow_endpoints(pool).await
}

/// Flags the endpoints that are not among `named`. They still get their events: during a rollout, an old instance
/// cannot tell a removed endpoint from a new one.
pub(crate) async fn flag_removed(pool: &PgPool, named: Vec<&str>) -> sqlx::Result<()> {
    let flag = sqlx::query(
        "UPDATE webhook_endpoints SET is_removed = NOT is_removed WHERE is_removed <> (name <> ALL ($1::text[]))",
    );
    durable(CRASH_POINT, flag.bind(named).execute(pool))
        .await
        .map(drop)
}

/// Queues the event for the endpoints that want it by their stored types, and for the `own` ones of this instance.
pub(crate) async fn insert(
    conn: &mut PgConnection,
    event: &Event<'_>,
    own: &[&str],
) -> sqlx::Result<()> {
    sqlx::query(
        "INSERT INTO webhook_deliveries (endpoint, order_id, event_id, event_type, body)
         SELECT name, $2, $3, $4, $5 FROM webhook_endpoints
          WHERE (name = ANY ($1) OR $4 = ANY (event_types)) AND since <= $6",
    )
    .bind(own)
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
pub(crate) async fn lease(
    pool: &PgPool,
    endpoint: &str,
    limit: usize,
    lease: Duration,
) -> sqlx::Result<Vec<Delivery>> {
    let due = sqlx::query_as(
        "SELECT id, endpoint, order_id, event_id, event_type, body, attempts, next_attempt_at, error
           FROM webhook_lease($1, $2, $3)",
    )
    .bind(endpoint).bind(i64::try_from(limit).unwrap_or(CHUNK)).bind(lease);
    durable("webhook.lease", due.fetch_all(pool)).await
}

/// With the conditions of `webhook_lease`.
pub(crate) const OLDEST_DUE: &str = "
    SELECT concat(event_id, ' for ', name, ' at attempt ', attempts) FROM webhook_endpoints, LATERAL (
           SELECT * FROM webhook_deliveries
            WHERE endpoint = name AND NOT is_waiting AND next_attempt_at <= now() AND lease_until <= now()
            ORDER BY next_attempt_at, id + 0 LIMIT 1) AS it
     WHERE NOT is_removed AND NOT is_disabled AND throttled_until > now() IS NOT TRUE
       AND NOT EXISTS (SELECT FROM webhook_deliveries
                        WHERE order_id = it.order_id AND endpoint = name AND next_attempt_at IS NOT NULL AND id + 0 < it.id)
     ORDER BY next_attempt_at LIMIT 1";

pub(crate) async fn delete(pool: &PgPool, id: i64) -> sqlx::Result<()> {
    let delete = sqlx::query("SELECT webhook_delete($1)");
    durable("webhook.mark", delete.bind(id).execute(pool))
        .await
        .map(drop)
}

/// The failure's effect on the endpoint is saved too.
pub(crate) async fn postpone(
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
               SET is_disabled = is_disabled OR $6, throttled_until = greatest(throttled_until, now() + $7)
             WHERE name = $2 AND ($6 OR $7 IS NOT NULL))
        SELECT webhook_postpone($1, $2, $3, $4, $5)";
    let later = sqlx::query(update)
        .bind(failed.id)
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
/// The bodies are not read.
pub(crate) async fn list_failed(
    pool: &PgPool,
    after: Option<i64>,
    limit: i64,
) -> sqlx::Result<Vec<Delivery>> {
    let select = "
        SELECT id, endpoint, order_id, event_id, event_type, '' AS body, attempts,
               CASE WHEN why IS NULL THEN next_attempt_at END AS next_attempt_at, concat_ws('; ', why, error) AS error
          FROM webhook_deliveries
          LEFT JOIN (SELECT name, CASE WHEN is_removed THEN 'endpoint removed from ORDER_WEBHOOKS'
                                       WHEN is_disabled THEN 'endpoint disabled by a 410 or tercet detach' END AS why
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
pub(crate) async fn resend(
    conn: &mut PgConnection,
    which: &Resend,
    after: i64,
) -> sqlx::Result<(i64, Option<i64>)> {
    let update = "
        WITH due AS (
            UPDATE webhook_deliveries SET endpoint = $1, next_attempt_at = now(), queued_at = now(), attempts = 0
             WHERE id = ANY (ARRAY(
                   SELECT id FROM webhook_deliveries it
                    WHERE endpoint = $2 AND ($3::uuid IS NULL OR order_id = $3) AND -id < -$4::bigint
                      AND (error IS NOT NULL OR next_attempt_at > now() OR $1 <> $2
                           OR (SELECT is_disabled FROM webhook_endpoints WHERE name = $1)
                           OR (is_waiting AND (SELECT error IS NOT NULL FROM webhook_deliveries
                                                WHERE order_id = it.order_id AND endpoint = it.endpoint
                                                  AND next_attempt_at IS NOT NULL ORDER BY id + 0 LIMIT 1)))
                    ORDER BY -id DESC LIMIT $5))
            RETURNING id)
        SELECT count(*), max(id) FROM due";
    if which.order_id.is_none() {
        conn.execute(IN_INDEX_ORDER).await?;
    }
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
pub(crate) async fn enable(conn: &mut PgConnection, endpoint: &str) -> sqlx::Result<bool> {
    let update = "UPDATE webhook_endpoints SET is_disabled = false, throttled_until = NULL
                   WHERE name = $1 AND (is_disabled OR throttled_until > now())";
    let changed = sqlx::query(update).bind(endpoint).execute(conn).await?;
    Ok(changed.rows_affected() > 0)
}

/// No further event is queued for the endpoint, until an instance starts with it. Returns whether it got any.
pub(crate) async fn unsubscribe(conn: &mut PgConnection, endpoint: &str) -> sqlx::Result<bool> {
    let update =
        "UPDATE webhook_endpoints SET event_types = '{}' WHERE name = $1 AND event_types <> '{}'";
    let changed = sqlx::query(update).bind(endpoint).execute(conn).await?;
    Ok(changed.rows_affected() > 0)
}

/// Deletes the next chunk of the endpoint's deliveries after the id `after`: all if it is removed, otherwise those
/// whose retries have ended. Returns the chunk's size and its last id.
pub(crate) async fn discard(
    conn: &mut PgConnection,
    endpoint: &str,
    is_removed: bool,
    after: i64,
) -> sqlx::Result<(i64, Option<i64>)> {
    let delete = "
        WITH gone AS (
            DELETE FROM webhook_deliveries WHERE id = ANY (ARRAY(
                   SELECT id FROM webhook_deliveries
                    WHERE endpoint = $1 AND -id < -$3::bigint AND ($2 OR next_attempt_at IS NULL) IS TRUE
                    ORDER BY -id DESC LIMIT $4))
               AND ($2 OR next_attempt_at IS NULL) IS TRUE
            RETURNING id)
        SELECT count(*), max(id) FROM gone";
    conn.execute(IN_INDEX_ORDER).await?;
    sqlx::query_as(delete)
        .bind(endpoint)
        .bind(is_removed)
        .bind(after)
        .bind(CHUNK)
        .fetch_one(conn)
        .await
}
