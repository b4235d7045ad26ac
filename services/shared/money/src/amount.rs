//! Amounts: checked arithmetic, parsing and formatting.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Currency;

/// An amount in minor units of its currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Money {
    /// Cents, pence, yen, fils.
    pub minor: i64,
    /// The currency of these minor units.
    pub currency: Currency,
}

/// Why an amount cannot be calculated or parsed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// It does not fit into an `i64`.
    #[error("the amount is too large")]
    Overflow,
    /// The amounts have different currencies.
    #[error("{left} and {right} cannot be added")]
    OtherCurrency {
        /// The currency of the first amount.
        left: Currency,
        /// The currency of the second amount.
        right: Currency,
    },
    /// The text is not an amount in this currency.
    #[error("{text:?} is not an amount in {currency}: {}", accepted_form(*currency))]
    NotAnAmount {
        /// The text.
        text: String,
        /// The expected currency.
        currency: Currency,
    },
}

fn accepted_form(currency: Currency) -> String {
    match currency.exponent() {
        0 => "write digits only, such as 1234".to_owned(),
        decimals => format!(
            "write digits, with a point before at most {decimals} decimals, such as 1234.{:0<decimals$}",
            5
        ),
    }
}

impl Money {
    /// An amount of zero.
    pub const fn zero(currency: Currency) -> Self {
        Self { minor: 0, currency }
    }

    /// Parses a decimal amount: `12.30`, `-0.05`, `500`.
    pub fn parse(text: &str, currency: Currency) -> Result<Self, Error> {
        let invalid = || Error::NotAnAmount {
            text: text.to_owned(),
            currency,
        };
        let (is_negative, digits) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let (whole, part) = digits.split_once('.').unwrap_or((digits, "0"));
        let all_digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        if !all_digits(whole) || !all_digits(part) {
            return Err(invalid());
        }
        // `500.00` yen are 500 yen. Digits below the minor unit are an error, never rounded.
        let part = part.trim_end_matches('0');
        let exponent = currency.exponent();
        if part.len() > exponent {
            return Err(invalid());
        }
        // Parsed with its sign, because `i64::MIN` has no positive counterpart.
        let sign = if is_negative { "-" } else { "" };
        let minor = format!("{sign}{whole}{part:0<exponent$}").parse();
        Ok(Self {
            minor: minor.map_err(|_| Error::Overflow)?,
            currency,
        })
    }

    /// Multiplies by `quantity`.
    pub fn times(self, quantity: i64) -> Result<Self, Error> {
        self.checked(self.minor.checked_mul(quantity))
    }

    /// Adds `other`.
    pub fn plus(self, other: Self) -> Result<Self, Error> {
        self.same_currency(other)?;
        self.checked(self.minor.checked_add(other.minor))
    }

    /// Subtracts `other`.
    pub fn minus(self, other: Self) -> Result<Self, Error> {
        self.same_currency(other)?;
        self.checked(self.minor.checked_sub(other.minor))
    }

    fn same_currency(self, other: Self) -> Result<(), Error> {
        let (left, right) = (self.currency, other.currency);
        if left == right {
            Ok(())
        } else {
            Err(Error::OtherCurrency { left, right })
        }
    }

    fn checked(self, minor: Option<i64>) -> Result<Self, Error> {
        let minor = minor.ok_or(Error::Overflow)?;
        Ok(Self { minor, ..self })
    }
}

impl Money {
    /// The amount without its currency, as [`parse`](Self::parse) reads it: `12.30`, `500`.
    pub fn decimal(self) -> String {
        let sign = if self.minor < 0 { "-" } else { "" };
        let exponent = self.currency.exponent();
        // Padded so that there is a digit before the decimal point: 5 becomes 005, then 0.05.
        let width = exponent.saturating_add(1);
        let digits = format!("{:0>width$}", self.minor.unsigned_abs());
        let (whole, part) = digits.split_at(digits.len().saturating_sub(exponent));
        let point = if part.is_empty() { "" } else { "." };
        format!("{sign}{whole}{point}{part}")
    }
}

/// `12.30 EUR`, `500 JPY`.
impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.decimal(), self.currency)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn of(minor: i64, code: &str) -> Money {
        let currency = Currency::parse(code).unwrap();
        Money { minor, currency }
    }

    #[test]
    fn arithmetic_reports_overflow() {
        assert_eq!(of(890, "EUR").times(3), Ok(of(2_670, "EUR")));
        assert_eq!(of(1, "EUR").plus(of(2, "EUR")), Ok(of(3, "EUR")));
        assert_eq!(of(1, "EUR").minus(of(2, "EUR")), Ok(of(-1, "EUR")));
        assert_eq!(of(i64::MAX, "EUR").times(2), Err(Error::Overflow));
        let one = of(1, "EUR");
        assert_eq!(of(i64::MAX, "EUR").plus(one), Err(Error::Overflow));
        assert_eq!(of(i64::MIN, "EUR").minus(one), Err(Error::Overflow));
    }

    #[test]
    fn different_currencies_cannot_be_added_or_subtracted() {
        let (eur, usd) = (of(1, "EUR"), of(1, "USD"));
        for sum in [eur.plus(usd), eur.minus(usd)] {
            assert!(matches!(sum, Err(Error::OtherCurrency { .. })));
        }
    }

    #[test]
    fn display_uses_the_decimals_of_the_currency() {
        for (money, text) in [
            (of(1_234, "USD"), "12.34 USD"),
            (of(5, "USD"), "0.05 USD"),
            (of(-1_200, "USD"), "-12.00 USD"),
            (of(500, "JPY"), "500 JPY"),
            (of(1_234, "BHD"), "1.234 BHD"),
            (of(i64::MIN, "BHD"), "-9223372036854775.808 BHD"),
        ] {
            assert_eq!(money.to_string(), text);
        }
    }

    #[test]
    fn parse_accepts_decimals_down_to_the_minor_unit_only() {
        let parse = |text: &str, code: &str| {
            let currency = Currency::parse(code).unwrap();
            Money::parse(text, currency).map(|money| money.minor)
        };
        assert_eq!(parse("12.3", "USD"), Ok(1_230));
        assert_eq!(parse("500.00", "JPY"), Ok(500));
        assert_eq!(parse("0.005", "BHD"), Ok(5));
        for (text, code) in [
            ("1.234", "USD"),
            ("0.5", "JPY"),
            ("1,00", "USD"),
            ("1.", "USD"),
            (".5", "USD"),
            ("", "USD"),
            ("-", "USD"),
            ("+1", "USD"),
            ("--1", "USD"),
            ("1e3", "USD"),
        ] {
            assert!(
                matches!(parse(text, code), Err(Error::NotAnAmount { .. })),
                "{text} {code}"
            );
        }
        assert_eq!(parse("92233720368547758.08", "USD"), Err(Error::Overflow));
    }

    #[test]
    fn refused_amount_names_the_accepted_form() {
        let refusal = |code| Money::parse("1,50", Currency::parse(code).unwrap()).unwrap_err();
        assert_eq!(
            refusal("EUR").to_string(),
            "\"1,50\" is not an amount in EUR: write digits, with a point before at most 2 decimals, \
             such as 1234.50"
        );
        assert!(
            refusal("JPY")
                .to_string()
                .ends_with("digits only, such as 1234")
        );
    }

    proptest! {
        #[test]
        fn parse_reads_what_decimal_writes(minor: i64, at in 0_usize..4) {
            let money = of(minor, ["JPY", "USD", "BHD", "CLF"][at]);
            prop_assert_eq!(Money::parse(&money.decimal(), money.currency), Ok(money));
        }
    }
}
