//! An amount that a person has typed, in a command or in the console.

use tercet_money::{Error, Money};
use tercet_spreadsheet::{Cell, Numbers, text};

use crate::failure::Failure;

/// Reads `8.90`, `8,90` or `€ 8.90` as a file's only amount would be read. `currency` is an ISO 4217 code in any case.
pub fn parse(typed: &str, currency: &str) -> Result<Money, Failure> {
    let currency = Cell::new(1, "", currency.trim()).currency().map_err(|_| {
        Failure::usage(format!("{currency:?} is not a currency")).advise("write a code such as EUR")
    })?;
    let invalid = || {
        let text = typed.to_owned();
        Failure::usage(Error::NotAnAmount { text, currency }.to_string())
    };
    // Only a spreadsheet writes 1000 as `1e3`. From a person, that is a slip of the finger.
    let number = typed.trim_matches(|character: char| !character.is_ascii_digit());
    if number.contains(char::is_alphabetic) {
        return Err(invalid());
    }
    let cleaned = text::cell(typed.as_bytes());
    let (cell, mut numbers) = (Cell::new(1, "", &cleaned), Numbers::new(None, b','));
    numbers.try_amount(cell, currency).map_err(|_| invalid())?;
    numbers.amount(cell, currency).map_err(|_| {
        let what = format!("{typed:?} may have a decimal or a thousands separator");
        Failure::usage(what).advise(format!(
            "write it without a thousands separator, and with at most {} decimals",
            currency.exponent()
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amount_with_one_meaning_is_read() {
        for (typed, currency, minor) in [
            ("8.90", "eur", 890),
            ("8,9", "EUR", 890),
            (" € 8.90", "EUR", 890),
            ("8,90 EUR", "EUR", 890),
            ("1.200,00", "EUR", 120_000),
            ("0", "EUR", 0),
            ("0.500", "EUR", 50),
            ("1,200", "JPY", 1_200),
            ("500.00", "JPY", 500),
            ("30.000", "CLP", 30_000),
            ("1.200", "KWD", 1_200),
        ] {
            assert_eq!(parse(typed, currency).unwrap().minor, minor, "{typed}");
        }
    }

    #[test]
    fn any_other_is_refused_with_its_cause() {
        for (typed, currency, cause) in [
            ("1.200", "EUR", "a decimal or a thousands separator"),
            ("1,200", "EUR", "a decimal or a thousands separator"),
            ("1,200", "KWD", "a decimal or a thousands separator"),
            ("8.9012", "EUR", "at most 2 decimals"),
            ("0.5", "JPY", "digits only"),
            ("$8.90", "EUR", "not an amount in EUR"),
            ("1e3", "EUR", "not an amount in EUR"),
            ("free", "EUR", "not an amount in EUR"),
            ("", "EUR", "not an amount in EUR"),
            ("8", "euro", "not a currency"),
        ] {
            let what = parse(typed, currency).unwrap_err().what;
            assert!(what.contains(cause), "{typed}: {what}");
        }
    }
}
