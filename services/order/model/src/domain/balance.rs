//! What an order has refunded and what it owes.

use serde::{Deserialize, Serialize};

use super::{AfterSale, Return};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refunds {
    /// By refunds and repayments.
    pub paid_back_minor: i64,
    /// Because refunds have failed.
    pub owed_minor: i64,
}

impl AfterSale {
    /// What the order shows: the part of [`known_refunds`](Self::known_refunds) that its returns or its cancel explain.
    pub fn shown_refunds(
        &self,
        cancelled_minor: Option<i64>,
        has_cancel_saga: bool,
        has_failure: bool,
    ) -> Refunds {
        let mut known = self.known_refunds(cancelled_minor, has_cancel_saga, has_failure);
        let shares = self.completed_returns().map(Return::share_minor).sum();
        known.paid_back_minor = known.paid_back_minor.min(cancelled_minor.unwrap_or(shares));
        known
    }

    /// The payment's report, or else an estimate from the order's row. `cancelled_minor` is the card's amount if the order
    /// is cancelled. If a refund has failed, the estimate takes it for the latest one.
    pub fn known_refunds(
        &self,
        cancelled_minor: Option<i64>,
        has_cancel_saga: bool,
        has_failure: bool,
    ) -> Refunds {
        // Nothing else in the row shows that a cancelled order was charged. `tercet recover` corrects the others.
        let card_minor = cancelled_minor.filter(|_| has_cancel_saga || has_failure);
        self.refunds.unwrap_or_else(|| {
            let granted =
                |taken: &Return| taken.refunded_minor.unwrap_or_default() + taken.owed_minor;
            let mut amounts: Vec<i64> = self.completed_returns().map(granted).collect();
            amounts.extend(card_minor.map(|charged| charged - amounts.iter().sum::<i64>()));
            let failed = amounts.iter().rfind(|minor| has_failure && **minor > 0);
            let owed_minor = failed.copied().unwrap_or_default();
            Refunds {
                paid_back_minor: amounts.iter().sum::<i64>() - owed_minor,
                owed_minor,
            }
        })
    }

    pub(super) fn completed_returns(&self) -> impl Iterator<Item = &Return> {
        self.returns.iter().filter(|taken| taken.is_completed())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two mugs with a share of 24.00 came back, and got `amount_minor`.
    fn returned(amount_minor: i64) -> AfterSale {
        AfterSale {
            returns: vec![Return {
                lines: [("MUG".to_owned(), 2)].into(),
                amount_minor,
                deducted_minor: 2_400 - amount_minor,
                refunded_minor: Some(amount_minor),
                ..Return::default()
            }],
            ..AfterSale::default()
        }
    }

    #[test]
    fn order_of_an_earlier_release_does_not_show_its_failed_refund_as_refunded() {
        for (total, has_failure, expected) in [
            (None, false, (2_400, 0)),
            (None, true, (0, 2_400)),
            (Some(3_000), false, (3_000, 0)),
            (Some(3_000), true, (2_400, 600)),
        ] {
            let known = returned(2_400).known_refunds(total, true, has_failure);
            assert_eq!((known.paid_back_minor, known.owed_minor), expected);
        }
    }
}
