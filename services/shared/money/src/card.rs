//! Which amounts and tokens a card processor with Stripe's API accepts: <https://docs.stripe.com/currencies>.

use crate::{Currency, Money};

/// Without UGX: the API takes it with two decimals.
const ZERO_DECIMALS: [&str; 15] = [
    "BIF", "CLP", "DJF", "GNF", "JPY", "KMF", "KRW", "MGA", "PYG", "RWF", "VND", "VUV", "XAF",
    "XOF", "XPF",
];
const THREE_DECIMALS: [&str; 5] = ["BHD", "JOD", "KWD", "OMR", "TND"];

/// Why the card processor would refuse an amount, or read it as another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Unsupported {
    /// The same number of minor units is another amount there.
    #[error("{0} is not supported: the card processor uses other decimals for it than ISO 4217")]
    Currency(Currency),
    /// The third decimal is not zero.
    #[error("{0} must end in 0: cards take only two of its three decimals")]
    ThirdDecimal(Money),
    /// Less than the minimum of its currency.
    #[error("{amount} is below the card processor's minimum of {min}")]
    TooSmall {
        /// The amount.
        amount: Money,
        /// The smallest charge.
        min: Money,
    },
    /// More than the maximum of its currency.
    #[error("{amount} is above the card processor's maximum of {max}")]
    TooLarge {
        /// The amount.
        amount: Money,
        /// The largest charge.
        max: Money,
    },
}

/// Checks that the processor has the same minor unit for `currency` as ISO 4217.
pub fn check_currency(currency: Currency) -> Result<(), Unsupported> {
    let decimals = match currency.code() {
        code if ZERO_DECIMALS.contains(&code) => 0,
        code if THREE_DECIMALS.contains(&code) => 3,
        _ => 2,
    };
    if decimals == currency.exponent() {
        Ok(())
    } else {
        Err(Unsupported::Currency(currency))
    }
}

/// Every charge and refund is a multiple of this.
pub fn step_minor(currency: Currency) -> i64 {
    if currency.exponent() == 3 { 10 } else { 1 }
}

/// Checks the amount of a refund.
pub fn check_refund(amount: Money) -> Result<(), Unsupported> {
    check_currency(amount.currency)?;
    if amount.minor.checked_rem(step_minor(amount.currency)) != Some(0) {
        return Err(Unsupported::ThirdDecimal(amount));
    }
    Ok(())
}

/// Checks the amount of a charge. The minimum is that of an account that is paid out in the same currency.
pub fn check_charge(amount: Money) -> Result<(), Unsupported> {
    check_refund(amount)?;
    let limit = |minor: fn(&str) -> i64| Money {
        minor: minor(amount.currency.code()),
        ..amount
    };
    match (limit(min_minor), limit(max_minor)) {
        (min, _) if amount.minor < min.minor => Err(Unsupported::TooSmall { amount, min }),
        (_, max) if amount.minor > max.minor => Err(Unsupported::TooLarge { amount, max }),
        _ => Ok(()),
    }
}

/// Checks that `text`, which should be a card's token, is not something that must never be stored or logged.
///
/// # Errors
/// It has a card number, an API key or an intent's client secret. The error does not repeat it.
pub fn check_no_secret(text: &str) -> Result<(), &'static str> {
    const KEYS: [&str; 4] = ["sk_live_", "sk_test_", "rk_live_", "rk_test_"];
    let digits = text.chars().filter(|it| it.is_numeric()).count();
    // Also one that is mistyped.
    let is_number = digits >= 12 && !text.contains(char::is_alphabetic);
    let mut between_letters = text.split(|it: char| it.is_alphabetic());
    if is_number || between_letters.any(has_card_number) {
        Err("must be the card processor's token, never a card number; nothing was stored")
    } else if text.contains("_secret_")
        || text
            .split(':')
            .any(|id| KEYS.iter().any(|it| id.starts_with(it)))
    {
        Err("must be a card's token, not an API key or a client secret; nothing was stored")
    } else {
        Ok(())
    }
}

/// Checks the shop's number of an order, which goes into the payment's metadata.
///
/// # Errors
/// The description of a field violation.
pub fn check_reference(text: &str) -> Result<(), &'static str> {
    if text.chars().count() > 64 {
        Err("must have at most 64 characters")
    } else if text.contains(char::is_control) {
        Err("must not contain control characters")
    } else if text.trim() != text {
        Err("must not begin or end with a space")
    } else {
        Ok(())
    }
}

/// Checks where a browser is sent after 3-D Secure: a web page, or an app's own scheme.
///
/// # Errors
/// The description of a field violation.
pub fn check_return_url(text: &str) -> Result<(), &'static str> {
    let (scheme, rest) = text.split_once("://").unwrap_or_default();
    let is_scheme = scheme.starts_with(|it: char| it.is_ascii_alphabetic())
        && scheme
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"+-.".contains(&it));
    let is_encoded = rest
        .bytes()
        .all(|it| it.is_ascii_graphic() && !br#""<>\"#.contains(&it));
    if text.len() > 500 {
        Err("must have at most 500 characters")
    } else if !is_scheme || rest.is_empty() || !is_encoded {
        Err("must be an absolute, percent-encoded URL, such as https://shop.example/paid")
    } else if rest.contains("payment_intent_client_secret") {
        // The page's own address has one after an earlier challenge.
        Err("must not contain a client secret; nothing was stored")
    } else {
        Ok(())
    }
}

/// Whether its first groups of digits are one. An expiry date and a security code may follow.
fn has_card_number(text: &str) -> bool {
    let mut digits = Vec::new();
    let groups = text
        .split(|it: char| !it.is_ascii_digit())
        .filter(|it| !it.is_empty());
    groups.take(8).any(|group| {
        digits.extend(group.chars().take(20).filter_map(|it| it.to_digit(10)));
        let luhn = digits.iter().rev().zip([1, 2].into_iter().cycle());
        let luhn: u32 = luhn
            .map(|(digit, factor)| digit.saturating_mul(factor))
            .map(|it| (it / 10).saturating_add(it % 10))
            .sum();
        (14..=19).contains(&digits.len()) && luhn.is_multiple_of(10)
    })
}

fn min_minor(code: &str) -> i64 {
    match code {
        "GBP" => 30,
        "AUD" | "BRL" | "CAD" | "CHF" | "EUR" | "INR" | "JPY" | "NZD" | "SGD" | "USD" => 50,
        "BGN" => 100,
        "AED" | "MYR" | "PLN" | "RON" => 200,
        "DKK" => 250,
        "NOK" | "SEK" => 300,
        "HKD" => 400,
        "MXN" | "THB" => 1_000,
        "CZK" => 1_500,
        "HUF" => 17_500,
        // Depends on the exchange rate: the processor decides.
        _ => 1,
    }
}

fn max_minor(code: &str) -> i64 {
    match code {
        "INR" => 999_999_999,
        "JPY" => 9_999_999_999,
        "COP" | "HUF" | "IDR" => 999_999_999_999,
        "LBP" => 99_999_999_999_999,
        _ => 99_999_999,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn charges_follow_the_decimals_and_limits_of_their_currency() {
        for (minor, code, problem) in [
            (50, "EUR", ""),
            (
                49,
                "EUR",
                "0.49 EUR is below the card processor's minimum of 0.50 EUR",
            ),
            (99_999_999, "EUR", ""),
            (100_000_000, "EUR", "maximum of 999999.99 EUR"),
            (50, "JPY", ""),
            (49, "JPY", "minimum of 50 JPY"),
            (100_000_000, "JPY", ""),
            (17_499, "HUF", "minimum of 175.00 HUF"),
            (17_545, "HUF", ""),
            (5_120, "KWD", ""),
            (5_124, "KWD", "5.124 KWD must end in 0"),
            (500, "ISK", "ISK is not supported"),
            (500, "UGX", "UGX is not supported"),
            (500, "MGA", "MGA is not supported"),
            (500, "IQD", "IQD is not supported"),
            (500, "XAU", "XAU is not supported"),
        ] {
            let currency = Currency::parse(code).unwrap();
            match check_charge(Money { minor, currency }) {
                Ok(()) => assert_eq!(problem, "", "{minor} {code}"),
                Err(error) => assert!(
                    !problem.is_empty() && error.to_string().contains(problem),
                    "{error}"
                ),
            }
        }
    }

    #[test]
    fn card_numbers_and_keys_are_no_tokens() {
        for secret in [
            "4242424242424242",
            "4242-4242-4242-4241",
            "4242 4242 4242 4242",
            "3782.822463.10005",
            "visa_4242424242424242",
            "cus_A1:pm_5555555555554444",
            "pm_4242424242424242_12_30",
            "sk_live_A1",
            "cus_A1:rk_test_A1",
            "pi_A1_secret_B2",
        ] {
            assert!(check_no_secret(secret).is_err(), "{secret}");
        }
        for token in [
            "pm_card_visa",
            "pm_1Q0PsIJvEtkwdCNYMSaVuRz6",
            "cus_A1:card_4242",
            "tok_4242424242424241",
            "17",
        ] {
            assert_eq!(check_no_secret(token), Ok(()), "{token}");
        }
    }
}
