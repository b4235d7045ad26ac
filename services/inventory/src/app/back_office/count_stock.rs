//! Set the stock on hand to what was counted, for many SKUs in one transaction.
//!
//! The difference is computed while the SKU's rows are locked, so it agrees with the journal whatever is sold meanwhile.

use std::collections::HashMap;

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::{
        AdjustmentId,
        back_office::count::{Count, Counted},
    },
    store::{
        back_office::{counts, stock},
        shards,
    },
};

impl App {
    /// `counts` name each SKU once. Returns a result for each, in their order.
    pub(crate) async fn count_stock(
        &self,
        counts: Vec<Count>,
        by: OperatorAction,
    ) -> Result<Vec<Counted>, Error> {
        let app = self.clone();
        owned(async move {
            let mut tx = app.participant.begin(1).await?;
            let results = count(tx.conn(), &counts, &by).await;
            tx.commit("inventory.count", results).await
        })
        .await?
    }

    /// The results of [`Self::count_stock`], without any change.
    pub(crate) async fn preview_counts(&self, counts: Vec<Count>) -> Result<Vec<Counted>, Error> {
        let app = self.clone();
        owned(async move { compare(app.participant.begin(1).await?.conn(), &counts).await }).await?
    }
}

async fn count(
    conn: &mut PgConnection,
    counts: &[Count],
    by: &OperatorAction,
) -> Result<Vec<Counted>, Error> {
    let in_stock = counts.iter().filter(|count| count.on_hand > 0);
    counts::insert_missing(conn, in_stock.map(|count| count.sku.as_str()).collect()).await?;
    let skus: Vec<&str> = counts.iter().map(|count| count.sku.as_str()).collect();
    let locked = shards::lock_first(conn, &skus).await?;
    let locked: Vec<&str> = locked.iter().map(String::as_str).collect();
    shards::gather_locked(conn, &locked).await?;

    let mut results = compare(conn, counts).await?;
    for result in &mut results {
        // A SKU that was counted as 0 may have got its first stock just now, which then came after the count.
        if locked.binary_search(&result.sku.as_str()).is_err() {
            result.before = 0;
            result.after = 0;
        }
        result.adjustment_id = (result.difference() != 0).then(AdjustmentId::new);
    }
    let changes: Vec<&Counted> = results
        .iter()
        .filter(|result| result.difference() != 0)
        .collect();
    counts::adjust(conn, &changes, &by.reason).await?;
    shards::distribute(conn, &locked).await?;

    let entries = changes.iter().map(|change| {
        let detail = format!("on hand: {} → {}", change.before, change.after);
        ("COUNT_STOCK", change.sku.as_str(), detail)
    });
    by.record_all(conn, entries.collect()).await?;
    Ok(results)
}

async fn compare(conn: &mut PgConnection, counts: &[Count]) -> Result<Vec<Counted>, Error> {
    let levels = stock::find_all(conn, counts.iter().map(|count| &count.sku).collect()).await?;
    let levels: HashMap<_, _> = levels.iter().map(|level| (&level.sku, level)).collect();
    let compare = |count: &Count| count.against(levels.get(&count.sku).copied());
    Ok(counts.iter().map(compare).collect())
}
