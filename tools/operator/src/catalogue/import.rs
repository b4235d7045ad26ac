//! Sends the products of a file to the services, batch by batch.
//!
//! A file states values, not differences. So a batch that is sent again changes nothing, and an interrupted import
//! needs no record of how far it got.

use std::collections::HashMap;

use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::Remote,
    screen::Progress,
    stock::{CountOptions, Counted, Unshipped},
};
use tercet_contracts::{
    catalogue::{
        BATCH_MAX,
        v1::{ImportProductsRequest, ImportedProduct},
    },
    inventory::v1::{CountReplacement, ReplaceCountsRequest, Stock as Level},
};

use super::{
    file::{Item, ProductFile},
    stock_levels,
    summary::{Parts, Stock, Summary},
    with_backoff,
};

#[derive(Debug)]
pub(crate) struct Import {
    pub(crate) order_service: Remote,
    pub(crate) inventory: Remote,
    pub(crate) actor: String,
    pub(crate) reason: String,
    pub(crate) counts: CountOptions,
    /// How many changes a summary lists.
    pub(crate) listed_max: usize,
}

impl Import {
    /// Computes the changes without making them.
    pub(crate) async fn preview(
        &self,
        file: &ProductFile,
        progress: &Progress,
    ) -> Result<Summary, Failure> {
        let (mut summary, mut items) = (Summary::new(false), file.items());
        let unshipped = self.unshipped().await?;
        while let batch @ [_, ..] = next_batch(&mut items)?.as_slice() {
            let skus = batch.iter().map(|it| it.product.sku.clone()).collect();
            let levels = stock_levels(&self.inventory, skus).await?;
            let mut imported = self.import_products(batch.iter(), false).await?;
            for item in batch {
                let product = imported.remove(&item.product.sku).unwrap_or_default();
                let stock = match self.plan(
                    item,
                    levels.get(&item.product.sku),
                    &unshipped,
                    product.created,
                ) {
                    Stock::Lacking if file.is_partial => Stock::Kept,
                    stock => stock,
                };
                summary.add(item, product, stock, self.listed_max);
            }
            progress.at(summary.changed_parts.len());
        }
        if summary.ambiguous.count > 0 {
            let units = summary.ambiguous.list();
            let failure = match self.counts.counted {
                None => unshipped.ambiguity(&units),
                Some(_) => unedited(&units, unshipped.meaning()),
            };
            return Err(failure.advise("--no-stock imports all but the counts"));
        }
        Ok(summary)
    }

    async fn unshipped(&self) -> Result<Unshipped, Failure> {
        with_backoff(|| Unshipped::fetch(&self.order_service, Vec::new())).await
    }

    /// Writes the changes of `preview`, and no others: what agreed with the file then may have been sold or changed since.
    pub(crate) async fn apply(
        &self,
        file: &ProductFile,
        preview: &Summary,
        progress: &Progress,
    ) -> Result<Summary, Failure> {
        let mut summary = Summary::new(true);
        (summary.outdated, summary.need_stock) =
            (preview.outdated.clone(), preview.need_stock.clone());
        // Read after the preview's stock, so that it has every sale that the stock has. A later one is noticed.
        let unshipped = self.unshipped().await?;
        let parts = preview.changed_parts.iter().copied();
        let mut items = file
            .items()
            .zip(parts)
            .map(|(item, parts)| Ok((item?, parts)));
        while let batch @ [_, ..] = next_batch(&mut items)?.as_slice() {
            // Stock first, so that a new product is never offered without it.
            let mut counted = self.replace_counts(batch, &unshipped).await?;
            let changed = batch.iter().filter(|(_, parts)| parts.product);
            let mut imported = self
                .import_products(changed.map(|(item, _)| item), true)
                .await?;
            for (item, _) in batch {
                let product = imported.remove(&item.product.sku).unwrap_or_default();
                let stock = counted.remove(&item.product.sku).unwrap_or(Stock::Kept);
                summary.add(item, product, stock, self.listed_max);
            }
            progress.at(summary.changed_parts.len());
        }
        Ok(summary)
    }

    async fn replace_counts(
        &self,
        batch: &[(Item, Parts)],
        unshipped: &Unshipped,
    ) -> Result<HashMap<String, Stock>, Failure> {
        let count = |(item, parts): &(Item, Parts)| {
            let counted = item.on_hand?;
            // A first sale since the preview makes it ambiguous, and also outdated.
            let on_hand = self
                .counts
                .on_hand(counted, unshipped.of(&item.product.sku));
            Some(CountReplacement {
                on_hand: on_hand.unwrap_or(counted).max(0),
                expected_on_hand: parts.recounted_from?,
                sku: item.product.sku.clone(),
            })
        };
        let message = ReplaceCountsRequest {
            counts: batch.iter().filter_map(count).collect(),
            actor: self.actor.clone(),
            reason: self.reason.clone(),
        };
        if message.counts.is_empty() {
            return Ok(HashMap::new());
        }
        let call = || call!(self.inventory, stock_counts.replace_counts, message.clone());
        let results = with_backoff(call)
            .await?
            .results
            .into_iter()
            .zip(&message.counts);
        let results = results.map(|(result, count)| {
            let (before, after, seen) = (
                result.previous_on_hand,
                result.on_hand,
                count.expected_on_hand,
            );
            let stock = if before == seen {
                Stock::Counted {
                    before,
                    after,
                    missing: after - count.on_hand,
                    is_new: false,
                }
            } else {
                Stock::Outdated { seen, now: before }
            };
            (result.sku, stock)
        });
        Ok(results.collect())
    }

    /// Where a file says what the stock was, only an edited count is written, and only over that stock.
    fn plan(
        &self,
        item: &Item,
        level: Option<&Level>,
        unshipped: &Unshipped,
        is_created: bool,
    ) -> Stock {
        let (now, reserved) = level.map_or((0, 0), |level| (level.on_hand, level.reserved));
        let is_new = is_created || level.is_none();
        let (seen, unshipped) = (
            item.exported.filter(|_| !is_new),
            unshipped.of(&item.product.sku),
        );
        let count = match item.on_hand {
            None if now == 0 && item.product.retired != Some(true) => return Stock::Lacking,
            Some(count) if Some(count) != seen => count,
            // The export has left out the unshipped units. If as many are lost, the shelf's count looks unedited.
            Some(_) if unshipped > 0 && self.counts.counted == Some(Counted::Shelf) => {
                return Stock::Ambiguous { unshipped };
            }
            _ => return Stock::Kept,
        };
        let on_hand = self.counts.on_hand(count, unshipped);
        let after = on_hand.unwrap_or(count).max(reserved);
        match (seen, on_hand) {
            (Some(seen), _) if now != seen && now != after => Stock::Outdated { seen, now },
            (_, None) => Stock::Ambiguous { unshipped },
            (_, Some(on_hand)) => Stock::Counted {
                before: now,
                after,
                missing: after - on_hand,
                is_new,
            },
        }
    }

    async fn import_products(
        &self,
        items: impl Iterator<Item = &Item>,
        apply: bool,
    ) -> Result<HashMap<String, ImportedProduct>, Failure> {
        let message = ImportProductsRequest {
            products: items.map(|it| it.product.clone()).collect(),
            actor: self.actor.clone(),
            reason: self.reason.clone(),
            validate_only: !apply,
        };
        if message.products.is_empty() {
            return Ok(HashMap::new());
        }
        let call = || {
            call!(
                self.order_service,
                catalogue.import_products,
                message.clone()
            )
        };
        let results = with_backoff(call).await?.results.into_iter();
        Ok(results.map(|it| (it.sku.clone(), it)).collect())
    }
}

/// Refuses counts that are still those of the export, which leaves out these units.
fn unedited(units: &str, sold: &str) -> Failure {
    let what = format!(
        "nothing was changed, because some counts are as exported, so it is unknown whether they include {units}: these are {sold}"
    );
    Failure::new(Exit::Refused, what)
        .advise("delete the rows that you have not counted")
        .advise("if you have counted one, empty its cell in the column \"stock at export\"")
}

fn next_batch<T>(items: &mut impl Iterator<Item = anyhow::Result<T>>) -> anyhow::Result<Vec<T>> {
    items.take(BATCH_MAX).collect()
}
