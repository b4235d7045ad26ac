//! The orders that wait for `tercet recover`.
//!
//! A saga that is open in a backup may have finished since, and its order may be shipped. If its timer then gave up a
//! step, it would refund and restock that order. So a restore pauses these orders: no timer moves their sagas, and
//! only an operator's override changes them. The recovery continues each by its plan. At its end, only the orders whose
//! cases are still open stay paused.

use sqlx::{PgConnection, PgPool};
use tercet_model::{installation::Installation, is_server_checked};
use time::OffsetDateTime;
use uuid::Uuid;

/// For [`Installation::pause_if_restored`]. Only an order that was not paused before gets exactly the time of the mark.
pub const PAUSE: &str = "
    INSERT INTO paused_orders SELECT DISTINCT subject_id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')
        ON CONFLICT (order_id) DO UPDATE SET since = clock_timestamp()";

/// The query for their ids. Until a new server is checked, it also has the orders whose sagas are old enough to give up
/// a step. Younger ones need their timers to continue after a failover.
pub const PAUSED: &str = concat!(
    "SELECT order_id FROM paused_orders UNION ALL
     SELECT subject_id FROM sagas WHERE NOT ",
    is_server_checked!(),
    " AND status IN ('RUNNING', 'COMPENSATING') AND started_at < now() - interval '2 min'"
);

/// The gRPC metadata with which an operator's `CancelOrder` names a lost saga. The new one gets its id, so its commands
/// get their earlier outcomes, and its events their earlier ids.
pub const LOST_SAGA_METADATA: &str = "tercet-lost-saga";

pub async fn is_paused(connection: &mut PgConnection, id: Uuid) -> sqlx::Result<bool> {
    let exists =
        sqlx::query_scalar("SELECT EXISTS (SELECT FROM paused_orders WHERE order_id = $1)");
    exists.bind(id).fetch_one(connection).await
}

pub async fn count(connection: &mut PgConnection) -> sqlx::Result<i64> {
    let count = sqlx::query_scalar("SELECT count(*) FROM paused_orders");
    count.fetch_one(connection).await
}

/// Removes the database's mark, and ends the pause of all orders but the `open` ones. Those take the place of the
/// mark. Without a mark, no further order is paused. Call it in a transaction.
pub async fn end_except(connection: &mut PgConnection, open: &[Uuid]) -> sqlx::Result<()> {
    let is_marked = Installation::read(connection).await?.is_restored;
    let replace = sqlx::query(
        "WITH resumed AS (DELETE FROM paused_orders WHERE order_id <> ALL ($1))
         INSERT INTO paused_orders SELECT id FROM orders WHERE id = ANY ($1) AND $2 ON CONFLICT DO NOTHING",
    );
    replace
        .bind(open)
        .bind(is_marked)
        .execute(&mut *connection)
        .await?;
    if is_marked {
        Installation::set_restored(connection, false).await?;
    }
    Ok(())
}

/// An order's id is a `UUIDv7`. Any other counts as old.
pub fn placed_at(order_id: Uuid) -> OffsetDateTime {
    let (seconds, nanos) = order_id.get_timestamp().map_or((0, 0), |it| it.to_unix());
    let nanos = i128::from(seconds) * 1_000_000_000 + i128::from(nanos);
    OffsetDateTime::from_unix_timestamp_nanos(nanos).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

/// Whether the database lacks an order that is newer than its mark. It cannot have lost that, so its original has it.
pub async fn is_placed_elsewhere(pool: &PgPool, id: Uuid) -> sqlx::Result<bool> {
    let select = sqlx::query_scalar(
        "SELECT marked_at < $2 IS TRUE AND NOT EXISTS (SELECT FROM orders WHERE id = $1) FROM installation",
    );
    select.bind(id).bind(placed_at(id)).fetch_one(pool).await
}

/// The paused orders, without those that only the present mark has paused. Also for a schema without `marked_at`.
pub async fn paused_before_mark(connection: &mut PgConnection) -> sqlx::Result<Vec<Uuid>> {
    let select = sqlx::query_scalar(
        "SELECT order_id FROM paused_orders, installation AS it
          WHERE since IS DISTINCT FROM (to_jsonb(it)->>'marked_at')::timestamptz",
    );
    select.fetch_all(connection).await
}
