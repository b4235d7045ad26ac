//! The last hour, from the sagas that place orders, and the sales of the last day.

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use time::OffsetDateTime;

use crate::store::back_office::admin::was_challenged;

/// Bounds the time of the query.
pub(crate) const ORDERS_MAX: i32 = 100_000;

/// The fields are those of `tercet.order.v1.Minute`.
#[derive(Debug, Clone)]
pub(crate) struct Minute {
    pub(crate) start: OffsetDateTime,
    pub(crate) placed: i32,
    pub(crate) confirmed: i32,
    pub(crate) unfinished: i32,
    pub(crate) latency_p50: f64,
    pub(crate) latency_p99: f64,
    pub(crate) backlog: i32,
}

/// The fields are those of `tercet.order.v1.Sales`.
#[derive(Debug, Clone)]
pub(crate) struct Sales {
    pub(crate) currency: String,
    pub(crate) orders: i32,
    pub(crate) total_minor: i64,
    pub(crate) is_cut: bool,
}

const LAST_DAY: &str = "
    WITH latest AS MATERIALIZED (
        SELECT state, currency, total_minor FROM orders WHERE created_at > now() - interval '24 hours'
         ORDER BY created_at DESC LIMIT $1)
    SELECT currency::text, count(*)::int, least(sum(total_minor), 9e18)::bigint, (SELECT count(*) FROM latest) = $1
      FROM latest WHERE state = 'CONFIRMED' GROUP BY 1 ORDER BY 2 DESC, 1";

const LAST_HOUR: &str = concat!("
    WITH latest AS MATERIALIZED (
        SELECT status, started_at, CASE WHEN status NOT IN ('RUNNING', 'COMPENSATING') THEN updated_at END AS ended_at,
               ", was_challenged!(), " AS was_challenged
          FROM sagas WHERE kind LIKE 'place-%' AND started_at >= date_trunc('minute', now()) - interval '59 minutes'
         ORDER BY started_at DESC LIMIT $1
    ), placed AS (
        SELECT date_trunc('minute', started_at) AS start, count(*) AS placed, count(*) - count(ended_at) AS unfinished,
               count(*) FILTER (WHERE status = 'COMPLETED') AS confirmed,
               percentile_disc(ARRAY[0.5, 0.99]) WITHIN GROUP (ORDER BY date_part('epoch', ended_at - started_at))
                   FILTER (WHERE NOT was_challenged) AS latency
          FROM latest GROUP BY 1
    ), ended AS (
        SELECT date_trunc('minute', ended_at) AS start, count(*) AS ended FROM latest GROUP BY 1
    ), earlier AS (
        SELECT count(*) AS earlier FROM sagas
         WHERE status IN ('RUNNING', 'COMPENSATING') AND kind LIKE 'place-%'
           AND started_at < coalesce((SELECT min(started_at) FROM latest), 'infinity')
    )
    SELECT start, coalesce(placed, 0)::int AS placed, coalesce(confirmed, 0)::int AS confirmed,
           coalesce(unfinished, 0)::int AS unfinished, coalesce(latency[1], 0) AS p50, coalesce(latency[2], 0) AS p99,
           (earlier + sum(coalesce(placed, 0) - coalesce(ended, 0)) OVER (ORDER BY start))::int AS backlog
      FROM generate_series(date_trunc('minute', now()) - interval '59 minutes', now(), interval '1 minute') AS start
      LEFT JOIN placed USING (start) LEFT JOIN ended USING (start) CROSS JOIN earlier
     ORDER BY start");

pub(crate) async fn last_day(conn: &mut PgConnection) -> sqlx::Result<Vec<Sales>> {
    let rows = sqlx::query_as(LAST_DAY).bind(ORDERS_MAX).fetch_all(conn);
    let sales = |(currency, orders, total_minor, is_cut)| Sales {
        currency,
        orders,
        total_minor,
        is_cut,
    };
    Ok(rows.await?.into_iter().map(sales).collect())
}

pub(crate) async fn last_hour(conn: &mut PgConnection) -> sqlx::Result<Vec<Minute>> {
    let minute = |row: &PgRow| {
        Ok(Minute {
            start: row.try_get("start")?,
            placed: row.try_get("placed")?,
            confirmed: row.try_get("confirmed")?,
            unfinished: row.try_get("unfinished")?,
            latency_p50: row.try_get("p50")?,
            latency_p99: row.try_get("p99")?,
            backlog: row.try_get("backlog")?,
        })
    };
    let rows = sqlx::query(LAST_HOUR)
        .bind(ORDERS_MAX)
        .fetch_all(conn)
        .await?;
    rows.iter().map(minute).collect()
}
