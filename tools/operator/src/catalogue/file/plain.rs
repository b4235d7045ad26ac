//! A plain list: each row is a product, or its stock at one location.

use super::{columns::Column, findings::Remark, listing::Listing, row::Row};

/// How shops say that a product is not on sale. 2 is Magento's.
const NOT_PUBLISHED: &[&str] = &[
    "-1",
    "0",
    "2",
    "n",
    "no",
    "false",
    "draft",
    "archived",
    "disabled",
    "inactive",
    "hidden",
    "private",
    "unpublished",
];

/// Some shops give a product's status only in its first row. `is_hidden` carries it to the further variants.
pub(super) fn listing(row: &Row<'_>, is_hidden: &mut bool) -> Listing {
    let mut listing = cells(row);
    let status = row.value(Column::Published).to_lowercase();
    if !status.is_empty() || !row.continues_product() {
        *is_hidden = NOT_PUBLISHED.contains(&status.as_str());
    }
    listing.is_for_sale = !*is_hidden;
    if row
        .value(Column::SalePrice)
        .contains(|it| matches!(it, '1'..='9'))
    {
        listing.remarks.push(Remark::UnusedSale);
    }
    listing
}

/// What means the same in every format.
pub(super) fn cells(row: &Row<'_>) -> Listing {
    Listing {
        row: row.number(),
        sku: row.value(Column::Sku),
        derived_sku: String::new(),
        name: row.has(Column::Name).then(|| row.text(Column::Name)),
        price: row.has(Column::Price).then(|| row.value(Column::Price)),
        price_column: Column::Price,
        currency: row.value(Column::Currency),
        stock: row.value(Column::Stock),
        exported: row.value(Column::Exported),
        location: row.value(Column::Location),
        retired: row.value(Column::Retired),
        is_for_sale: true,
        parent: String::new(),
        remarks: Vec::new(),
    }
}
