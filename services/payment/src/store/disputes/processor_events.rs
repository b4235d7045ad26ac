//! The processor's events, as a queue of checks, and the position of the polling.

use std::time::Duration;

use sqlx::PgConnection;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    domain::{PaymentId, ProcessorEvent},
    store::{StoreError, column},
};

/// Rows per statement, which bounds its time.
const BATCH: u16 = 5_000;

/// An event whose check is due.
#[derive(Debug, Clone)]
pub(crate) struct Claimed {
    pub id: String,
    pub intent_id: String,
    pub payment_id: Option<PaymentId>,
}

/// Returns the number of those that are new.
pub(crate) async fn insert_all(
    conn: &mut PgConnection,
    events: &[ProcessorEvent],
) -> Result<u64, StoreError> {
    let inserted = sqlx::query(
        "INSERT INTO processor_events (id, event_type, intent_id, payment_id)
         SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::uuid[])
             ON CONFLICT DO NOTHING",
    )
    .bind(column(events, |event| event.id.as_str()))
    .bind(column(events, |event| event.kind.as_str()))
    .bind(column(events, |event| event.intent_id.as_str()))
    .bind(column(events, |event| {
        event.payment_id.map(PaymentId::uuid)
    }))
    .execute(conn)
    .await?;
    Ok(inserted.rows_affected())
}

/// The time of the newest event that polling has found.
pub(crate) async fn cursor(conn: &mut PgConnection) -> Result<OffsetDateTime, StoreError> {
    let cursor = sqlx::query_scalar("SELECT created_at FROM processor_event_cursor");
    Ok(cursor.fetch_one(conn).await?)
}

/// Inserts a complete list of events, and moves the cursor to its newest. Writes nothing if nothing is new.
pub(crate) async fn insert_polled(
    conn: &mut PgConnection,
    events: &[ProcessorEvent],
) -> Result<(), StoreError> {
    for batch in events.chunks(BATCH.into()) {
        insert_all(conn, batch).await?;
    }
    sqlx::query("UPDATE processor_event_cursor SET created_at = $1 WHERE created_at < $1")
        .bind(events.iter().map(|event| event.created_at).max())
        .execute(conn)
        .await?;
    Ok(())
}

pub(crate) const OLDEST_DUE: &str =
    "SELECT concat(id, ' at attempt ', attempts) FROM processor_events
    WHERE next_attempt_at <= now() ORDER BY next_attempt_at LIMIT 1";

/// Claims events by postponing them: two seconds at first, five minutes at most. So a check that fails or is
/// interrupted is repeated. Two checks of one event do no harm.
pub(crate) async fn claim_due(
    conn: &mut PgConnection,
    limit: i64,
) -> Result<Vec<Claimed>, StoreError> {
    let rows: Vec<(String, String, Option<Uuid>)> = sqlx::query_as(
        "WITH due AS MATERIALIZED (
             SELECT id AS due FROM processor_events WHERE next_attempt_at <= now()
              ORDER BY next_attempt_at LIMIT $1 FOR UPDATE SKIP LOCKED
         )
         UPDATE processor_events
            SET attempts = attempts + 1,
                next_attempt_at = now() + make_interval(secs => least(2 << least(attempts, 8), 300))
           FROM due WHERE id = due.due
         RETURNING id, intent_id, payment_id",
    )
    .bind(limit)
    .fetch_all(conn)
    .await?;
    let claimed = rows.into_iter().map(|(id, intent_id, payment_id)| Claimed {
        id,
        intent_id,
        payment_id: payment_id.map(PaymentId::from),
    });
    Ok(claimed.collect())
}

/// Saves that the event's payment was checked. Unless it `is_done`, it is claimed again.
pub(crate) async fn finish(
    conn: &mut PgConnection,
    id: &str,
    is_done: bool,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE processor_events
            SET checked_at = now(), next_attempt_at = CASE WHEN NOT $2 THEN next_attempt_at END
          WHERE id = $1",
    )
    .bind(id)
    .bind(is_done)
    .execute(conn)
    .await?;
    Ok(())
}

/// Deletes a batch of events that are done and older than `keep`. `true`: there may be more.
pub(crate) async fn purge(conn: &mut PgConnection, keep: Duration) -> Result<bool, StoreError> {
    let deleted = sqlx::query(
        "DELETE FROM processor_events WHERE ctid = ANY (ARRAY(
             SELECT ctid FROM processor_events
              WHERE received_at < now() - make_interval(secs => $1) AND next_attempt_at IS NULL
              LIMIT $2))",
    )
    .bind(keep.as_secs_f64())
    .bind(i64::from(BATCH))
    .execute(conn)
    .await?;
    Ok(deleted.rows_affected() == u64::from(BATCH))
}

/// For how long the oldest open event has had no check that succeeded; zero if there is none.
pub(crate) async fn oldest_unchecked_seconds(conn: &mut PgConnection) -> Result<f64, StoreError> {
    Ok(sqlx::query_scalar(
        "SELECT coalesce(extract(epoch FROM now() - min(coalesce(checked_at, received_at))), 0)::float8
           FROM processor_events WHERE next_attempt_at IS NOT NULL",
    )
    .fetch_one(conn)
    .await?)
}

/// Whether an event of this type waits for its first check of the payment.
pub(crate) async fn is_unchecked(
    conn: &mut PgConnection,
    payment_id: PaymentId,
    event_type: &str,
) -> Result<bool, StoreError> {
    let exists = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM processor_events WHERE next_attempt_at IS NOT NULL
                           AND checked_at IS NULL AND payment_id = $1 AND event_type = $2)",
    );
    let exists = exists.bind(payment_id.uuid()).bind(event_type);
    Ok(exists.fetch_one(conn).await?)
}
