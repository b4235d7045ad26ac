//! The lines that an order wants, and which baskets get the last units.

use std::collections::BTreeMap;

use super::sku::Sku;

/// The quantity of one SKU, 1 to [`Quantity::MAX`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Quantity(i64);

/// The quantity is out of range.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be 1 to {}", Quantity::MAX)]
pub(crate) struct InvalidQuantity;

impl Quantity {
    /// Small enough that no sum of [`Basket::LINES_MAX`] lines overflows.
    pub(crate) const MAX: i64 = 1_000_000;

    pub(crate) fn parse(number: i64) -> Result<Self, InvalidQuantity> {
        if (1..=Self::MAX).contains(&number) {
            Ok(Self(number))
        } else {
            Err(InvalidQuantity)
        }
    }

    pub(crate) const fn get(self) -> i64 {
        self.0
    }
}

/// A SKU and its quantity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Line {
    pub sku: Sku,
    pub quantity: Quantity,
}

/// A line for which stock is missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingLine {
    pub sku: Sku,
    pub requested: i64,
    pub available: i64,
}

/// The lines of one reservation: each SKU once, in lock order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Basket(BTreeMap<Sku, Quantity>);

/// The lines are not a valid basket.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidBasket {
    #[error("must have 1 to {} lines", Basket::LINES_MAX)]
    LineCount,
    #[error("the lines of {sku} must add up to {} at most", Quantity::MAX)]
    TooMany { sku: Sku },
}

impl Basket {
    pub(crate) const LINES_MAX: usize = 50;

    /// Lines of the same SKU are summed: each alone might fit into the stock where the sum does not.
    pub(crate) fn from_lines(lines: Vec<Line>) -> Result<Self, InvalidBasket> {
        if !(1..=Self::LINES_MAX).contains(&lines.len()) {
            return Err(InvalidBasket::LineCount);
        }
        let mut basket: BTreeMap<Sku, Quantity> = BTreeMap::new();
        for Line { sku, quantity } in lines {
            let quantity_before = basket.get(&sku).map_or(0, |sum| sum.get());
            let Ok(sum) = Quantity::parse(quantity_before + quantity.get()) else {
                return Err(InvalidBasket::TooMany { sku });
            };
            basket.insert(sku, sum);
        }
        Ok(Self(basket))
    }

    pub(crate) fn lines(&self) -> impl Iterator<Item = Line> {
        self.0.iter().map(|(sku, quantity)| Line {
            sku: sku.clone(),
            quantity: *quantity,
        })
    }

    pub(crate) fn skus(&self) -> Vec<&str> {
        self.0.keys().map(Sku::as_str).collect()
    }

    /// In the order of [`Basket::skus`].
    pub(crate) fn quantities(&self) -> Vec<i64> {
        self.0.values().map(|quantity| quantity.get()).collect()
    }
}

/// Decides which baskets get stock that is not enough for all, in order of arrival. Returns the missing lines of
/// each. A basket without any is reserved.
pub(crate) fn last_units(
    baskets: &[&Basket],
    mut available: BTreeMap<Sku, i64>,
) -> Vec<Vec<MissingLine>> {
    let mut take = |basket: &Basket| {
        let missing = basket.0.iter().filter_map(|(sku, requested)| {
            let requested = requested.get();
            let available = *available.get(sku).unwrap_or(&0);
            (available < requested).then(|| MissingLine {
                sku: sku.clone(),
                requested,
                available,
            })
        });
        let missing: Vec<MissingLine> = missing.collect();
        if missing.is_empty() {
            for (sku, quantity) in &basket.0 {
                available
                    .entry(sku.clone())
                    .and_modify(|units| *units -= quantity.get());
            }
        }
        missing
    };
    baskets.iter().map(|basket| take(basket)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn line(sku: &str, quantity: i64) -> Line {
        Line {
            sku: Sku::parse(sku).unwrap(),
            quantity: Quantity::parse(quantity).unwrap(),
        }
    }

    #[test]
    fn lines_of_the_same_sku_are_summed_and_sorted() {
        let basket =
            Basket::from_lines(vec![line("TEA", 2), line("MUG", 1), line("TEA", 3)]).unwrap();
        assert_eq!(basket.skus(), ["MUG", "TEA"]);
        assert_eq!(basket.quantities(), [1, 5]);
    }

    #[test]
    fn basket_rejects_too_many_lines_or_units() {
        assert_eq!(
            Basket::from_lines(Vec::new()),
            Err(InvalidBasket::LineCount)
        );
        let too_long = vec![line("TEA", 1); Basket::LINES_MAX + 1];
        assert_eq!(Basket::from_lines(too_long), Err(InvalidBasket::LineCount));
        let too_much = vec![line("TEA", Quantity::MAX), line("TEA", 1)];
        assert!(matches!(
            Basket::from_lines(too_much),
            Err(InvalidBasket::TooMany { .. })
        ));
    }

    #[test]
    fn last_units_go_to_the_first_baskets_that_fit() {
        let basket = |lines: &[(&str, i64)]| {
            let lines = lines.iter().map(|(sku, quantity)| line(sku, *quantity));
            Basket::from_lines(lines.collect()).unwrap()
        };
        let baskets = [
            basket(&[("TEA", 3)]),
            basket(&[("MUG", 1), ("TEA", 3)]),
            basket(&[("MUG", 1), ("TEA", 2)]),
            basket(&[("HAT", 1), ("MUG", 1)]),
        ];
        let available = [("MUG", 1), ("TEA", 5)].map(|(sku, units)| (line(sku, 1).sku, units));
        let missing = last_units(&baskets.each_ref(), available.into());
        let missing_of = |sku: &str, requested, available| MissingLine {
            sku: Sku::parse(sku).unwrap(),
            requested,
            available,
        };
        let expected = [
            vec![],
            vec![missing_of("TEA", 3, 2)],
            vec![],
            vec![missing_of("HAT", 1, 0), missing_of("MUG", 1, 0)],
        ];
        assert_eq!(missing, expected);
    }

    proptest! {
        #[test]
        fn basket_keeps_the_total_and_sorts_by_sku(
            lines in prop::collection::vec(("[A-C]", 1..1000_i64), 1..Basket::LINES_MAX)
        ) {
            let total: i64 = lines.iter().map(|(_, quantity)| quantity).sum();
            let basket = Basket::from_lines(
                lines.iter().map(|(sku, quantity)| line(sku, *quantity)).collect(),
            ).unwrap();
            prop_assert_eq!(basket.quantities().iter().sum::<i64>(), total);
            prop_assert!(basket.skus().is_sorted_by(|a, b| a < b));
        }
    }
}
