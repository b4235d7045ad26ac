//! The rules for the shipping costs, taxes and discounts of an order.

use super::{
    order::{Adjustment, Line},
    violation::Violations,
};
use crate::domain::Money;

/// Three for each line.
const ADJUSTMENTS_MAX: usize = 150;
const NAME_CHARS_MAX: usize = 64;

/// `lines` are the requested SKUs and quantities.
pub(super) fn check(
    adjustments: &[Adjustment],
    lines: &[(String, i64)],
    violations: &mut Violations,
) {
    if adjustments.len() > ADJUSTMENTS_MAX {
        return violations.add("adjustments", format!("must be at most {ADJUSTMENTS_MAX}"));
    }
    let before = violations.0.len();
    for (index, adjustment) in adjustments.iter().enumerate() {
        // Those of one are enough: all would not fit into the headers of a response.
        if violations.0.len() > before {
            break;
        }
        let mut add =
            |field, rule: &str| violations.add(&format!("adjustments[{index}].{field}"), rule);
        let Adjustment {
            kind,
            name,
            amount_minor,
            sku,
        } = adjustment;
        match (kind.as_str(), *amount_minor) {
            ("SHIPPING" | "TAX", 0..) | ("DISCOUNT", ..=0) => {}
            ("SHIPPING" | "TAX", _) => add("amount_minor", "must not be negative"),
            ("DISCOUNT", _) => add("amount_minor", "must be negative for a discount"),
            _ => add("kind", "must be KIND_SHIPPING, KIND_TAX or KIND_DISCOUNT"),
        }
        if name.trim().is_empty()
            || name.chars().count() > NAME_CHARS_MAX
            || name.contains(char::is_control)
        {
            add(
                "name",
                &format!("must be one line of 1 to {NAME_CHARS_MAX} characters"),
            );
        }
        if !sku.is_empty() && lines.iter().all(|(ordered, _)| ordered != sku) {
            add("sku", "must be empty, or the SKU of a line");
        }
    }
}

/// The sum of the lines with the adjustments. Neither a line nor the order may cost less than nothing.
pub(super) fn apply(
    adjustments: &[Adjustment],
    lines: &[Line],
    sum: Money,
) -> Result<Money, String> {
    let amount = |adjustment: &Adjustment| i128::from(adjustment.amount_minor);
    for line in lines {
        let price = i128::from(line.unit_price_minor) * i128::from(line.quantity);
        let own = adjustments
            .iter()
            .filter(|adjustment| adjustment.sku == line.sku.as_str());
        if price + own.map(amount).sum::<i128>() < 0 {
            return Err(format!("the discounts of {} exceed its price", line.sku));
        }
    }
    let added: i128 = adjustments.iter().map(amount).sum();
    match i64::try_from(i128::from(sum.minor) + added) {
        Ok(minor @ 0..) => Ok(Money { minor, ..sum }),
        Ok(_) => Err("the discounts exceed the order's price".to_owned()),
        Err(_) => Err("their sum is too large".to_owned()),
    }
}
