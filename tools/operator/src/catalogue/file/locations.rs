//! Stock at several locations, in rows or in columns. Tercet has one count for each SKU.

use std::collections::HashSet;

use tercet_reconcile::sorter::Sorter;
use tercet_spreadsheet::Cell;

use super::{
    columns::Column,
    findings::{Problems, Remark},
    listing::{Listing, Parser},
    row::Row,
    shopify::is_not_stocked,
};

/// One for each column of stock, which is then its location.
pub(super) fn of_row(listing: Listing, row: &Row<'_>) -> Vec<Listing> {
    if row.values(Column::Stock).nth(1).is_none() {
        return vec![listing];
    }
    let at = |(location, stock): (&str, String)| Listing {
        location: location.to_owned(),
        stock: if is_not_stocked(&stock) {
            String::new()
        } else {
            stock
        },
        ..listing.clone()
    };
    row.values(Column::Stock).map(at).collect()
}

/// Merges the listings that differ only in their location and their count. Others remain, as duplicates.
pub(super) fn sum(
    listings: &Sorter<Listing>,
    parser: &Parser,
    problems: &mut Problems,
) -> anyhow::Result<Sorter<Listing>> {
    let (mut summed, mut sorted) = (Sorter::new(), listings.sorted().peekable());
    while let Some(mut first) = sorted.next().transpose()? {
        let mut locations = HashSet::from([first.location.clone()]);
        while let Some(Ok(next)) = sorted.next_if(|it| {
            it.as_ref()
                .is_ok_and(|it| it.is_same_product(&first) && !locations.contains(&it.location))
        }) {
            let [one, other] = [&first, &next].map(|it| {
                let cell = Cell::new(it.row, parser.header.name(Column::Stock), &it.stock);
                let count = (!it.stock.is_empty()).then(|| parser.numbers.count(cell));
                count?.map_err(|problem| problems.add(it.row, problem)).ok()
            });
            let sum = one.into_iter().chain(other).reduce(i64::saturating_add);
            first.stock = sum.map(|it| it.to_string()).unwrap_or_default();
            for remark in next.remarks.into_iter().chain([Remark::Summed]) {
                if !first.remarks.contains(&remark) {
                    first.remarks.push(remark);
                }
            }
            locations.insert(next.location);
        }
        summed.push(first)?;
    }
    Ok(summed)
}
