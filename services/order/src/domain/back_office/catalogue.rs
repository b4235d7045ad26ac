//! Operators' edits of products.

use crate::domain::{Money, Product, Sku};

/// A product, and whether it can be ordered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) product: Product,
    pub(crate) is_retired: bool,
}

/// Every edit states values, not differences, so repeating it changes nothing.
#[derive(Clone, Debug)]
pub(crate) enum Edit {
    Create(Entry),
    Update {
        sku: Sku,
        name: Option<String>,
        unit_price: Option<Money>,
    },
    Retire(Sku),
    Restore(Sku),
    /// Creates or updates. Without `is_retired`, an existing product keeps its state.
    Import {
        product: Product,
        is_retired: Option<bool>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("product {0} does not exist")]
    NotFound(Sku),
    #[error("product {0} already exists with other values")]
    Exists(Sku),
}

/// The result of an edit.
#[derive(Clone, Debug)]
pub(crate) struct Edited {
    pub(crate) before: Option<Entry>,
    pub(crate) after: Entry,
    /// For the audit log.
    pub(crate) action: &'static str,
}

impl Edit {
    pub(crate) fn sku(&self) -> &Sku {
        match self {
            Self::Create(Entry { product, .. }) | Self::Import { product, .. } => &product.sku,
            Self::Update { sku, .. } | Self::Retire(sku) | Self::Restore(sku) => sku,
        }
    }

    pub(crate) fn apply(self, before: Option<Entry>) -> Result<Edited, Refusal> {
        let existing = |sku| before.clone().ok_or(Refusal::NotFound(sku));
        let with_state = |sku, is_retired| {
            existing(sku).map(|entry| Entry {
                is_retired,
                ..entry
            })
        };
        let (action, after) = match self {
            Self::Create(new) if before.as_ref().is_some_and(|old| *old != new) => {
                return Err(Refusal::Exists(new.product.sku));
            }
            Self::Create(new) => ("CREATE_PRODUCT", new),
            Self::Update {
                sku,
                name,
                unit_price,
            } => {
                let mut entry = existing(sku)?;
                entry.product.name = name.unwrap_or(entry.product.name);
                entry.product.unit_price = unit_price.unwrap_or(entry.product.unit_price);
                ("UPDATE_PRODUCT", entry)
            }
            Self::Retire(sku) => ("RETIRE_PRODUCT", with_state(sku, true)?),
            Self::Restore(sku) => ("RESTORE_PRODUCT", with_state(sku, false)?),
            Self::Import {
                product,
                is_retired,
            } => {
                let was_retired = before.as_ref().is_some_and(|old| old.is_retired);
                let is_retired = is_retired.unwrap_or(was_retired);
                (
                    "IMPORT_PRODUCT",
                    Entry {
                        product,
                        is_retired,
                    },
                )
            }
        };
        Ok(Edited {
            before,
            after,
            action,
        })
    }
}

impl Edited {
    pub(crate) fn is_change(&self) -> bool {
        self.before.as_ref() != Some(&self.after)
    }

    /// The changes, such as `price: 8.90 EUR → 9.50 EUR`. Empty if there is none.
    pub(crate) fn describe(&self) -> String {
        let new = &self.after.product;
        let is_retired = self.after.is_retired;
        let Some(before) = &self.before else {
            let state = if is_retired { ", retired" } else { "" };
            return format!("created: {}, {}{state}", new.name, new.unit_price);
        };
        let old = &before.product;
        let mut parts = Vec::new();
        if before.is_retired != is_retired {
            parts.push(if is_retired { "retired" } else { "restored" }.to_owned());
        }
        if old.unit_price != new.unit_price {
            parts.push(format!("price: {} → {}", old.unit_price, new.unit_price));
        }
        if old.name != new.name {
            parts.push(format!("name: {} → {}", old.name, new.name));
        }
        parts.join("; ")
    }
}
