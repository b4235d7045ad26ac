//! An amount that can be charged or refunded.

use crate::domain::Currency;

/// One minor unit or more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Money(tercet_money::Money);

/// Zero and negative amounts are rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be 1 or more")]
pub(crate) struct NotPositive;

impl Money {
    pub(crate) fn new(minor: i64, currency: Currency) -> Result<Self, NotPositive> {
        if minor > 0 {
            Ok(Self(tercet_money::Money { minor, currency }))
        } else {
            Err(NotPositive)
        }
    }

    pub(crate) const fn minor(self) -> i64 {
        self.0.minor
    }

    pub(crate) const fn currency(self) -> Currency {
        self.0.currency
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_and_negative_amounts_are_rejected() {
        let eur = Currency::parse("EUR").unwrap();
        assert_eq!(Money::new(0, eur), Err(NotPositive));
        assert_eq!(Money::new(-1, eur), Err(NotPositive));
        assert_eq!(Money::new(i64::MAX, eur).unwrap().minor(), i64::MAX);
    }
}
