//! The tables of the order history.

use std::time::Duration;

use sqlx::{PgConnection, PgPool, Row as _, postgres::PgRow, types::Json};
use tercet_crash_point::durable;
use tercet_order_model::HISTORY_EVENTS_MAX;
use uuid::Uuid;

use crate::{
    domain::back_office::history::{Arrival, Entry, Event, GAP_WAIT, Position},
    gateway::back_office::history::Offsets,
};

/// Rows per statement of [`purge`].
pub(crate) const PURGE_BATCH: u32 = 5000;

/// Takes or renews the reader's lease, locks its row and returns the offsets. `None`: another instance reads.
///
/// It also sets up the rest of its transaction, which saves a statement for each setting. The commit does not wait for
/// the disk, because a lost one loses its offsets, too. A plan from when the table was small still uses the indexes.
pub(crate) async fn lease(conn: &mut PgConnection, owner: &str) -> sqlx::Result<Option<Offsets>> {
    let offsets = sqlx::query_scalar(
        "UPDATE order_history_reader SET owner = $1, lease_until = now() + interval '10 s'
          WHERE owner = $1 OR lease_until < now()
         RETURNING offsets, set_config('synchronous_commit', 'off', true),
                   set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)",
    );
    // Not `fetch_optional`: outside a transaction, a failed commit is reported after the row.
    let mut offsets = offsets.bind(owner).fetch_all(conn).await?;
    Ok(offsets.pop().map(|Json(offsets)| offsets))
}

/// Ends the lease of `owner`, if it has one.
pub(crate) async fn release(pool: &PgPool, owner: &str) -> sqlx::Result<()> {
    let release =
        sqlx::query("UPDATE order_history_reader SET lease_until = '-infinity' WHERE owner = $1");
    durable("history.give_back", release.bind(owner).execute(pool)).await?;
    Ok(())
}

/// The stored IDs and positions of the orders and aggregates of these events.
pub(crate) async fn positions(
    conn: &mut PgConnection,
    events: &[Event],
) -> sqlx::Result<Vec<(Uuid, Position)>> {
    sqlx::query(
        "SELECT aggregate_id, service, version, order_id, occurred_at, event_id FROM order_history
          WHERE aggregate_id = ANY($1) OR order_id = ANY($2)",
    )
    .bind(column(events, |event| event.position.aggregate_id))
    .bind(column(events, |event| event.position.order_id))
    .try_map(|row: PgRow| Ok((row.try_get("event_id")?, position(&row)?)))
    .fetch_all(conn)
    .await
}

/// The caller has the [`lease`].
pub(crate) async fn save(
    conn: &mut PgConnection,
    new: &[(&Event, Arrival)],
    offsets: &Offsets,
) -> sqlx::Result<()> {
    sqlx::query(
        "WITH reader AS (UPDATE order_history_reader SET offsets = $11)
         INSERT INTO order_history (aggregate_id, service, version, order_id, occurred_at,
                                    event_id, event_type, payload, is_late, follows_gap)
         SELECT * FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ORDER BY 5",
    )
    .bind(column(new, |(event, _)| event.position.aggregate_id))
    .bind(column(new, |(event, _)| event.position.service.as_str()))
    .bind(column(new, |(event, _)| event.position.version))
    .bind(column(new, |(event, _)| event.position.order_id))
    .bind(column(new, |(event, _)| event.position.occurred_at))
    .bind(column(new, |(event, _)| event.id))
    .bind(column(new, |(event, _)| event.name.as_str()))
    .bind(column(new, |(event, _)| event.payload.as_str()))
    .bind(column(new, |(_, arrival)| arrival.is_late))
    .bind(column(new, |(_, arrival)| arrival.follows_gap))
    .bind(Json(offsets))
    .execute(conn)
    .await?;
    Ok(())
}

/// The events of the aggregates that name this order.
pub(crate) async fn load(pool: &PgPool, order_id: Uuid) -> sqlx::Result<Vec<Entry>> {
    sqlx::query(
        "SELECT aggregate_id, service, version, order_id, occurred_at, event_id, event_type, payload, is_late,
                extract(epoch FROM now() - received_at)::bigint AS age
           FROM order_history
          WHERE (aggregate_id, service) IN (SELECT aggregate_id, service FROM order_history WHERE order_id = $1)
          ORDER BY version LIMIT $2",
    )
    .bind(order_id)
    .bind(i64::from(HISTORY_EVENTS_MAX))
    .try_map(|row| {
        let event = Event {
            position: position(&row)?,
            id: row.try_get("event_id")?,
            name: row.try_get("event_type")?,
            payload: row.try_get("payload")?,
        };
        Ok(Entry { event, is_late: row.try_get("is_late")?, age: time::Duration::seconds(row.try_get("age")?) })
    })
    .fetch_all(pool)
    .await
}

/// The gaps of the last day that are no longer waited for.
pub(crate) async fn count_gaps(pool: &PgPool) -> sqlx::Result<i32> {
    sqlx::query_scalar(
        "SELECT count(*)::integer FROM order_history e
          WHERE follows_gap AND received_at BETWEEN now() - interval '1 day' AND now() - $1
            AND NOT EXISTS (SELECT FROM order_history
                             WHERE (aggregate_id, service, version) = (e.aggregate_id, e.service, e.version - 1))",
    )
    .bind(GAP_WAIT)
    .fetch_one(pool)
    .await
}

/// Deletes one batch of old events, and returns their number.
pub(crate) async fn purge(pool: &PgPool, keep: Duration) -> sqlx::Result<u64> {
    let purge = sqlx::query(
        "DELETE FROM order_history WHERE ctid = ANY (ARRAY(
             SELECT ctid FROM order_history WHERE received_at < now() - $1 ORDER BY received_at LIMIT $2))",
    );
    let purge = purge.bind(keep).bind(i64::from(PURGE_BATCH)).execute(pool);
    Ok(durable("history.purge", purge).await?.rows_affected())
}

/// Deletes all events and offsets. Like the reader, it locks the reader's row first.
pub(crate) async fn reset(conn: &mut PgConnection, actor: &str, reason: &str) -> sqlx::Result<()> {
    let reset = sqlx::query(
        "WITH reader AS (UPDATE order_history_reader SET offsets = '{}')
         INSERT INTO order_history_rebuilds (actor, reason) VALUES ($1, $2)",
    );
    reset.bind(actor).bind(reason).execute(&mut *conn).await?;
    sqlx::query("TRUNCATE order_history").execute(conn).await?;
    Ok(())
}

fn column<'a, R, T>(rows: &'a [R], value: impl Fn(&'a R) -> T) -> Vec<T> {
    rows.iter().map(value).collect()
}

fn position(row: &PgRow) -> sqlx::Result<Position> {
    Ok(Position {
        aggregate_id: row.try_get("aggregate_id")?,
        service: row.try_get("service")?,
        version: row.try_get("version")?,
        order_id: row.try_get("order_id")?,
        occurred_at: row.try_get("occurred_at")?,
    })
}
