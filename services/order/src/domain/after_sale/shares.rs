//! Splits what the card has paid into the shipping costs and a share for each unit.
//!
//! Only running sums are rounded, and a share is the difference of two. So all shares add up to the card's amount.

use std::collections::BTreeMap;

use tercet_money::card;

use crate::domain::{Line, Order};

pub(super) struct Shares<'a> {
    pub(super) shipping_minor: i64,
    /// By SKU: the line's share, and its quantity.
    lines: BTreeMap<&'a str, (i64, i64)>,
    step: i64,
}

impl<'a> Shares<'a> {
    /// A line has its own tax and discount. Those of the whole order are spread in proportion to that.
    pub(super) fn new(order: &'a Order) -> Self {
        let (shipping, others): (Vec<_>, Vec<_>) = order
            .adjustments
            .iter()
            .partition(|adjustment| adjustment.kind == "SHIPPING");
        let shipping = shipping
            .iter()
            .map(|costs| costs.amount_minor)
            .fold(0, i64::saturating_add);
        let step = card::step_minor(order.currency);
        let shipping_minor = shipping.min(order.card_minor()) / step * step;
        let price = |line: &Line| i128::from(line.unit_price_minor) * i128::from(line.quantity);
        let adjusted = |line: &Line| {
            let own = others
                .iter()
                .filter(|adjustment| adjustment.sku == line.sku.as_str());
            (price(line)
                + own
                    .map(|adjustment| i128::from(adjustment.amount_minor))
                    .sum::<i128>())
            .max(0)
        };
        let are_all_free = order.lines.iter().all(|line| adjusted(line) == 0);
        let weight = |line| {
            if are_all_free {
                price(line)
            } else {
                adjusted(line)
            }
        };
        let all = order.lines.iter().map(weight).sum();
        let mut so_far = 0;
        let up_to = |weight| part(order.card_minor() - shipping_minor, weight, all, step);
        let lines = order.lines.iter().map(|line| {
            let before = up_to(so_far);
            so_far += weight(line);
            (line.sku.as_str(), (up_to(so_far) - before, line.quantity))
        });
        Self {
            shipping_minor,
            lines: lines.collect(),
            step,
        }
    }

    /// The share of a line's first units together.
    pub(super) fn of_first(&self, sku: &str, units: i64) -> i64 {
        self.lines.get(sku).map_or(0, |&(minor, quantity)| {
            part(minor, units.into(), quantity.into(), self.step)
        })
    }
}

/// `minor` × `some` / `all`, rounded down to a multiple of `step` unless it is the whole.
fn part(minor: i64, some: i128, all: i128, step: i64) -> i64 {
    if some >= all {
        return minor;
    }
    i64::try_from(i128::from(minor).saturating_mul(some) / all).unwrap_or(minor) / step * step
}
