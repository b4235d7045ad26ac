//! Stock levels and their adjustments.

use sqlx::{PgConnection, Row as _, postgres::PgRow};

use crate::{
    domain::{Adjustment, Sku, StockLevel},
    store::{error::StoreError, shards},
};

/// The result of [`adjust`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AdjustResult {
    /// The stock after this call.
    Done(StockLevel),
    /// The current stock. An earlier call with the same id has changed it.
    Repeated(StockLevel),
    /// Refused: it would leave less stock than is reserved. `None`: the SKU is unknown.
    BelowReserved(Option<StockLevel>),
    /// The id was used for a different adjustment.
    IdReused,
}

/// Loads the stock of one SKU.
pub(crate) async fn find(
    conn: &mut PgConnection,
    sku: &Sku,
) -> Result<Option<StockLevel>, StoreError> {
    Ok(find_all(conn, vec![sku]).await?.pop())
}

/// Loads the stock of those SKUs that have or had any, in SKU order.
pub(crate) async fn find_all(
    conn: &mut PgConnection,
    skus: Vec<&Sku>,
) -> Result<Vec<StockLevel>, StoreError> {
    let skus: Vec<&str> = skus.into_iter().map(Sku::as_str).collect();
    let rows = sqlx::query(
        "SELECT sku, sum(on_hand)::bigint AS on_hand, sum(reserved)::bigint AS reserved,
                count(*) FILTER (WHERE is_open) AS shards
           FROM stock WHERE sku = ANY($1) GROUP BY sku ORDER BY sku",
    )
    .bind(skus)
    .fetch_all(conn)
    .await?;
    rows.iter().map(level).collect()
}

/// Lists stock in SKU order, starting after `after`, at most `limit` SKUs.
pub(crate) async fn list(
    conn: &mut PgConnection,
    after: Option<&Sku>,
    limit: i64,
) -> Result<Vec<StockLevel>, StoreError> {
    let rows = sqlx::query(
        "SELECT sku, sum(on_hand)::bigint AS on_hand, sum(reserved)::bigint AS reserved,
                count(*) FILTER (WHERE is_open) AS shards
           FROM stock WHERE sku > coalesce($1, '') GROUP BY sku ORDER BY sku LIMIT $2",
    )
    .bind(after.map(Sku::as_str))
    .bind(limit)
    .fetch_all(conn)
    .await?;
    rows.iter().map(level).collect()
}

/// Changes `on_hand`, once per adjustment id. A positive adjustment creates the SKU.
///
/// The insert into the journal claims the id. It waits for a concurrent transaction with the same id,
/// whose row only the next statement can see.
pub(crate) async fn adjust(
    conn: &mut PgConnection,
    adjustment: &Adjustment,
) -> Result<AdjustResult, StoreError> {
    let claimed = sqlx::query(
        "INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, adjustment_id, reason)
         VALUES ($1, 'ADJUSTED', $2, 0, $3, $4) ON CONFLICT (adjustment_id) DO NOTHING",
    )
    .bind(adjustment.sku.as_str())
    .bind(adjustment.delta.get())
    .bind(adjustment.id.uuid())
    .bind(&adjustment.reason)
    .execute(&mut *conn)
    .await?
    .rows_affected();
    if claimed == 0 {
        return compare_with_journal(conn, adjustment).await;
    }
    let skus = [adjustment.sku.as_str()];
    shards::gather(conn, &skus).await?;
    let change = if adjustment.delta.get() > 0 {
        "INSERT INTO stock AS s (sku, on_hand, reserved) VALUES ($1, $2, 0)
         ON CONFLICT (sku, shard) DO UPDATE SET on_hand = s.on_hand + excluded.on_hand"
    } else {
        "UPDATE stock SET on_hand = on_hand + $2
          WHERE sku = $1 AND shard = 0 AND on_hand + $2 >= reserved"
    };
    let changed = sqlx::query(change)
        .bind(adjustment.sku.as_str())
        .bind(adjustment.delta.get())
        .execute(&mut *conn)
        .await?
        .rows_affected();
    shards::distribute(conn, &skus).await?;
    match find(conn, &adjustment.sku).await? {
        Some(level) if changed == 1 => Ok(AdjustResult::Done(level)),
        level => Ok(AdjustResult::BelowReserved(level)),
    }
}

/// The id was used before: for the same adjustment?
async fn compare_with_journal(
    conn: &mut PgConnection,
    adjustment: &Adjustment,
) -> Result<AdjustResult, StoreError> {
    let same: bool = sqlx::query_scalar(
        "SELECT sku = $2 AND on_hand_delta = $3 AND reason IS NOT DISTINCT FROM $4
           FROM stock_journal WHERE adjustment_id = $1",
    )
    .bind(adjustment.id.uuid())
    .bind(adjustment.sku.as_str())
    .bind(adjustment.delta.get())
    .bind(&adjustment.reason)
    .fetch_one(&mut *conn)
    .await?;
    match find(conn, &adjustment.sku).await? {
        Some(level) if same => Ok(AdjustResult::Repeated(level)),
        _ => Ok(AdjustResult::IdReused),
    }
}

fn level(row: &PgRow) -> Result<StockLevel, StoreError> {
    let text: String = row.try_get("sku")?;
    Ok(StockLevel {
        sku: Sku::parse(&text).map_err(|error| StoreError::Corrupt {
            table: "stock",
            reason: error.to_string(),
        })?,
        on_hand: row.try_get("on_hand")?,
        reserved: row.try_get("reserved")?,
        shards: row.try_get("shards")?,
    })
}
