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
pub struct Link {
    /// From 1. The highest counts, so a recovery cannot bring an earlier link back.
    pub number: u32,
    /// By replacement.
    pub paid_minor: BTreeMap<Uuid, i64>,
    /// By replacement: its units that had come back before. The amount is for its other units.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub returned_units: BTreeMap<Uuid, i64>,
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
pub struct Replacement {
    pub units: i64,
    /// Those that the customer has, or will get.
    pub kept_units: i64,
    /// Of all units, by the catalogue.
    pub price_minor: i64,
}

impl Replacement {
    /// `sale` is that of the replacement, and `None` if that is cancelled.
    pub fn new(ordered: &Units, price_minor: i64, sale: Option<&AfterSale>) -> Self {
        let units = ordered.values().sum();
        Self {
            units,
            kept_units: sale.map_or(0, |sale| units - units_of(sale.completed_returns())),
            price_minor,
        }
    }

    /// Whether it is cancelled, or any of it came back.
    pub fn has_failed(&self) -> bool {
        self.kept_units < self.units
    }

    /// Those that came back, if the customer has others.
    pub fn partly_returned_units(&self) -> Option<i64> {
        (self.has_failed() && self.kept_units > 0).then_some(self.units - self.kept_units)
    }
}

/// A replacement has failed, and an operator must act.
#[derive(Clone, Debug, PartialEq, Eq)]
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
        let due = found.failed_minor + found.refunded_minor - self.withdrawn_minor;
        let has_failed = self.replacements.values().any(Replacement::has_failed);
        let is_in_doubt = found
            .unknown
            .iter()
            .any(|taken| has_failed || taken.link.is_some());
        if is_in_doubt && due + found.unknown_minor() > 0 {
            let returns = found.unknown.into_iter().cloned();
            return Some(FailedExchange::Unknown(returns.collect()));
        }
        (due > 0).then_some(FailedExchange::Due(due))
    }

    fn deductions(&self) -> Deductions<'_> {
        let mut found = Deductions::default();
        let have_all_failed = !self.replacements.is_empty()
            && !self.is_replaced()
            && !self.replacements.keys().any(|id| self.is_paid_for(id));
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

    /// What the link has paid for goods that the customer lacks, or `None` if the shop must state that.
    fn failed_minor(&self, link: &Link) -> Option<i64> {
        let mut failed_minor = 0;
        for (id, minor) in &link.paid_minor {
            // A restore can lose a replacement together with its events.
            match self.replacements.get(id).filter(|new| new.kept_units > 0) {
                None => failed_minor += minor,
                Some(new)
                    if new.partly_returned_units().as_ref() == link.returned_units.get(id) => {}
                // The link has no amount for a part.
                Some(_) => return None,
            }
        }
        // Goods that no return pays for may have been sent in place of the failed ones.
        let is_unpaid =
            |(id, new): (&Uuid, &Replacement)| new.kept_units > 0 && !self.is_paid_for(id);
        (failed_minor == 0 || !self.replacements.iter().any(is_unpaid)).then_some(failed_minor)
    }

    fn is_paid_for(&self, replacement: &Uuid) -> bool {
        let mut links = self
            .accepted_returns()
            .filter_map(|taken| taken.link.as_ref());
        links.any(|link| link.paid_minor.contains_key(replacement))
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
