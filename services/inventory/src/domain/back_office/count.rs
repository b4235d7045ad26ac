//! A count of stock: the units that are there, not a change of them.

use super::super::{AdjustmentId, Sku, StockLevel};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) sku: Sku,
    /// Reserved units included.
    pub(crate) on_hand: i64,
    /// With another stock on hand than this, the count is outdated and changes nothing.
    pub(crate) expected: Option<i64>,
}

/// The effect of a count on the stock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Counted {
    pub(crate) sku: Sku,
    pub(crate) before: i64,
    pub(crate) after: i64,
    /// Set once the difference is in the journal.
    pub(crate) adjustment_id: Option<AdjustmentId>,
}

impl Count {
    /// Reserved units are promised to orders, so they stay even if fewer were counted.
    pub(crate) fn against(&self, level: Option<&StockLevel>) -> Counted {
        let before = level.map_or(0, |level| level.on_hand);
        let reserved = level.map_or(0, |level| level.reserved);
        Counted {
            sku: self.sku.clone(),
            before,
            after: if self.expected.is_some_and(|expected| expected != before) {
                before
            } else {
                self.on_hand.max(reserved)
            },
            adjustment_id: None,
        }
    }
}

impl Counted {
    pub(crate) fn difference(&self) -> i64 {
        self.after - self.before
    }
}
