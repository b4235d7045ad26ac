//! Rows that other shops allow and Tercet does not: no SKU, any SKU or a shared one, no price, and stock below zero.

use std::mem;

use sha2::{Digest as _, Sha256};
use tercet_contracts::catalogue::{SKU_LENGTH_MAX, is_sku};
use tercet_reconcile::sorter::Sorter;

use super::{
    findings::{Remark, Remarks},
    listing::{Listing, is_rounded_number},
};

const HASH_BYTES: usize = 4;

/// Nothing if it has no price. `identity` names the product in its shop, in case it has no SKU.
pub(super) fn adapt(
    mut listing: Listing,
    identity: &[String],
    remarks: &mut Remarks,
) -> Option<Listing> {
    if listing.is_for_sale && listing.price.as_deref().is_some_and(is_zero) {
        return remarks.skip(listing.row, Remark::NoPrice);
    }
    listing.derived_sku = derive_sku(identity);
    if listing.sku.is_empty() && !identity.is_empty() {
        listing.remarks.push(Remark::DerivedSku);
        listing.sku.clone_from(&listing.derived_sku);
    } else if !(listing.sku.is_empty() || is_sku(&listing.sku) || is_rounded_number(&listing.sku)) {
        listing.remarks.push(Remark::ReplacedSku);
        listing.sku = derive_sku(&[listing.sku]);
    }
    Some(listing)
}

/// A shop that sells a product without stock says nothing about it by 0 or less.
pub(super) fn sell_without_stock(listing: &mut Listing, remark: Remark) {
    if !listing.stock.is_empty() && (is_zero(&listing.stock) || listing.stock.starts_with('-')) {
        listing.stock.clear();
        listing.remarks.push(remark);
    }
}

fn is_zero(number: &str) -> bool {
    number.chars().all(|it| "0.,".contains(it))
}

/// Gives each of the rows that share a SKU its derived one. None keeps it, so that the order of the rows does not matter.
/// Stock below zero becomes 0 only here, after the locations were summed.
pub(super) fn finish(listings: &Sorter<Listing>) -> anyhow::Result<Sorter<Listing>> {
    let (mut separated, mut previous) = (Sorter::new(), String::new());
    let mut sorted = listings.sorted().peekable();
    while let Some(mut listing) = sorted.next().transpose()? {
        let is_next = matches!(sorted.peek(), Some(Ok(next)) if next.sku == listing.sku);
        let is_shared = mem::replace(&mut previous, listing.sku.clone()) == listing.sku || is_next;
        if is_shared && !listing.derived_sku.is_empty() && !is_rounded_number(&listing.sku) {
            listing.remarks.push(Remark::SharedSku);
            listing.sku.clone_from(&listing.derived_sku);
        }
        if listing.stock.starts_with('-') {
            listing.remarks.push(Remark::NegativeStock);
            "0".clone_into(&mut listing.stock);
        }
        separated.push(listing)?;
    }
    Ok(separated)
}

/// `blue-shirt` and `X Large` as `BLUE-SHIRT.X_LARGE`. It depends on nothing else in the file, so every export gives a
/// product the same SKU. **Changing this rule would duplicate the products of earlier imports.**
///
/// If characters must be dropped, a hash of the parts keeps different products apart.
fn derive_sku(parts: &[String]) -> String {
    let is_kept = |it: char| it.is_ascii_alphanumeric() || matches!(it, '-' | ' ');
    let spell = |part: &String| {
        let part = part.replace(|it| !is_kept(it), "");
        part.to_ascii_uppercase().replace(' ', "_")
    };
    let mut sku = parts.iter().map(spell).collect::<Vec<_>>().join(".");
    if sku.len() <= SKU_LENGTH_MAX && parts.iter().all(|it| it.chars().all(is_kept)) {
        return sku;
    }
    let hash = Sha256::digest(parts.join("\n"));
    let hash = hash.iter().take(HASH_BYTES);
    let hash = hash.fold(0_u32, |sum, byte| sum << 8 | u32::from(*byte));
    sku.truncate(SKU_LENGTH_MAX - 2 * HASH_BYTES - 1);
    let sku = format!("{sku}-{hash:08X}");
    sku.trim_start_matches(['-', '.', '_']).to_owned()
}
