//! Writes the catalogue with its stock as a file that imports again.

use std::io::Write;

use anyhow::Context as _;
use tercet_client::{failure::Failure, remote::Remote, screen::Progress, stock::Unshipped};
use tercet_contracts::catalogue::v1::Product;
use tercet_money::{Currency, Money};
use tercet_spreadsheet::{marked, marked_code};

use super::{
    file::{EXPORTED, UNSHIPPED},
    for_each_page, stock_levels, with_backoff,
};

/// Without the byte order mark, Excel does not read UTF-8. By [`EXPORTED`] an import sees which counts were edited.
const HEADER: [&str; 8] = [
    "\u{feff}sku",
    "name",
    "price",
    "currency",
    "stock",
    "retired",
    EXPORTED,
    UNSHIPPED,
];
const CANNOT_WRITE: &str = "cannot write the export";

/// Returns the number of products.
pub(crate) async fn export(
    order_service: &Remote,
    inventory: &Remote,
    to: impl Write,
    progress: &Progress,
) -> Result<usize, Failure> {
    let (mut writer, mut count) = (csv::Writer::from_writer(to), 0);
    let unshipped = with_backoff(|| Unshipped::fetch(order_service, Vec::new())).await?;
    writer.write_record(HEADER).context(CANNOT_WRITE)?;
    for_each_page(order_service, async |products| {
        let skus = products.iter().map(|it| it.sku.clone()).collect();
        let levels = stock_levels(inventory, skus).await?;
        for product in &products {
            let row = row(
                product,
                levels.get(&product.sku).map(|it| &it.on_hand),
                unshipped.of(&product.sku),
            )?;
            writer.write_record(row).context(CANNOT_WRITE)?;
        }
        count += products.len();
        progress.note(&format!("{count} products"));
        Ok(())
    })
    .await?;
    writer.flush().context(CANNOT_WRITE)?;
    Ok(count)
}

fn row(product: &Product, on_hand: Option<&i64>, unshipped: i64) -> anyhow::Result<[String; 8]> {
    let price = Money {
        minor: product.unit_price_minor,
        currency: Currency::parse(&product.currency).context(product.sku.clone())?,
    };
    let on_hand = on_hand.map(i64::to_string).unwrap_or_default();
    let exported = if on_hand.is_empty() { "0" } else { &on_hand }.to_owned();
    Ok([
        marked_code(&product.sku),
        marked(&product.name),
        price.decimal(),
        product.currency.clone(),
        on_hand,
        if product.retired() { "yes" } else { "no" }.to_owned(),
        exported,
        unshipped.to_string(),
    ])
}
