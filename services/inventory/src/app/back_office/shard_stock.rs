//! Change the number of shards of a hot SKU, while it is being sold.

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::{ShardCount, Sku, StockLevel},
    store::{back_office::stock, shards},
};

impl App {
    /// A change of the number is written to the audit log.
    pub(crate) async fn shard_stock(
        &self,
        sku: Sku,
        count: ShardCount,
        by: OperatorAction,
    ) -> Result<StockLevel, Error> {
        let app = self.clone();
        owned(async move {
            let mut tx = app.participant.begin(1).await?;
            let level = shard(tx.conn(), sku, count, &by).await;
            tx.commit("inventory.shard", level).await
        })
        .await?
    }
}

async fn shard(
    conn: &mut PgConnection,
    sku: Sku,
    count: ShardCount,
    by: &OperatorAction,
) -> Result<StockLevel, Error> {
    shards::gather(conn, &[sku.as_str()]).await?;
    let Some(level) = stock::find(conn, &sku).await? else {
        return Err(Error::StockNotFound(sku));
    };
    shards::set_count(conn, &sku, count).await?;
    shards::distribute(conn, &[sku.as_str()]).await?;
    // The totals are the same: only the distribution has changed.
    let shards = count.get().into();
    if shards != level.shards {
        let detail = format!("shards: {} → {shards}", level.shards);
        by.record(conn, "SHARD_STOCK", sku.as_str(), &detail)
            .await?;
    }
    Ok(StockLevel { shards, ..level })
}
