//! What returns pay for replacements, and what is due if one of those fails.
//!
//! A return may refund less than its share. Its [`Link`] says what that *deduction* is for. Without one it could pay
//! for any replacement or be a fee, so no amount is computed from it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{AfterSale, Return, Units};

/// What a return's deduction is for, as the shop has stated it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Link {
    /// From 1. The highest counts, so a recovery cannot bring an earlier link back.
    pub number: u32,
    /// By replacement.
    pub paid_minor: BTreeMap<Uuid, i64>,
    /// The rest goes back by another refund, such as an operator's. Otherwise it is a fee.
    pub is_rest_refunded: bool,
}

impl Link {
    pub fn total_minor(&self) -> i64 {
        self.paid_minor
            .values()
            .copied()
            .fold(0, i64::saturating_add)
    }
}

/// A free order, as the order that pays for it knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Replacement {
    pub units: i64,
    /// Those that the customer has, or will get.
    pub kept_units: i64,
    /// Of all units, by the catalogue.
    pub price_minor: i64,
    /// Of the units that came back, if others did not. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    returned_price_minor: Option<i64>,
}

impl Replacement {
    /// `sale` is that of the replacement, and `None` if that is cancelled.
    pub fn new(ordered: &Units, price_minor: i64, sale: Option<&AfterSale>) -> Self {
        let units = ordered.values().sum();
        Self {
            units,
            kept_units: sale.map_or(0, |sale| units - units_of(sale.completed_returns())),
            price_minor,
            returned_price_minor: None,
        }
    }

    /// Like [`new`](Self::new), with the price of one unit of each SKU.
    pub fn priced(
        ordered: &Units,
        prices: &BTreeMap<String, i64>,
        sale: Option<&AfterSale>,
    ) -> Self {
        let price = |(sku, units): (&String, &i64)| units * prices.get(sku).unwrap_or(&0);
        let mut new = Self::new(ordered, ordered.iter().map(price).sum(), sale);
        if let Some(sale) = sale.filter(|_| new.has_failed() && new.kept_units > 0) {
            let returned = sale.completed_returns().flat_map(|taken| &taken.lines);
            new.returned_price_minor = Some(returned.map(price).sum());
        }
        new
    }

    /// Whether it is cancelled, or any of it came back.
    pub fn has_failed(&self) -> bool {
        self.kept_units < self.units
    }

    /// The part of `paid_minor` for the goods that the customer lacks. It is split by their prices, as an order's total is.
    fn failed_minor(&self, paid_minor: i64) -> Option<i64> {
        match self.kept_units {
            0 => Some(paid_minor),
            _ if !self.has_failed() => Some(0),
            _ => {
                let part = i128::from(paid_minor) * i128::from(self.returned_price_minor?);
                part.checked_div(self.price_minor.into())?.try_into().ok()
            }
        }
    }
}

/// A replacement has failed, and an operator must act.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailedExchange {
    /// The customer has so many minor units neither as goods nor as money.
    Due(i64),
    /// The deductions of these returns may have paid for it.
    Unknown(Vec<Return>),
}

/// The deductions of an order's completed returns, by what they are for.
#[derive(Default)]
struct Deductions<'a> {
    /// For goods of replacements that the customer lacks.
    failed_minor: i64,
    refunded_minor: i64,
    fees_minor: i64,
    unknown: Vec<&'a Return>,
}

impl Deductions<'_> {
    fn unknown_minor(&self) -> i64 {
        self.unknown.iter().map(|taken| taken.deducted_minor).sum()
    }
}

impl AfterSale {
    /// Whether the customer has goods of a replacement, or will get them.
    pub fn is_replaced(&self) -> bool {
        self.replacements.values().any(|new| new.kept_units > 0)
    }

    /// Whether returns refund all `ordered` units, so that none is left that can pay for a replacement.
    pub fn refunds_all(&self, ordered: &Units) -> bool {
        let refunding = self.accepted_returns().filter(|taken| {
            let paid = taken.link.as_ref().map(Link::total_minor);
            taken.share_minor() > 0 && paid.unwrap_or(taken.deducted_minor) == 0
        });
        units_of(refunding) >= ordered.values().sum()
    }

    /// The withdrawn money for which no return has refunded less. What may pay for a replacement accounts for none.
    pub fn unaccounted_minor(&self) -> i64 {
        let found = self.deductions();
        let mut free = found.failed_minor + found.refunded_minor + found.fees_minor;
        if !self.is_replaced() {
            free += found.unknown_minor();
        }
        (self.withdrawn_minor - free).max(0)
    }

    /// Whether a link could lower [`unaccounted_minor`](Self::unaccounted_minor).
    pub(super) fn may_account_for_more(&self) -> bool {
        self.is_replaced() && !self.deductions().unknown.is_empty()
    }

    /// `None` also if enough money has gone back, whatever the unknown deductions are for.
    pub fn failed_exchange(&self) -> Option<FailedExchange> {
        let found = self.deductions();
        let due = found.failed_minor - (self.withdrawn_minor - found.refunded_minor).max(0);
        let is_in_doubt = !found.unknown.is_empty()
            && self.replacements.values().any(Replacement::has_failed)
            && !self.is_sent_again();
        if is_in_doubt && due + found.unknown_minor() > 0 {
            let returns = found.unknown.into_iter().cloned();
            return Some(FailedExchange::Unknown(returns.collect()));
        }
        (due > 0).then_some(FailedExchange::Due(due))
    }

    fn deductions(&self) -> Deductions<'_> {
        let mut found = Deductions::default();
        let have_all_failed = !self.replacements.is_empty() && !self.is_replaced();
        for taken in self.deducting_returns() {
            match taken
                .link
                .as_ref()
                .map(|link| (link, self.failed_minor(link)))
            {
                Some((link, Some(failed_minor))) => {
                    found.failed_minor += failed_minor;
                    let rest_minor = taken.deducted_minor - link.total_minor();
                    if link.is_rest_refunded {
                        found.refunded_minor += rest_minor;
                    } else {
                        found.fees_minor += rest_minor;
                    }
                }
                // The customer has got nothing for these goods, whichever replacement was meant.
                None if taken.amount_minor == 0 && have_all_failed => {
                    found.failed_minor += taken.deducted_minor;
                }
                _ => found.unknown.push(taken),
            }
        }
        found
    }

    fn failed_minor(&self, link: &Link) -> Option<i64> {
        let parts = link.paid_minor.iter().map(|(id, &minor)| {
            // A restore can lose a replacement together with its events.
            let new = self.replacements.get(id);
            new.map_or(Some(minor), |new| new.failed_minor(minor))
        });
        parts.sum()
    }

    /// The order's only exchange was tried again with equal goods, so it does not matter which attempt was meant.
    fn is_sent_again(&self) -> bool {
        let mut attempts = self.replacements.values();
        attempts.next_back().is_some_and(|last| {
            self.deducting_returns().count() == 1
                && !last.has_failed()
                && last.units >= units_of(self.deducting_returns())
                && attempts
                    .all(|new| (new.units, new.price_minor) == (last.units, last.price_minor))
        })
    }

    fn deducting_returns(&self) -> impl Iterator<Item = &Return> {
        self.completed_returns()
            .filter(|taken| taken.deducted_minor > 0)
    }
}

fn units_of<'a>(returns: impl Iterator<Item = &'a Return>) -> i64 {
    returns.flat_map(|taken| taken.lines.values()).sum()
}

#[cfg(test)]
mod tests;
