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

/// From the last row with a title. Some shops leave out the title and the status of a product's further variants.
#[derive(Debug, Default)]
pub(super) struct Parent {
    title: String,
    status: String,
}

pub(super) fn listing(row: &Row<'_>, parent: &mut Parent) -> Listing {
    let mut listing = cells(row);
    let mut status = row.value(Column::Published).to_lowercase();
    if !row.has(Column::Name) || !row.value(Column::Name).is_empty() {
        parent.title = row
            .texts(Column::Name)
            .into_iter()
            .next()
            .unwrap_or_default();
        parent.status.clone_from(&status);
    } else {
        if status.is_empty() {
            status.clone_from(&parent.status);
        }
        // A row without any name is a mistake, which the check names.
        if let Some(variant) = &mut listing.name
            && !variant.is_empty()
            && !parent.title.is_empty()
        {
            *variant = format!("{} - {variant}", parent.title);
        }
    }
    listing.is_for_sale = !NOT_PUBLISHED.contains(&status.as_str());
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
