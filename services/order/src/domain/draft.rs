//! A requested order, before validation.
//!
//! One response names all invalid fields, including unknown SKUs. So validation starts only once the
//! products are loaded.

use std::collections::{BTreeSet, HashMap};

use serde::Serialize;
use tercet_money::card;

use super::{
    adjustments,
    order::{Adjustment, Line, Order, Original},
    reference::customers_reference,
    violation::{Violation, Violations},
};
use crate::domain::{
    Currency, CustomerId, LINES_MAX, Money, OrderId, OrderState, PaymentMethod, Product,
    QUANTITY_MAX, Sku,
};

/// The payment method of a quote or a free order that has no card.
pub(crate) const NO_CARD: &str = "no-card";

/// An order as the client has requested it, before it is validated and priced.
///
/// Its JSON is a part of the hash by which a repeated request is recognised, and stored keys have that hash. So a new
/// field must be left out of the JSON while it is empty.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Draft {
    #[serde(skip)]
    pub(crate) customer_id: String,
    #[serde(skip)]
    pub(crate) currency: String,
    #[serde(skip)]
    pub(crate) payment_method: String,
    /// Each line is a SKU and a quantity, as the client has sent them.
    #[serde(skip)]
    pub(crate) lines: Vec<(String, i64)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) adjustments: Vec<Adjustment>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) reference: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) customer_present: bool,
    /// Where the bank sends the customer after a challenge.
    pub(crate) return_url: String,
    /// The total that the customer has seen.
    pub(crate) expected_total_minor: Option<i64>,
    /// A free replacement names its original. It needs [`replace`](Self::replace) before it is priced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) replaces_order_id: Option<OrderId>,
    /// [`replace`](Self::replace) stores here what it needs of the original.
    #[serde(skip)]
    pub(crate) original: Option<Box<Original>>,
    /// A quote needs no card.
    #[serde(skip)]
    pub(crate) is_quote: bool,
    /// A caller with the role `customer` has sent the order, not the shop.
    #[serde(skip)]
    pub(crate) is_by_customer: bool,
    /// These violations are outside of the order's own fields, for example a missing idempotency key.
    #[serde(skip)]
    pub(crate) rejected: Vec<Violation>,
}

/// Why a draft does not become an order.
#[derive(Debug)]
pub(crate) enum NotPriced {
    Invalid(Vec<Violation>),
    TotalMismatch(TotalMismatch),
}

/// The order is valid, and costs something else than the customer has seen.
#[derive(Debug, thiserror::Error)]
#[error("the total is {total}, not {expected}; nothing was ordered")]
pub(crate) struct TotalMismatch {
    pub(crate) lines: Vec<Line>,
    pub(crate) total: Money,
    pub(crate) expected: Money,
}

impl Draft {
    /// Returns the SKUs whose products [`price`](Self::price) needs, at most [`LINES_MAX`].
    pub(crate) fn skus(&self) -> BTreeSet<Sku> {
        self.lines
            .iter()
            .take(LINES_MAX)
            .filter_map(|(sku, _)| Sku::parse(sku).ok())
            .collect()
    }

    /// Takes the defaults of a replacement from the `original` order, and rejects one that cannot be replaced.
    pub(crate) fn replace(&mut self, original: Option<&Order>) {
        let mut violations = Violations(std::mem::take(&mut self.rejected));
        if let Some(original) = original {
            self.replaces_order_id = Some(original.id);
            self.original = Some(Box::new(original.into()));
            for (field, default) in [
                (&mut self.customer_id, original.customer_id.as_str()),
                (&mut self.currency, original.currency.code()),
                (&mut self.reference, original.reference.as_str()),
            ] {
                if field.is_empty() {
                    default.clone_into(field);
                }
            }
            if self.customer_id != original.customer_id.as_str() {
                violations.add("customer_id", "must be that of the replaced order");
            }
        }
        if original.is_none_or(|original| original.state != OrderState::Confirmed) {
            violations.add("replaces_order_id", "must be the id of a CONFIRMED order");
        }
        if !self.adjustments.is_empty() {
            violations.add("adjustments", "must be empty for a replacement");
        }
        self.rejected = violations.0;
    }

    /// Validates and prices the order. Lines of the same SKU are merged.
    pub(crate) fn price(&self, products: &HashMap<Sku, Product>) -> Result<Order, NotPriced> {
        let mut violations = Violations(self.rejected.clone());
        let customer_id = violations.take("customer_id", CustomerId::parse(&self.customer_id));
        let currency = violations.take("currency", Currency::parse(&self.currency));
        let payment_method = PaymentMethod::parse_new(self.card());
        let payment_method = violations.take("payment_method", payment_method);
        // Here, and not by payment-service: by then the stock is reserved.
        let currency = currency.filter(|currency| {
            let checked = violations.take("currency", card::check_currency(*currency));
            checked.is_some()
        });
        let before = violations.0.len();
        let lines = self.price_lines(currency, products, &mut violations);
        self.check_terms(&mut violations);
        let sum = currency.and_then(|currency| violations.take("lines", sum(&lines, currency)));
        // Without the invalid lines, it is not the order's sum.
        let sum = sum.filter(|_| violations.0.len() == before);
        let adjustments = self.adjustments_of(sum);
        let total = sum.and_then(|sum| {
            let total = adjustments::apply(&adjustments, &lines, sum);
            let total = violations.take("adjustments", total)?;
            self.chargeable(total, &mut violations)
        });
        let (Some(customer_id), Some(payment_method), Some(total), []) =
            (customer_id, payment_method, total, violations.0.as_slice())
        else {
            return Err(NotPriced::Invalid(violations.0));
        };
        if let Some(minor) = self.expected_total_minor
            && minor != total.minor
        {
            let expected = Money { minor, ..total };
            return Err(NotPriced::TotalMismatch(TotalMismatch {
                lines,
                total,
                expected,
            }));
        }
        Ok(Order {
            adjustments,
            replaces_order_id: self.replaces_order_id,
            original: self.original.clone(),
            reference: if self.is_by_customer {
                customers_reference(&self.reference)
            } else {
                self.reference.clone()
            },
            customer_present: self.customer_present,
            ..Order::new(customer_id, payment_method, lines, total)
        })
    }

    /// A replacement keeps the prices of its lines, and gets a discount of their whole sum.
    fn adjustments_of(&self, sum: Option<Money>) -> Vec<Adjustment> {
        match (self.replaces_order_id, sum) {
            (Some(_), Some(sum)) => vec![Adjustment {
                kind: "DISCOUNT".to_owned(),
                name: "Replacement".to_owned(),
                amount_minor: -sum.minor,
                sku: String::new(),
            }],
            _ => self.adjustments.clone(),
        }
    }

    /// Returns the payment method. With a discount it may be missing, because only the total shows if it is needed.
    fn card(&self) -> &str {
        let mut adjustments = self.adjustments.iter();
        let has_discount = adjustments.any(|adjustment| adjustment.amount_minor < 0);
        match self.payment_method.as_str() {
            "" if self.is_quote || has_discount || self.replaces_order_id.is_some() => NO_CARD,
            card => card,
        }
    }

    /// Validates what the shop says about the order beside its lines and its card.
    fn check_terms(&self, violations: &mut Violations) {
        violations.take("reference", card::check_reference(&self.reference));
        if !self.return_url.is_empty() {
            violations.take("return_url", card::check_return_url(&self.return_url));
            if !self.customer_present {
                violations.add("return_url", "needs customer_present");
            }
        }
        adjustments::check(&self.adjustments, &self.lines, violations);
    }

    /// Returns the total if it can be charged.
    fn chargeable(&self, total: Money, violations: &mut Violations) -> Option<Money> {
        if total.minor > 0 {
            if self.card() == NO_CARD && !self.is_quote {
                violations.add("payment_method", "must not be empty");
            }
            violations.take("lines", card::check_charge(total))?;
        }
        Some(total)
    }

    fn price_lines(
        &self,
        currency: Option<Currency>,
        products: &HashMap<Sku, Product>,
        violations: &mut Violations,
    ) -> Vec<Line> {
        match self.lines.len() {
            0 => violations.add("lines", "must have at least one line"),
            1..=LINES_MAX => {}
            _ => violations.add("lines", format!("must have at most {LINES_MAX} lines")),
        }
        let mut priced = Vec::new();
        for (index, (sku, quantity)) in self.lines.iter().take(LINES_MAX).enumerate() {
            let product = find(sku, currency, products);
            let product = violations.take(&format!("lines[{index}].sku"), product);
            let field = format!("lines[{index}].quantity");
            let quantity = violations.take(&field, check_quantity(*quantity));
            if let (Some(product), Some(quantity)) = (product, quantity) {
                violations.take(&field, add_line(&mut priced, product, quantity));
            }
        }
        priced
    }
}

fn find<'a>(
    sku: &str,
    currency: Option<Currency>,
    products: &'a HashMap<Sku, Product>,
) -> Result<&'a Product, String> {
    let sku = Sku::parse(sku).map_err(|error| error.to_string())?;
    let product = products
        .get(&sku)
        .ok_or_else(|| format!("product {sku} does not exist or is retired"))?;
    match (currency, product.unit_price.currency) {
        (Some(requested), sold_in) if requested != sold_in => {
            Err(format!("{sku} is sold in {sold_in}, not in {requested}"))
        }
        _ => Ok(product),
    }
}

fn check_quantity(quantity: i64) -> Result<i64, String> {
    match quantity {
        1..=QUANTITY_MAX => Ok(quantity),
        ..=0 => Err("must be 1 or more".to_owned()),
        _ => Err(quantity_too_large()),
    }
}

fn quantity_too_large() -> String {
    format!("must be at most {QUANTITY_MAX} pieces of one SKU")
}

/// Adds a line, or adds the quantity to the line of the same SKU if there is one.
fn add_line(lines: &mut Vec<Line>, product: &Product, quantity: i64) -> Result<(), String> {
    if let Some(line) = lines.iter_mut().find(|line| line.sku == product.sku) {
        line.quantity = check_quantity(line.quantity.saturating_add(quantity))?;
        return Ok(());
    }
    lines.push(Line {
        sku: product.sku.clone(),
        quantity,
        unit_price_minor: product.unit_price.minor,
        name: product.name.clone(),
    });
    Ok(())
}

fn sum(lines: &[Line], currency: Currency) -> Result<Money, tercet_money::Error> {
    lines.iter().try_fold(Money::zero(currency), |sum, line| {
        let price = Money {
            minor: line.unit_price_minor,
            currency,
        };
        sum.plus(price.times(line.quantity)?)
    })
}

#[cfg(test)]
mod tests;
