//! Short texts from requests and from the processor, validated once.

use std::fmt;

/// Why a text is not valid, as the caller reads it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidText {
    #[error("must not be empty")]
    Empty,
    #[error("must have at most {max} characters")]
    TooLong { max: usize },
    #[error("may contain only letters, digits, '-', '_' and '.'")]
    NotACode,
    #[error("must not have control characters")]
    Control,
}

/// The processor's token for a card, or `cus_…:pm_…` for a customer's saved card; never a card number.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct PaymentMethod(String);

/// One line of free text by an operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Remark(String);

/// A machine-readable reason: `CARD_DECLINED`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reason(String);

impl PaymentMethod {
    pub(crate) const LENGTH_MAX: usize = 128;

    pub(crate) fn parse(text: &str) -> Result<Self, InvalidText> {
        if text.is_empty() {
            return Err(InvalidText::Empty);
        }
        if text.len() > Self::LENGTH_MAX {
            let max = Self::LENGTH_MAX;
            return Err(InvalidText::TooLong { max });
        }
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_id = |id: &str| !id.is_empty() && id.bytes().all(allowed);
        let is_customer = |id: &str| id.strip_prefix("cus_").is_some_and(is_id);
        let method = Self(text.to_owned());
        if is_id(method.card()) && method.customer().is_none_or(is_customer) {
            Ok(method)
        } else {
            Err(InvalidText::NotACode)
        }
    }

    /// Only of a saved card.
    pub(crate) fn customer(&self) -> Option<&str> {
        self.0.split_once(':').map(|(customer, _)| customer)
    }

    pub(crate) fn card(&self) -> &str {
        self.0.split_once(':').map_or(&self.0, |(_, card)| card)
    }

    /// What the Payment Element yields. It is no payment method yet: the confirm takes it, and makes one.
    pub(crate) fn confirmation_token(&self) -> Option<&str> {
        Some(self.card()).filter(|card| card.starts_with("ctoken_"))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// The token is enough to charge the card, so it is never logged.
impl fmt::Debug for PaymentMethod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PaymentMethod(…)")
    }
}

impl Remark {
    pub(crate) const LENGTH_MAX: usize = 500;

    pub(crate) fn parse(text: &str) -> Result<Self, InvalidText> {
        let text = text.trim();
        let max = Self::LENGTH_MAX;
        match text.chars().count() {
            0 => Err(InvalidText::Empty),
            length if length > max => Err(InvalidText::TooLong { max }),
            _ if text.chars().any(char::is_control) => Err(InvalidText::Control),
            _ => Ok(Self(text.to_owned())),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl Reason {
    pub(crate) const LENGTH_MAX: usize = 63;

    /// From any code of ours or the processor's: the result is always short and `UPPER_SNAKE`.
    pub(crate) fn from_code(code: &str) -> Self {
        let upper = |byte: u8| {
            if byte.is_ascii_alphanumeric() {
                char::from(byte.to_ascii_uppercase())
            } else {
                '_'
            }
        };
        let word: String = code.bytes().take(Self::LENGTH_MAX).map(upper).collect();
        match word.trim_matches('_') {
            "" => Self("UNKNOWN".to_owned()),
            word => Self(word.to_owned()),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payment_method_is_a_token_and_hidden_from_debug_output() {
        for bad in ["4242 4242", "pm\0", "pm\n", "", &"a".repeat(129)] {
            assert!(PaymentMethod::parse(bad).is_err(), "{bad:?}");
        }
        let token = PaymentMethod::parse("pm_card_visa").unwrap();
        assert!(!format!("{token:?}").contains("visa"));
    }

    #[test]
    fn remark_is_one_trimmed_printable_line() {
        assert_eq!(
            Remark::parse(" broken cup ").unwrap().as_str(),
            "broken cup"
        );
        for bad in ["", "  ", "a\nb", "a\0b", &"a".repeat(501)] {
            assert!(Remark::parse(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn reason_is_short_upper_snake_for_any_code() {
        assert_eq!(Reason::from_code("card_declined").as_str(), "CARD_DECLINED");
        assert_eq!(Reason::from_code("é; DROP").as_str(), "DROP");
        assert_eq!(Reason::from_code("…").as_str(), "UNKNOWN");
        assert_eq!(Reason::from_code(&"a".repeat(500)).as_str().len(), 63);
    }
}
