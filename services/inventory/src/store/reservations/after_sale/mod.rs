//! Takes a part of a sold reservation back.

use sqlx::PgConnection;
use uuid::Uuid;

use super::column;
use crate::domain::{Line, ReservationId};

const RESTOCK: &str = "WITH line AS (
    UPDATE reservation_lines l SET quantity = quantity - units, returned = returned + units
      FROM unnest($3::text[], $4::bigint[]) AS back (sku, units)
     WHERE reservation_id = $1 AND l.sku = back.sku AND quantity >= units
    RETURNING l.sku, shard, CASE WHEN $5 THEN units ELSE 0 END AS units
), locked AS MATERIALIZED (
    SELECT sku, shard, units FROM line JOIN stock USING (sku, shard) ORDER BY shard, sku FOR UPDATE OF stock
), moved AS (
    UPDATE stock s SET on_hand = on_hand + units FROM locked l WHERE s.sku = l.sku AND s.shard = l.shard
    RETURNING s.sku, units
), journal AS (
    INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
    SELECT sku, 'RETURN ' || $2, units, 0, $1 FROM moved
)
UPDATE reservations SET version = version + 1, updated_at = now() WHERE id = $1
RETURNING (SELECT count(*) FROM moved) = cardinality($3)";

/// The caller has locked the reservation. `false`: a line has fewer units left, and the caller must roll back.
pub(crate) async fn restock(
    conn: &mut PgConnection,
    id: ReservationId,
    return_id: Uuid,
    lines: &[Line],
    is_sellable: bool,
) -> sqlx::Result<bool> {
    sqlx::query_scalar(RESTOCK)
        .bind(id.uuid())
        .bind(return_id)
        .bind(column(lines, |line| line.sku.as_str()))
        .bind(column(lines, |line| line.quantity.get()))
        .bind(is_sellable)
        .fetch_one(conn)
        .await
}
