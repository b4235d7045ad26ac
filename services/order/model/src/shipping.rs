//! Saves what has happened after the sale, for the service and for `tercet recover`.

use sqlx::{PgConnection, types::Json};
use uuid::Uuid;

use crate::domain::{AfterSale, Units};

/// Orders that are this much older than the shop's first claim are taken to have left without a report.
pub const LOOK_BACK_DAYS: i32 = 7;

/// Whether any order was ever claimed.
pub async fn is_in_use(connection: &mut PgConnection) -> sqlx::Result<bool> {
    sqlx::query_scalar("SELECT EXISTS (SELECT FROM shipping)")
        .fetch_one(connection)
        .await
}

/// Changes nothing unless the order is at `version`. It is raised by the number of `events` that the caller stores.
pub async fn save(
    connection: &mut PgConnection,
    (id, version): (Uuid, i64),
    ordered: &Units,
    after_sale: &AfterSale,
    events: i64,
) -> sqlx::Result<()> {
    const SAVE: &str = "
        WITH first_claim AS (
            INSERT INTO shipping (open_from) SELECT now() - make_interval(days => $7)
             WHERE $6 AND NOT EXISTS (SELECT FROM shipping) ON CONFLICT DO NOTHING)
        UPDATE orders SET after_sale = $3, has_open_units = $4, version = version + $5, updated_at = now()
         WHERE id = $1 AND version = $2";
    let save = sqlx::query(SAVE)
        .bind(id)
        .bind(version)
        .bind(Json(after_sale))
        .bind(!after_sale.open(ordered).is_empty())
        .bind(events)
        .bind(after_sale.is_with_warehouse())
        .bind(LOOK_BACK_DAYS);
    save.execute(connection).await.map(drop)
}
