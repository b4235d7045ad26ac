//! List products by SKU.

use super::list_orders::split_page;
use crate::{
    app::App,
    domain::{Product, Sku},
    error::Error,
    store,
};

#[derive(Clone, Debug)]
pub(crate) struct ListProducts {
    /// The last SKU of the previous page.
    pub after: Option<Sku>,
    pub page_size: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct ProductPage {
    pub products: Vec<Product>,
    /// Where the next page starts; `None` on the last page.
    pub next: Option<Sku>,
}

impl App {
    pub(crate) async fn list_products(&self, request: ListProducts) -> Result<ProductPage, Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let limit = i64::from(request.page_size) + 1;
            let after = request.after.as_ref();
            let products = store::products::list(&mut conn, after, limit).await?;
            let (products, has_more) = split_page(products, request.page_size);
            let last = products.last().filter(|_| has_more);
            Ok(ProductPage {
                next: last.map(|last| last.sku.clone()),
                products,
            })
        })
        .await
    }
}
