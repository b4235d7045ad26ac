//! What an import or its preview changes, as text and as JSON.

use serde::Serialize;
use tercet_client::screen::{Record, TextStyle, Tone, hanging, table};
use tercet_contracts::catalogue::v1::ImportedProduct;

use super::file::{EXPORTED, Item};

/// Which parts of an item the preview found changed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Parts {
    pub(super) product: bool,
    /// The stock that the preview showed, if the count replaces it.
    pub(super) recounted_from: Option<i64>,
}

/// What happens to an item's stock.
#[derive(Debug, Clone, Copy)]
pub(super) enum Stock {
    Kept,
    /// There is none, and no count.
    Lacking,
    /// The count is based on a stock that has changed since.
    Outdated {
        seen: i64,
        now: i64,
    },
    /// The count may include these units, which are sold.
    Ambiguous {
        unshipped: i64,
    },
    Counted {
        before: i64,
        after: i64,
        /// So many reserved or sold units are not there.
        missing: i64,
        is_new: bool,
    },
}

/// So many new products are compared with the existing ones.
const NEW_PRODUCTS_MAX: usize = 10_000;

/// Every product is created, changed or unchanged.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Summary {
    pub(crate) applied: bool,
    pub(crate) created: usize,
    /// In name, price, state or stock.
    pub(crate) changed: usize,
    pub(crate) unchanged: usize,
    /// Products of which more is reserved or sold than the file counts. The reserved units stay.
    pub(crate) below_reserved: usize,
    /// The file raises their stock, and does not say what it was when they were counted.
    pub(crate) raised: Skus,
    /// Their stock has changed since the export or the preview, so their counts are not written.
    pub(crate) outdated: Skus,
    /// They have neither stock nor a count.
    pub(crate) need_stock: Skus,
    /// With their unshipped units. Any of them stops the import.
    #[serde(skip)]
    pub(super) ambiguous: Skus,
    /// The first ones, by SKU.
    changes: Vec<Change>,
    /// Of every item.
    #[serde(skip)]
    pub(super) changed_parts: Vec<Parts>,
    /// The SKUs and names of the first ones.
    #[serde(skip)]
    pub(crate) new_products: Vec<(String, String)>,
}

#[derive(Debug, Default, Clone, Serialize)]
pub(crate) struct Skus {
    pub(crate) count: usize,
    first: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Change {
    sku: String,
    row: usize,
    created: bool,
    product: String,
    stock: String,
}

impl Summary {
    pub(super) fn new(applied: bool) -> Self {
        Self {
            applied,
            ..Self::default()
        }
    }

    pub(super) fn add(
        &mut self,
        item: &Item,
        product: ImportedProduct,
        stock: Stock,
        listed_max: usize,
    ) {
        let sku = &item.product.sku;
        let (mut recounted_from, mut text) = (None, String::new());
        match stock {
            Stock::Kept => {}
            Stock::Lacking => self.need_stock.add(sku, listed_max),
            Stock::Ambiguous { unshipped } => self
                .ambiguous
                .add(&format!("{unshipped} × {sku}"), listed_max),
            Stock::Outdated { seen, now } => {
                self.outdated.add(sku, listed_max);
                text = format!("not written: was {seen}, is {now}");
            }
            Stock::Counted {
                before,
                after,
                missing,
                is_new,
            } => {
                let is_below_reserved = missing > 0;
                self.below_reserved += usize::from(is_below_reserved);
                recounted_from = (after != before).then_some(before);
                if after > before && !is_new && item.exported.is_none() && !self.applied {
                    self.raised.add(sku, listed_max);
                }
                if after != before || is_below_reserved {
                    let lack = is_below_reserved.then(|| format!(" (orders lack {missing})"));
                    text = format!("{before} → {after}{}", lack.unwrap_or_default());
                }
            }
        }
        self.changed_parts.push(Parts {
            product: !product.change.is_empty(),
            recounted_from,
        });
        let is_change = recounted_from.is_some() || !product.change.is_empty();
        *match (product.created, is_change) {
            (true, _) => &mut self.created,
            (false, true) => &mut self.changed,
            (false, false) => &mut self.unchanged,
        } += 1;
        if product.created && self.new_products.len() < NEW_PRODUCTS_MAX {
            self.new_products
                .push((sku.clone(), item.product.name.clone()));
        }
        if (is_change || !text.is_empty()) && self.changes.len() < listed_max {
            self.changes.push(Change {
                sku: sku.clone(),
                created: product.created,
                row: item.row,
                product: product.change,
                stock: text,
            });
        }
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.created + self.changed > 0
    }

    /// The listed changes, then the totals and the warnings.
    pub(crate) fn draw(&self, style: TextStyle) -> String {
        let mut lines = Vec::new();
        if !self.changes.is_empty() {
            lines.push(table(&self.changes, style));
        }
        if self.created + self.changed > self.changes.len() {
            lines.push(style.dim(" … --limit ROWS lists more"));
        }
        lines.push(self.totals(style));
        let outdated = format!(
            "was edited, but its stock has changed since the export, so it is not written; export again, or empty its cell {EXPORTED:?}"
        );
        let raised = "is higher than today's stock: what was sold since it was made would be sold again; --no-stock leaves the stock alone";
        for (skus, start, end) in [
            (&self.outdated, "the count of", outdated.as_str()),
            (&self.raised, "the count of", raised),
            (
                &self.need_stock,
                "nobody can order",
                "without stock; add it with tercet stock adjust, or import a list of sku,stock",
            ),
        ] {
            if skus.count > 0 {
                lines.push(style.warn(&hanging(
                    &format!("warning: {start} {} {end}", skus.list()),
                    2,
                    style,
                )));
            }
        }
        lines.join("\n")
    }

    pub(crate) fn totals(&self, style: TextStyle) -> String {
        let Self {
            created,
            changed,
            unchanged,
            below_reserved,
            ..
        } = self;
        let totals = if self.applied {
            format!("{created} created, {changed} changed, {unchanged} unchanged")
        } else {
            format!("{created} to create, {changed} to change, {unchanged} unchanged")
        };
        if *below_reserved == 0 {
            return totals;
        }
        let warning = format!(
            "the file counts less than is reserved or sold for {below_reserved} of them: the reserved stock stays"
        );
        format!("{totals}\n{}", style.warn(&warning))
    }
}

impl Record for Change {
    const HEADINGS: &'static [&'static str] = &["SKU", "ROW", "PRODUCT", "STOCK"];
    const EMPTY: &'static str = "no changes";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.sku.clone(), Tone::Plain),
            (self.row.to_string(), Tone::Number),
            (self.product.clone(), Tone::Plain),
            (self.stock.clone(), Tone::Plain),
        ]
    }
}

impl Skus {
    fn add(&mut self, sku: &str, listed_max: usize) {
        self.count += 1;
        if self.first.len() < listed_max {
            self.first.push(sku.to_owned());
        }
    }

    pub(crate) fn list(&self) -> String {
        match self.count - self.first.len() {
            0 => self.first.join(", "),
            more => format!("{} and {more} more", self.first.join(", ")),
        }
    }
}
