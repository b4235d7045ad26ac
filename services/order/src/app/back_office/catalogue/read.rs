//! Read products, including retired ones.

use crate::{
    app::{App, ListProducts, split_page},
    domain::{Sku, back_office::catalogue::Entry},
    error::Error,
    store::back_office::catalogue as store,
};

impl App {
    pub(crate) async fn get_product(&self, sku: Sku) -> Result<Option<Entry>, Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let mut found = store::find_entries(&mut conn, vec![&sku]).await?;
            Ok(found.remove(&sku))
        })
        .await
    }

    /// A page, and whether there are more.
    pub(crate) async fn list_catalogue(
        &self,
        ListProducts { after, page_size }: ListProducts,
    ) -> Result<(Vec<Entry>, bool), Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let limit = i64::from(page_size) + 1;
            let entries = store::list_entries(&mut conn, after.as_ref(), limit).await?;
            Ok(split_page(entries, page_size))
        })
        .await
    }
}
