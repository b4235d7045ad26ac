//! A product as operators see it.

use serde::Serialize;
use tercet_contracts::catalogue::v1 as pb;

use super::money;
use crate::screen::{Record, Tone};

/// [`ProductView`](super::ProductView) with the product's state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CatalogueView {
    pub sku: String,
    pub name: String,
    pub currency: String,
    pub unit_price_minor: i64,
    pub retired: bool,
}

impl From<pb::Product> for CatalogueView {
    fn from(product: pb::Product) -> Self {
        Self {
            retired: product.retired(),
            sku: product.sku,
            name: product.name,
            currency: product.currency,
            unit_price_minor: product.unit_price_minor,
        }
    }
}

impl Record for CatalogueView {
    const HEADINGS: &'static [&'static str] = &["SKU", "NAME", "PRICE", "STATE"];
    const EMPTY: &'static str = "no products: tercet product import FILE";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (state, tone) = if self.retired {
            ("RETIRED", Tone::Dim)
        } else {
            ("ACTIVE", Tone::Good)
        };
        vec![
            (self.sku.clone(), Tone::Plain),
            (self.name.clone(), Tone::Plain),
            (money(self.unit_price_minor, &self.currency), Tone::Number),
            (state.to_owned(), tone),
        ]
    }
}
