//! Products and their stock are in two databases, and no constraint ties them together.

use std::{cmp::Ordering, time::Duration};

use futures::TryStreamExt as _;
use tokio::time::timeout;

use super::{Check, Purpose};
use crate::{connect, health::database_error};

const NAME: &str = "catalogue";
const TIMEOUT: Duration = Duration::from_secs(20);
const NAMED_MAX: usize = 5;

#[derive(Debug, Default)]
struct Skus {
    count: usize,
    first: Vec<String>,
}

#[derive(Debug, Default)]
struct Mismatches {
    without_stock: Skus,
    without_product: Skus,
}

pub(super) async fn checks(order_url: &str, inventory_url: &str) -> Vec<Check> {
    let warning = |found, remedy| Check::warning(Purpose::Running, NAME, found, remedy);
    let found = match timeout(TIMEOUT, compare(order_url, inventory_url)).await {
        Ok(found) => found.map_err(|error| database_error(&error)),
        Err(_) => Err(format!("no answer within {TIMEOUT:?}")),
    };
    let found = match found {
        Ok(found) => found,
        Err(why) => {
            let found = format!("products and stock cannot be compared: {why}");
            return vec![warning(found, "fix the databases' problems, and try again")];
        }
    };
    let without_stock = found.without_stock.describe().map(|skus| {
        let remedy =
            "if the goods exist and no import is running, add them with tercet stock adjust; or stop offering them with tercet product retire";
        warning(format!("products without stock: {skus}"), remedy)
    });
    let without_product = found.without_product.describe().map(|skus| {
        let remedy =
            "add them with tercet product create; only if the goods are gone, remove the stock with tercet stock adjust";
        warning(format!("stock without a product: {skus}"), remedy)
    });
    let warnings: Vec<Check> = without_stock.into_iter().chain(without_product).collect();
    if warnings.is_empty() {
        let found = "every product has or had stock, and all stock has a product";
        return vec![Check::ok(Purpose::Running, NAME, found)];
    }
    warnings
}

/// Both lists are in byte order, so that one pass compares them. The flag beside a SKU says whether it may be missing
/// on the other side. A product that is sold out has its row, and is no mistake.
async fn compare(order_url: &str, inventory_url: &str) -> sqlx::Result<Mismatches> {
    let mut order = connect::database(order_url).await?;
    let mut inventory = connect::database(inventory_url).await?;
    let mut products = tercet_order_model::rows::skus(&mut order);
    let mut stock = tercet_inventory_model::rows::skus(&mut inventory);
    let (mut product, mut in_stock) = (products.try_next().await?, stock.try_next().await?);
    let mut found = Mismatches::default();
    loop {
        let order = match (&product, &in_stock) {
            (None, None) => return Ok(found),
            (Some((sku, _)), Some((in_stock, _))) => sku.cmp(in_stock),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
        };
        match (order, &product, &in_stock) {
            (Ordering::Less, Some((sku, false)), _) => found.without_stock.add(sku),
            (Ordering::Greater, _, Some((sku, false))) => found.without_product.add(sku),
            _ => {}
        }
        if order.is_le() {
            product = products.try_next().await?;
        }
        if order.is_ge() {
            in_stock = stock.try_next().await?;
        }
    }
}

impl Skus {
    fn add(&mut self, sku: &str) {
        self.count += 1;
        self.first
            .extend((self.count <= NAMED_MAX).then(|| sku.to_owned()));
    }

    fn describe(&self) -> Option<String> {
        let named = self.first.join(", ");
        match self.count {
            0 => None,
            1..=NAMED_MAX => Some(named),
            count => Some(format!("{named} and {} more", count - NAMED_MAX)),
        }
    }
}
