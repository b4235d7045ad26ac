//! The whole catalogue: files of products, and SKUs that resemble each other.

pub(crate) mod export;
pub(crate) mod file;
pub(crate) mod import;
pub(crate) mod summary;

use std::{collections::HashMap, time::Duration};

use backon::{ExponentialBuilder, Retryable as _};
use tercet_client::{
    call,
    failure::Failure,
    remote::{PAGE_SIZE_MAX, Remote},
};
use tercet_contracts::{
    catalogue::v1 as pb,
    inventory::v1::{BatchGetStockRequest, Stock},
};

/// A SKU that needs more edits than this is another one, not a typing error.
const EDITS_MAX: usize = 2;
/// About 25 seconds.
const REPEATS_MAX: usize = 8;

/// The SKU of the product that `sku` differs from only in case, in leading zeros or by a typing error.
pub(crate) async fn nearest_sku(
    order_service: &Remote,
    sku: &str,
) -> Result<Option<String>, Failure> {
    let (typed, mut nearest) = (normalized(sku), None);
    for_each_page(order_service, async |products| {
        let edits = |sku: &str| strsim::osa_distance(&typed, &normalized(sku));
        let candidates = products.into_iter().map(|it| (edits(&it.sku), it.sku));
        nearest = candidates.chain(nearest.take()).min();
        Ok(())
    })
    .await?;
    let is_near = |(edits, _): &(usize, String)| *edits <= EDITS_MAX.min(sku.len() / 3);
    Ok(nearest.filter(is_near).map(|(_, sku)| sku))
}

/// Warnings about existing products that an import leaves as they are, although the file probably means them. A
/// spreadsheet drops leading zeros, and a derived SKU changes with the shop's SKU, handle or options.
pub(crate) async fn overlooked_products(
    order_service: &Remote,
    new_products: &[(String, String)],
    file: &file::ProductFile,
) -> Result<Vec<String>, Failure> {
    let by_sku: HashMap<_, _> = new_products
        .iter()
        .map(|(sku, _)| (normalized(sku), sku))
        .collect();
    let by_name: HashMap<_, _> = new_products.iter().map(|(sku, name)| (name, sku)).collect();
    let mut warnings = Vec::new();
    if new_products.is_empty() {
        return Ok(warnings);
    }
    for_each_page(order_service, async |products| {
        warnings.extend(products.iter().filter_map(|product| {
            let sku = &product.sku;
            if let Some(new) = by_sku.get(&normalized(sku)).filter(|it| **it != sku) {
                return Some(format!("the new SKU {new} differs from the existing {sku} only in case or leading zeros"));
            }
            let new = by_name.get(&product.name).filter(|new| **new != sku)?;
            let stays = !product.retired() && !file.retires(sku);
            stays.then(|| format!("{sku} stays on sale, although the new {new} has its name, and may be the same product: tercet product retire {sku}"))
        }));
        Ok(())
    })
    .await?;
    Ok(warnings)
}

/// The present products that the file changes only in part, by SKU.
pub(crate) async fn products_for(
    order_service: &Remote,
    file: &file::ProductFile,
) -> Result<HashMap<String, pb::Product>, Failure> {
    let mut all = HashMap::new();
    if !file.needs_products() {
        return Ok(all);
    }
    for_each_page(order_service, async |products| {
        let needed = products
            .into_iter()
            .filter(|product| file.is_partial || file.retires(&product.sku));
        all.extend(needed.map(|product| (product.sku.clone(), product)));
        Ok(())
    })
    .await?;
    Ok(all)
}

/// Without the SKUs that never had stock.
async fn stock_levels(
    inventory: &Remote,
    skus: Vec<String>,
) -> Result<HashMap<String, Stock>, Failure> {
    let message = BatchGetStockRequest { skus };
    let levels = with_backoff(|| call!(inventory, stock_batch.batch_get_stock, message.clone()));
    Ok(levels
        .await?
        .stock
        .into_iter()
        .map(|it| (it.sku.clone(), it))
        .collect())
}

fn normalized(sku: &str) -> String {
    sku.trim_start_matches('0').to_uppercase()
}

/// Repeats a call that the service has rejected because of its load: a large file needs hundreds of calls in a row.
async fn with_backoff<T, F>(call: impl FnMut() -> F) -> Result<T, Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    let backoff = ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(100))
        .with_max_times(REPEATS_MAX);
    let is_shed = |it: &Failure| it.has_reason("RATE_LIMITED") || it.has_reason("OVERLOADED");
    call.retry(backoff).when(is_shed).await
}

/// Passes all products to `each`, by SKU. No page is empty.
async fn for_each_page(
    order_service: &Remote,
    mut each: impl AsyncFnMut(Vec<pb::Product>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut page_token = String::new();
    loop {
        let message = pb::ListCatalogueRequest {
            page_size: PAGE_SIZE_MAX.into(),
            page_token,
        };
        let page = with_backoff(|| call!(order_service, catalogue.list_catalogue, message.clone()))
            .await?;
        if !page.products.is_empty() {
            each(page.products).await?;
        }
        if page.next_page_token.is_empty() {
            return Ok(());
        }
        page_token = page.next_page_token;
    }
}
