//! Hot SKUs have several rows in `stock`, their shards, so that concurrent buyers lock different rows.
//!
//! A reservation uses one shard. If that has too little, another one may have enough. So before a
//! reservation is refused, and before stock is adjusted or counted, the available stock is
//! [gathered](gather) in shard 0: then the SKU is like any other. Afterwards it is
//! [distributed](distribute) again. The journal records changes per SKU, so moving stock between shards
//! writes nothing to it.
//!
//! Stock rows are always locked by (shard, SKU). Shard 0 of a SKU is therefore locked before its other
//! shards, and while it is locked no shard is added.

use sqlx::PgConnection;

use super::error::StoreError;
use crate::domain::{ShardCount, Sku};

/// Whether one of these SKUs has more than one shard. Call it after their rows are locked: the snapshot
/// of the statement that waited for the lock may be older than the shards.
pub(crate) async fn is_any_sharded(
    conn: &mut PgConnection,
    skus: &[&str],
) -> Result<bool, StoreError> {
    Ok(
        sqlx::query_scalar("SELECT EXISTS (SELECT FROM stock WHERE sku = ANY($1) AND shard > 0)")
            .bind(skus)
            .fetch_one(conn)
            .await?,
    )
}

/// Locks all shards of these SKUs, and moves their available stock to shard 0.
pub(crate) async fn gather(conn: &mut PgConnection, skus: &[&str]) -> Result<(), StoreError> {
    lock_first(conn, skus).await?;
    gather_locked(conn, skus).await
}

/// Locks shard 0 of those SKUs that exist, and returns them in order. A separate statement, so that the next one sees
/// every shard that was added during the wait.
pub(crate) async fn lock_first(
    conn: &mut PgConnection,
    skus: &[&str],
) -> Result<Vec<String>, StoreError> {
    let lock = "SELECT sku FROM stock WHERE sku = ANY($1) AND shard = 0 ORDER BY sku FOR UPDATE";
    Ok(sqlx::query_scalar(lock).bind(skus).fetch_all(conn).await?)
}

/// The rest of [`gather`], after [`lock_first`].
pub(crate) async fn gather_locked(
    conn: &mut PgConnection,
    skus: &[&str],
) -> Result<(), StoreError> {
    move_available(conn, skus, false).await
}

/// Distributes the available stock evenly over all open shards.
pub(crate) async fn distribute(conn: &mut PgConnection, skus: &[&str]) -> Result<(), StoreError> {
    move_available(conn, skus, true).await
}

/// Opens and closes shards until the SKU has `count` open ones. Closed shards are not deleted: they may
/// contain reserved stock.
pub(crate) async fn set_count(
    conn: &mut PgConnection,
    sku: &Sku,
    count: ShardCount,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO stock (sku, shard, on_hand, reserved)
         SELECT $1, number, 0, 0 FROM generate_series(0, $2 - 1) number
         ON CONFLICT (sku, shard) DO NOTHING",
    )
    .bind(sku.as_str())
    .bind(count.get())
    .execute(&mut *conn)
    .await?;
    sqlx::query("UPDATE stock SET is_open = shard < $2 WHERE sku = $1 AND is_open <> (shard < $2)")
        .bind(sku.as_str())
        .bind(count.get())
        .execute(conn)
        .await?;
    Ok(())
}

/// Both columns are computed from `locked`, as in [`commit_expired`](super::reservations::commit_expired).
async fn move_available(
    conn: &mut PgConnection,
    skus: &[&str],
    into_all_open: bool,
) -> Result<(), StoreError> {
    sqlx::query(
        "WITH locked AS MATERIALIZED (
             SELECT sku, shard, on_hand, reserved, shard = 0 OR (is_open AND $2) AS is_used
               FROM stock WHERE sku = ANY($1) ORDER BY shard, sku FOR UPDATE
         ), available AS (
             SELECT sku, sum(on_hand - reserved)::bigint AS units,
                    count(*) FILTER (WHERE is_used) AS shards
               FROM locked GROUP BY sku
         ), shares AS (
             SELECT locked.*, CASE WHEN shard = 0 THEN units - units / shards * (shards - 1)
                                   WHEN is_used THEN units / shards
                                   ELSE 0 END AS share
               FROM locked JOIN available USING (sku)
         )
         UPDATE stock s SET on_hand = h.reserved + h.share, reserved = h.reserved
           FROM shares h
          WHERE s.sku = h.sku AND s.shard = h.shard AND h.on_hand <> h.reserved + h.share",
    )
    .bind(skus)
    .bind(into_all_open)
    .execute(conn)
    .await?;
    Ok(())
}
