//! Load the stock of one SKU, or of many.

use crate::{
    app::{App, Error},
    domain::{Sku, StockLevel},
    store::back_office::stock,
};

impl App {
    pub(crate) async fn get_stock(&self, sku: Sku) -> Result<StockLevel, Error> {
        let app = self.clone();
        tercet_service_kit::owned(async move {
            let mut conn = app.pool.acquire().await?;
            let found = stock::find(&mut conn, &sku).await?;
            found.ok_or(Error::StockNotFound(sku))
        })
        .await?
    }

    /// Without the SKUs that never had stock.
    pub(crate) async fn batch_get_stock(&self, skus: Vec<Sku>) -> Result<Vec<StockLevel>, Error> {
        let app = self.clone();
        tercet_service_kit::owned(async move {
            let mut tx = app.participant.begin(1).await?;
            Ok(stock::find_all(tx.conn(), skus.iter().collect()).await?)
        })
        .await?
    }
}
