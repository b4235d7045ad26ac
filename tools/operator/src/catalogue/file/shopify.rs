//! Shopify's exports of products and of inventory. The rows of a product share its handle, and only the first has its title and status.
//! Each variant is a product here. Further images have rows of their own.

use tercet_spreadsheet::Problem;

use super::{
    columns::Column,
    findings::{Remark, Remarks},
    listing::Listing,
    plain,
    row::Row,
    shop,
};

const OPTIONS: [Column; 3] = [Column::Option1, Column::Option2, Column::Option3];
/// The option of a product without variants.
const NO_OPTION: &str = "Default Title";

/// From the first row of a product.
#[derive(Debug, Default)]
pub(super) struct Parent {
    handle: String,
    title: String,
    is_for_sale: bool,
}

impl Parent {
    pub(super) fn listing(
        &mut self,
        row: &Row<'_>,
        remarks: &mut Remarks,
    ) -> Result<Option<Listing>, Problem> {
        let (mut listing, handle, title) = (
            plain::cells(row),
            row.value(Column::Handle),
            row.text(Column::Name),
        );
        if !title.is_empty() && (handle != self.handle || handle.is_empty()) {
            *self = Self {
                handle: handle.clone(),
                title: title.clone(),
                is_for_sale: is_for_sale(row),
            };
        }
        let options = OPTIONS.map(|it| row.text(it));
        if options
            .iter()
            .chain([&title, &listing.sku])
            .chain(&listing.price)
            .all(String::is_empty)
        {
            return Ok(remarks.skip(row.number(), Remark::Image));
        }
        if handle != self.handle || self.title.is_empty() {
            let remedy = "keep the rows of a product together, below the one with its title";
            return Err(row.problem(Column::Handle, "has no title", remedy));
        }
        let options = chosen_options(row);
        let name = match options.join(" / ") {
            variant if variant.is_empty() => self.title.clone(),
            variant => format!("{} - {variant}", self.title),
        };
        // Shopify's own import makes a missing handle from the title.
        let product = if handle.is_empty() {
            &self.title
        } else {
            &handle
        };
        let identity = [vec![product.clone()], options].concat();
        (listing.name, listing.is_for_sale) = (Some(name), self.is_for_sale);
        if row.has(Column::Tracker) && row.value(Column::Tracker).is_empty() {
            shop::sell_without_stock(&mut listing, Remark::Untracked);
            // Any other number is never updated, so it serves only as a new product's first count.
            if !listing.stock.is_empty() {
                listing.exported.clone_from(&listing.stock);
                listing.remarks.push(Remark::Untracked);
            }
        } else if matches!(
            row.value(Column::Backorders).to_lowercase().as_str(),
            "continue" | "true"
        ) {
            shop::sell_without_stock(&mut listing, Remark::Backorders);
        }
        Ok(shop::adapt(listing, &identity, remarks))
    }
}

/// A variant at one location. Tercet's stock on hand no longer has what is sold, so it is Shopify's `Available`.
pub(super) fn inventory(row: &Row<'_>, remarks: &mut Remarks) -> Result<Option<Listing>, Problem> {
    let mut listing = plain::cells(row);
    let count = |column| match row.value(column) {
        text if is_not_stocked(&text) => Ok(None),
        text => text
            .parse::<i32>()
            .map(|it| Some(i64::from(it)))
            .map_err(|_| row.problem(column, "is not a whole number", "write a number such as 12")),
    };
    let (available, on_hand) = (count(Column::Stock)?, count(Column::OnHand)?);
    let unavailable = on_hand.zip(available).map_or(0, |(all, free)| all - free);
    if unavailable != 0 {
        listing.remarks.push(Remark::Unavailable);
    }
    let count = count(Column::NewOnHand)?
        .map(|it| it - unavailable)
        .or(available);
    listing.stock = count.map(|it| it.to_string()).unwrap_or_default();
    let identity = [vec![row.value(Column::Handle)], chosen_options(row)].concat();
    Ok(shop::adapt(listing, &identity, remarks))
}

pub(super) fn is_not_stocked(count: &str) -> bool {
    count.is_empty() || count.eq_ignore_ascii_case("not stocked")
}

fn chosen_options(row: &Row<'_>) -> Vec<String> {
    let options = OPTIONS.into_iter().map(|it| row.text(it));
    options
        .filter(|it| !it.is_empty() && it != NO_OPTION)
        .collect()
}

/// `Published` is only about Shopify's own storefront, so it counts only in old exports, which have no status.
fn is_for_sale(row: &Row<'_>) -> bool {
    match row.value(Column::Status).to_lowercase().as_str() {
        "" => !row.value(Column::Published).eq_ignore_ascii_case("false"),
        status => !matches!(status, "draft" | "archived"),
    }
}
