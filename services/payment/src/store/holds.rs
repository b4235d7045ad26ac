//! The statements on `payments` that only holds need. Those that search use the index of the open payments.

use sqlx::PgConnection;
use time::OffsetDateTime;

use crate::{
    domain::{CommandRef, PaymentId},
    store::{StoreError, column},
};

/// Stores the commands that capture these locked payments.
pub async fn save_captures(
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
pub async fn make_due(conn: &mut PgConnection, ids: &[PaymentId]) -> Result<bool, StoreError> {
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

/// When the open challenge was last read that is read next. `None` if none is open.
pub async fn challenge_read_at(
    conn: &mut PgConnection,
) -> Result<Option<OffsetDateTime>, StoreError> {
    let next = sqlx::query_scalar(
        "SELECT updated_at FROM payments WHERE next_attempt_at IS NOT NULL AND hold = 'CHALLENGED'
          ORDER BY next_attempt_at LIMIT 1",
    );
    Ok(next.fetch_optional(conn).await?)
}

/// The open holds by their stage, for those in which they wait.
pub async fn count(conn: &mut PgConnection) -> Result<Vec<(String, f64)>, StoreError> {
    let counts = sqlx::query_as(
        "SELECT stage, count(hold)::float8 FROM unnest(ARRAY['CHALLENGED', 'HELD']) AS stage
           LEFT JOIN payments ON hold = stage AND next_attempt_at IS NOT NULL GROUP BY stage",
    );
    Ok(counts.fetch_all(conn).await?)
}
