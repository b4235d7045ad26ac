//! What a shop says about an order beside its lines and its card.

use serde::{Deserialize, Serialize};
use tercet_money::card;

use super::violation::Violations;
use crate::layers::domain::{AfterSale, Money, NewOrder, PricedLine};

/// Three for each line.
const ADJUSTMENTS_MAX: usize = 150;
const NAME_CHARS_MAX: usize = 64;

/// As requested.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Terms {
    #[serde(flatten)]
    pub(crate) details: Details,
    pub(crate) return_url: String,
    pub(crate) expected_total_minor: Option<i64>,
    /// It needs no card.
    #[serde(skip)]
    pub(crate) is_quote: bool,
}

/// What is stored with an order, beside the fields of its released type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Details {
    /// Of the lines' products, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) names: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) adjustments: Vec<Adjustment>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) reference: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) customer_present: bool,
    /// The only part that changes. It has a column of its own.
    #[serde(skip)]
    pub(crate) after_sale: AfterSale,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Adjustment {
    /// SHIPPING, TAX or DISCOUNT.
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) amount_minor: i64,
    /// Empty for the whole order.
    pub(crate) sku: String,
}

/// The order is valid, and costs something else than the customer has seen.
#[derive(Debug, thiserror::Error)]
#[error("the total is {}, not {expected}; nothing was ordered", order.total)]
pub(crate) struct TotalMismatch {
    pub(crate) order: NewOrder,
    pub(crate) expected: Money,
}

impl Terms {
    /// `lines` are the requested SKUs and quantities.
    pub(super) fn check(&self, lines: &[(String, i64)], violations: &mut Violations) {
        violations.take("reference", card::check_reference(&self.details.reference));
        if !self.return_url.is_empty() {
            violations.take("return_url", card::check_return_url(&self.return_url));
            if !self.details.customer_present {
                violations.add("return_url", "needs customer_present");
            }
        }
        if self.details.adjustments.len() > ADJUSTMENTS_MAX {
            return violations.add("adjustments", format!("must be at most {ADJUSTMENTS_MAX}"));
        }
        let before = violations.0.len();
        for (index, it) in self.details.adjustments.iter().enumerate() {
            // Those of one are enough: all would not fit into the headers of a response.
            if violations.0.len() > before {
                break;
            }
            let mut add =
                |field, rule: &str| violations.add(&format!("adjustments[{index}].{field}"), rule);
            match (it.kind.as_str(), it.amount_minor) {
                ("SHIPPING" | "TAX", 0..) | ("DISCOUNT", ..=0) => {}
                ("SHIPPING" | "TAX", _) => add("amount_minor", "must not be negative"),
                ("DISCOUNT", _) => add("amount_minor", "must be negative for a discount"),
                _ => add("kind", "must be KIND_SHIPPING, KIND_TAX or KIND_DISCOUNT"),
            }
            if it.name.trim().is_empty()
                || it.name.chars().count() > NAME_CHARS_MAX
                || it.name.contains(char::is_control)
            {
                add(
                    "name",
                    &format!("must be one line of 1 to {NAME_CHARS_MAX} characters"),
                );
            }
            if !it.sku.is_empty() && lines.iter().all(|(sku, _)| *sku != it.sku) {
                add("sku", "must be empty, or the SKU of a line");
            }
        }
    }

    pub(super) fn has_discount(&self) -> bool {
        self.details
            .adjustments
            .iter()
            .any(|it| it.amount_minor < 0)
    }

    /// The sum of the lines with the adjustments. Neither a line nor the order may cost less than nothing.
    pub(super) fn adjust(&self, lines: &[PricedLine], sum: Money) -> Result<Money, String> {
        let added = |sku: Option<&str>| -> i128 {
            let all = self.details.adjustments.iter();
            all.filter(|it| sku.is_none_or(|sku| it.sku == sku))
                .map(|it| i128::from(it.amount_minor))
                .sum()
        };
        for line in lines {
            let price = i128::from(line.unit_price_minor) * i128::from(line.quantity);
            if price + added(Some(line.sku.as_str())) < 0 {
                return Err(format!("the discounts of {} exceed its price", line.sku));
            }
        }
        match i64::try_from(i128::from(sum.minor) + added(None)) {
            Ok(minor @ 0..) => Ok(Money { minor, ..sum }),
            Ok(_) => Err("the discounts exceed the order's price".to_owned()),
            Err(_) => Err("their sum is too large".to_owned()),
        }
    }

    pub(crate) fn check_total(&self, order: NewOrder) -> Result<NewOrder, TotalMismatch> {
        match self.expected_total_minor {
            Some(minor) if minor != order.total.minor => Err(TotalMismatch {
                expected: Money {
                    minor,
                    ..order.total
                },
                order,
            }),
            _ => Ok(order),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layers::domain::{Currency, Draft, Product, Sku};

    /// Of two mugs at 10.00: the total, or the invalid fields.
    fn price(card: &str, adjustments: &[(&str, i64, &str)], expected: Option<i64>) -> String {
        let (sku, currency) = (Sku::parse("MUG").unwrap(), Currency::parse("EUR").unwrap());
        let mug = Product {
            sku: sku.clone(),
            name: "Mug".into(),
            unit_price: Money {
                minor: 1_000,
                currency,
            },
        };
        let draft = Draft {
            customer_id: "ada".into(),
            currency: "EUR".into(),
            payment_method: card.into(),
            lines: vec![("MUG".into(), 2)],
            rejected: Vec::new(),
        };
        let mut terms = Terms {
            expected_total_minor: expected,
            ..Terms::default()
        };
        for &(kind, amount_minor, sku) in adjustments {
            terms.details.adjustments.push(Adjustment {
                kind: kind.into(),
                name: "a name".into(),
                amount_minor,
                sku: sku.into(),
            });
        }
        match draft.price_with(&terms, &[(sku, mug)].into()) {
            Ok(order) => terms
                .check_total(order)
                .map_or_else(|it| it.to_string(), |it| it.total.to_string()),
            Err(invalid) => invalid.into_iter().map(|it| it.field).collect(),
        }
    }

    #[test]
    fn adjustments_change_the_total_within_its_limits() {
        let shipping = ("SHIPPING", 490, "");
        for (card, adjustments, wanted) in [
            (
                "pm_1",
                &[shipping, ("TAX", 380, "MUG"), ("DISCOUNT", -200, "MUG")][..],
                "26.70 EUR",
            ),
            ("", &[("DISCOUNT", -2_000, "")], "0.00 EUR"),
            ("", &[("DISCOUNT", -1_000, "")], "payment_method"),
            ("pm_1", &[("DISCOUNT", -1_999, "")], "lines"),
            ("pm_1", &[("DISCOUNT", -2_001, "")], "adjustments"),
            (
                "pm_1",
                &[shipping, ("DISCOUNT", -2_001, "MUG")],
                "adjustments",
            ),
            ("pm_1", &[("TAX", i64::MAX, "")], "adjustments"),
            ("pm_1", &[shipping; 151], "adjustments"),
            (
                "pm_1",
                &[("DISCOUNT", 200, "")],
                "adjustments[0].amount_minor",
            ),
            ("pm_1", &[("TAX", -1, "")], "adjustments[0].amount_minor"),
            ("pm_1", &[("TAX", 1, "TEA")], "adjustments[0].sku"),
            ("pm_1", &[("UNSPECIFIED", 1, "")], "adjustments[0].kind"),
        ] {
            assert_eq!(price(card, adjustments, None), wanted, "{adjustments:?}");
        }
    }

    #[test]
    fn any_other_total_than_the_expected_one_is_refused() {
        assert_eq!(price("pm_1", &[], Some(2_000)), "20.00 EUR");
        for expected in [0, 1_999, 2_001] {
            assert!(price("pm_1", &[], Some(expected)).starts_with("the total is 20.00 EUR, not "));
        }
    }
}
