//! Table `shipping`: where the warehouse's list begins.

use sqlx::PgPool;
use tercet_crash_point::durable;

/// Moves the beginning to the oldest order that waits, or may wait once its saga has ended. The last hour stays, for
/// orders that are not committed yet. `false`: shipping is not in use.
pub(crate) async fn move_beginning(pool: &PgPool) -> sqlx::Result<bool> {
    let moved = sqlx::query(
        "UPDATE shipping SET open_from = least(now() - interval '1 hour', (
             SELECT created_at FROM orders
              WHERE created_at >= open_from AND state <> 'CANCELLED' AND (has_open_units OR EXISTS (
                    SELECT FROM sagas WHERE subject_id = orders.id AND status IN ('RUNNING', 'COMPENSATING')))
              ORDER BY created_at LIMIT 1))",
    );
    Ok(durable("shipping.advance", moved.execute(pool))
        .await?
        .rows_affected()
        > 0)
}
