//! List stock by SKU, page by page.

use crate::{
    app::{App, Error},
    domain::{Sku, StockLevel},
    store::back_office::stock,
};

impl App {
    /// At most `limit` SKUs after `after`, and whether there are more.
    pub(crate) async fn list_stock(
        &self,
        after: Option<Sku>,
        limit: u32,
    ) -> Result<(Vec<StockLevel>, bool), Error> {
        let app = self.clone();
        tercet_service_kit::owned(async move {
            let mut conn = app.pool.acquire().await?;
            // One more than `limit`, to see whether there is another page.
            let mut levels = stock::list(&mut conn, after.as_ref(), i64::from(limit) + 1).await?;
            let limit = usize::try_from(limit).unwrap_or(usize::MAX);
            let more = levels.len() > limit;
            levels.truncate(limit);
            Ok((levels, more))
        })
        .await?
    }
}
