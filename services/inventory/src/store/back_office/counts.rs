//! Counts of stock, for many SKUs in each statement.

use sqlx::PgConnection;
use uuid::Uuid;

use crate::{
    domain::{AdjustmentId, back_office::count::Counted},
    store::error::StoreError,
};

/// Gives new SKUs an empty row that can be locked. In SKU order, so that two counts cannot deadlock.
pub(crate) async fn insert_missing(
    conn: &mut PgConnection,
    skus: Vec<&str>,
) -> Result<(), StoreError> {
    sqlx::query(
        r#"INSERT INTO stock (sku, on_hand, reserved)
           SELECT sku, 0, 0 FROM unnest($1::text[]) AS sku ORDER BY sku COLLATE "C"
           ON CONFLICT (sku, shard) DO NOTHING"#,
    )
    .bind(skus)
    .execute(conn)
    .await?;
    Ok(())
}

/// Adds each difference to shard 0, where the available stock must be [gathered](crate::store::shards::gather), and to the
/// journal.
pub(crate) async fn adjust(
    conn: &mut PgConnection,
    changes: &[&Counted],
    reason: &str,
) -> Result<(), StoreError> {
    let skus: Vec<&str> = changes.iter().map(|change| change.sku.as_str()).collect();
    let differences: Vec<i64> = changes.iter().map(|change| change.difference()).collect();
    let id = |change: &&Counted| change.adjustment_id.map(AdjustmentId::uuid);
    let ids: Vec<Option<Uuid>> = changes.iter().map(id).collect();
    sqlx::query(
        "WITH journal AS (
             INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, adjustment_id, reason)
             SELECT sku, 'ADJUSTED', difference, 0, id, $4
               FROM unnest($1::text[], $2::bigint[], $3::uuid[]) AS change (sku, difference, id)
         )
         UPDATE stock SET on_hand = on_hand + ($2::bigint[])[array_position($1::text[], sku)]
          WHERE sku = ANY($1) AND shard = 0",
    )
    .bind(skus)
    .bind(differences)
    .bind(ids)
    .bind(reason)
    .execute(conn)
    .await?;
    Ok(())
}
