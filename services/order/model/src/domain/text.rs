//! Validated short texts.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How the card processor's ids of customers and of saved cards begin.
const CUSTOMER: &str = "cus_";
const CARDS: [&str; 4] = ["pm_", "card_", "src_", "ctoken_"];
/// What Stripe.js and its guides also yield, and no payment intent takes: the older tokens, intents, sessions and keys.
const NO_CARDS: [&str; 6] = ["tok_", "btok_", "pi_", "seti_", "cs_", "pk_"];

/// `Display` is the description of a field violation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidText {
    #[error("must not be empty")]
    Empty,
    #[error("must have at most {max} characters")]
    TooLong { max: usize },
    #[error("must not contain control characters")]
    ControlCharacter,
    #[error("may contain only letters, digits, '-', '_' and '.'")]
    NotACode,
}

/// The id of a customer in the client's own system.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CustomerId(String);

/// The card processor's token for a card, never a card number. A saved card has its customer before it: `cus_…:pm_…`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PaymentMethod(String);

/// An operator's name or reason, stored with what the operator did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark(String);

impl Remark {
    pub const LENGTH_MAX: usize = 500;

    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        free_text(text, Self::LENGTH_MAX).map(Self)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl CustomerId {
    pub const LENGTH_MAX: usize = 128;

    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        free_text(text, Self::LENGTH_MAX).map(Self)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl PaymentMethod {
    pub const LENGTH_MAX: usize = 128;

    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        let text = free_text(text, Self::LENGTH_MAX)?;
        let is_id = |id: &str, prefix: &str| {
            let rest = id.strip_prefix(prefix);
            rest.is_some_and(|rest| code(rest, Self::LENGTH_MAX).is_ok())
        };
        match text.split_once(':') {
            None => code(&text, Self::LENGTH_MAX).map(Self),
            Some((customer, card))
                if is_id(customer, CUSTOMER) && CARDS.iter().any(|prefix| is_id(card, prefix)) =>
            {
                Ok(Self(text))
            }
            Some(_) => Err(InvalidText::NotACode),
        }
    }

    /// For a new order, where a customer without a card is an error, too. The error names the accepted forms.
    pub fn parse_new(text: &str) -> Result<Self, String> {
        const FORMS: &str = "must be a card's token, such as pm_card_visa, or cus_…:pm_… for a saved card; \
                             an id may contain only letters, digits, '-', '_' and '.'";
        tercet_money::card::check_no_secret(text)?;
        let card = text.rsplit(':').next().unwrap_or(text);
        if let Some(prefix) = NO_CARDS.iter().find(|prefix| card.starts_with(*prefix)) {
            return Err(format!(
                "{prefix}… cannot pay; send the ctoken_… of stripe.createConfirmationToken, or the pm_… of \
                 stripe.createPaymentMethod"
            ));
        }
        match Self::parse(text) {
            Ok(_) if text.starts_with(CUSTOMER) && !text.contains(':') => Err(FORMS.to_owned()),
            Err(InvalidText::NotACode) => Err(FORMS.to_owned()),
            parsed => parsed.map_err(|error| error.to_string()),
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The token is enough to charge the card, so it must not get into logs.
impl fmt::Debug for PaymentMethod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PaymentMethod(…)")
    }
}

/// Any text without control characters. PostgreSQL rejects NUL; the others make logs unreadable.
fn free_text(text: &str, max: usize) -> Result<String, InvalidText> {
    if text.trim().is_empty() {
        return Err(InvalidText::Empty);
    }
    if text.chars().count() > max {
        return Err(InvalidText::TooLong { max });
    }
    if text.chars().any(char::is_control) {
        return Err(InvalidText::ControlCharacter);
    }
    Ok(text.to_owned())
}

/// ASCII letters, digits, `-`, `_` and `.`.
pub(super) fn code(text: &str, max: usize) -> Result<String, InvalidText> {
    let text = free_text(text, max)?;
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if text.chars().all(allowed) {
        Ok(text)
    } else {
        Err(InvalidText::NotACode)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_rejected() {
        assert_eq!(
            CustomerId::parse("ann\0"),
            Err(InvalidText::ControlCharacter)
        );
        assert_eq!(
            CustomerId::parse("ann\n"),
            Err(InvalidText::ControlCharacter)
        );
        assert_eq!(CustomerId::parse("  "), Err(InvalidText::Empty));
        assert!(CustomerId::parse("Ann Müller, 茶").is_ok());
    }

    #[test]
    fn length_is_counted_in_characters() {
        let max = CustomerId::LENGTH_MAX;
        assert!(CustomerId::parse(&"茶".repeat(max)).is_ok());
        assert_eq!(
            CustomerId::parse(&"茶".repeat(max + 1)),
            Err(InvalidText::TooLong { max })
        );
    }

    #[test]
    fn malformed_saved_card_is_rejected_with_the_accepted_form() {
        for good in [
            "pm_1",
            "cus_A1:pm_1",
            "cus_A1:card_1",
            "cus_A1:src_1",
            "cus_A1:ctoken_1",
        ] {
            assert_eq!(PaymentMethod::parse_new(good).unwrap().as_str(), good);
        }
        for bad in [
            "cus_A1",
            "cus_A1:",
            ":pm_1",
            "cus_:pm_1",
            "cus_A1:pm_",
            "pm_1:cus_A1",
            "ada:pm_1",
            "cus_A1:cus_B2",
            "cus_A1: pm_1",
            "cus_A1/pm_1",
            "cus_A1.pm_1",
            "cus_A1:pm_1:pm_2",
        ] {
            let error = PaymentMethod::parse_new(bad).unwrap_err();
            assert!(error.contains("cus_…:pm_…"), "{bad}: {error}");
        }
        // Stored orders may have it.
        assert!(PaymentMethod::parse("cus_A1").is_ok());
    }

    #[test]
    fn other_id_of_stripe_is_rejected_with_advice() {
        for other in ["tok_visa", "cus_A1:tok_visa", "pi_1", "pk_test_1"] {
            let error = PaymentMethod::parse_new(other).unwrap_err();
            assert!(
                error.contains("createConfirmationToken"),
                "{other}: {error}"
            );
        }
        // Stored orders may have it.
        assert!(PaymentMethod::parse("tok_visa").is_ok());
    }

    #[test]
    fn payment_method_is_hidden_in_debug_output() {
        assert_eq!(
            PaymentMethod::parse("4242 4242"),
            Err(InvalidText::NotACode)
        );
        let token = PaymentMethod::parse("pm_card_visa").unwrap();
        assert!(!format!("{token:?}").contains("visa"));
    }
}
