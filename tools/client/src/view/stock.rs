//! The stock of one SKU.

use tercet_contracts::inventory::v1 as pb;

use super::declare::view;
use crate::screen::{Record, Tone};

view! {
    pub struct StockView from stock: pb::Stock {
        sku: String,
        /// Reserved stock included.
        on_hand: i64,
        /// By pending orders.
        reserved: i64,
        /// The quantity that can be ordered.
        available: i64,
        /// Sold and not yet shipped, so not on hand. Unknown without order-service.
        #[serde(skip_serializing_if = "Option::is_none")]
        unshipped: Option<i64> = None,
        /// Of a hot SKU: how many shards it has.
        #[serde(skip_serializing_if = "Option::is_none")]
        shards: Option<i32> = (stock.shards > 0).then_some(stock.shards),
    }
}

impl Record for StockView {
    const HEADINGS: &'static [&'static str] = &[
        "SKU",
        "ON HAND",
        "RESERVED",
        "AVAILABLE",
        "UNSHIPPED",
        "SHARDS",
    ];
    const EMPTY: &'static str = "no stock: tercet stock adjust SKU +10 --reason \"delivery\"";

    fn cells(&self) -> Vec<(String, Tone)> {
        let number = |number: String| (number, Tone::Number);
        vec![
            (self.sku.clone(), Tone::Plain),
            number(self.on_hand.to_string()),
            number(self.reserved.to_string()),
            number(self.available.to_string()),
            number(
                self.unshipped
                    .map_or("?".to_owned(), |units| units.to_string()),
            ),
            number(self.shards.map(|it| it.to_string()).unwrap_or_default()),
        ]
    }
}
