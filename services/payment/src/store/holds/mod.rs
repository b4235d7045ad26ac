//! The statements on `payments` that only holds need. Those that search use the index of the open payments.

use sqlx::PgConnection;
use time::OffsetDateTime;

use crate::{
    domain::{CommandRef, PaymentId},
    store::{StoreError, column},
};

/// Stores the commands that capture these locked payments.
pub(crate) async fn save_captures(
    conn: &mut PgConnection,
    captures: &[(PaymentId, CommandRef)],
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE payments SET hold = 'CAPTURING', capture_step = step, capture_command_id = command_id
           FROM unnest($1::uuid[], $2::text[], $3::text[]) AS capture (id, step, command_id)
          WHERE payment_id = id",
    )
    .bind(column(captures, |(id, _)| id.uuid()))
    .bind(column(captures, |(_, command)| command.step.as_str()))
    .bind(column(captures, |(_, command)| command.command_id.as_str()))
    .execute(conn)
    .await?;
    Ok(())
}

/// Makes those of these payments due that wait for a challenge. Returns whether there was one.
pub(crate) async fn make_due(
    conn: &mut PgConnection,
    ids: &[PaymentId],
) -> Result<bool, StoreError> {
    let due = sqlx::query(
        "UPDATE payments SET next_attempt_at = least(next_attempt_at, now())
          WHERE payment_id = ANY (ARRAY(
                SELECT payment_id FROM payments
                 WHERE payment_id = ANY ($1) AND hold = 'CHALLENGED' AND status = 'CHARGING'
                   FOR UPDATE SKIP LOCKED))",
    );
    let due = due.bind(column(ids, |id| id.uuid())).execute(conn).await?;
    Ok(due.rows_affected() > 0)
}

tercet_model::row! {
    /// The open challenges, and their last poll by any instance.
    #[derive(Debug, Clone, Copy)]
    pub(crate) struct OpenChallenges {
        /// Of the one that was not read for longest.
        pub read_at: OffsetDateTime,
        /// Of the newest.
        pub created_at: OffsetDateTime,
        pub polled_at: OffsetDateTime,
        pub now: OffsetDateTime,
    }
}

/// `None` if no challenge is open.
pub(crate) async fn open_challenges(
    conn: &mut PgConnection,
) -> Result<Option<OpenChallenges>, StoreError> {
    let open = sqlx::query_as(
        "SELECT min(updated_at) AS read_at, max(created_at) AS created_at, now() AS now,
                (SELECT challenges_polled_at FROM processor_event_cursor) AS polled_at
           FROM payments WHERE next_attempt_at IS NOT NULL AND hold = 'CHALLENGED' HAVING count(*) > 0",
    );
    Ok(open.fetch_optional(conn).await?)
}

/// `false`: another instance has begun a poll since `polled_at`. After a crash behind this, the next poll catches up.
pub(crate) async fn begin_poll(
    conn: &mut PgConnection,
    polled_at: OffsetDateTime,
) -> Result<bool, StoreError> {
    let update = "UPDATE processor_event_cursor SET challenges_polled_at = now() WHERE challenges_polled_at = $1";
    let updated = sqlx::query(update).bind(polled_at).execute(conn).await?;
    Ok(updated.rows_affected() > 0)
}

/// The open holds by their stage, for those in which they wait.
pub(crate) async fn count(conn: &mut PgConnection) -> Result<Vec<(String, f64)>, StoreError> {
    let counts = sqlx::query_as(
        "SELECT stage, count(hold)::float8 FROM unnest(ARRAY['CHALLENGED', 'HELD']) AS stage
           LEFT JOIN payments ON hold = stage AND next_attempt_at IS NOT NULL GROUP BY stage",
    );
    Ok(counts.fetch_all(conn).await?)
}
