//! WooCommerce's product export. Each variation has a row with its own price and status. It is on sale only if its
//! parent is too, whose row may come later.

use std::collections::HashMap;

use tercet_spreadsheet::Problem;

use super::{
    columns::Column,
    findings::{Remark, Remarks},
    listing::Listing,
    plain,
    row::Row,
    shop,
};

/// Whether each is published, by both names that a variation may have for it: its SKU, and `id:` with its id.
#[derive(Debug, Default)]
pub(super) struct Parents(HashMap<String, bool>);

impl Parents {
    pub(super) fn listing(
        &mut self,
        row: &Row<'_>,
        remarks: &mut Remarks,
    ) -> Result<Option<Listing>, Problem> {
        let (mut listing, id) = (plain::cells(row), row.value(Column::Id));
        // The type may be followed by `downloadable` and `virtual`.
        let types = row.value(Column::Type).to_lowercase();
        match types.split(',').next().unwrap_or_default() {
            "" | "simple" => {}
            "variation" => listing.parent = row.value(Column::Parent),
            "variable" | "grouped" => {
                let is_published = is_published(row)?;
                self.0
                    .extend([listing.sku, format!("id:{id}")].map(|it| (it, is_published)));
                return Ok(remarks.skip(row.number(), Remark::Parent));
            }
            _ => return Ok(remarks.skip(row.number(), Remark::OtherType)),
        }
        listing.is_for_sale = is_published(row)?;
        listing.name = Some(name(row, types.starts_with("variation")));
        // The variations share one count, which belongs to none of them.
        if listing.stock == "parent" {
            listing.stock.clear();
        }
        if matches!(row.value(Column::Backorders).as_str(), "1" | "notify") {
            shop::sell_without_stock(&mut listing, Remark::Backorders);
        } else if listing.stock.is_empty() && row.value(Column::InStock) == "0" {
            "0".clone_into(&mut listing.stock);
            listing.remarks.push(Remark::OutOfStock);
        }
        let sale_price = row.value(Column::SalePrice);
        let is_scheduled = [Column::SaleStarts, Column::SaleEnds]
            .iter()
            .any(|it| !row.value(*it).is_empty());
        if !sale_price.is_empty() && is_scheduled {
            listing.remarks.push(Remark::ScheduledSale);
        } else if !sale_price.is_empty() {
            listing.remarks.push(Remark::Sale);
            (listing.price, listing.price_column) = (Some(sale_price), Column::SalePrice);
        }
        let identity = (!id.is_empty()).then(|| format!("WC-{id}"));
        Ok(shop::adapt(listing, identity.as_slice(), remarks))
    }

    /// After all rows were read.
    pub(super) fn pass_on_status(&self, listing: &mut Listing) {
        match self.0.get(&listing.parent) {
            _ if listing.parent.is_empty() => {}
            Some(is_published) => listing.is_for_sale &= is_published,
            None => listing.remarks.push(Remark::NoParent),
        }
    }
}

fn is_published(row: &Row<'_>) -> Result<bool, Problem> {
    match row.value(Column::Published).to_lowercase().as_str() {
        "" | "1" | "true" => Ok(true),
        // Private, draft or scheduled, pending.
        "0" | "-1" | "2" | "false" => Ok(false),
        _ => Err(row.problem(Column::Published, "is not a status", "write 1 or 0")),
    }
}

/// WooCommerce leaves a variation's attributes out of its name if there are three or more.
fn name(row: &Row<'_>, is_variation: bool) -> String {
    let plain = |text: &str| text.replace("&amp;", "&").replace("\\,", ",");
    let name = plain(&row.text(Column::Name));
    let values: Vec<String> = row
        .texts(Column::Attribute)
        .iter()
        .map(|it| plain(it))
        .collect();
    let own = name.split_once(" - ").map_or("", |(_, it)| it);
    if !is_variation || values.iter().all(|it| own.contains(it)) {
        return name;
    }
    format!("{name} - {}", values.join(", "))
}
