//! Currencies and their number of decimals.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An ISO-4217 currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Currency(iso_currency::Currency);

/// The text is not an ISO-4217 code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be an ISO-4217 code of three capital letters, for example EUR")]
pub struct UnknownCurrency;

impl Currency {
    /// Parses an ISO-4217 code in capital letters.
    pub fn parse(code: &str) -> Result<Self, UnknownCurrency> {
        iso_currency::Currency::from_code(code)
            .map(Self)
            .ok_or(UnknownCurrency)
    }

    /// The ISO-4217 code.
    pub fn code(self) -> &'static str {
        self.0.code()
    }

    /// The number of decimals: 0 for JPY, 2 for EUR, 3 for BHD, 0 for currencies without a minor unit (gold).
    pub fn exponent(self) -> usize {
        self.0.exponent().map_or(0, usize::from)
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl Serialize for Currency {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.code())
    }
}

impl<'de> Deserialize<'de> for Currency {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let code = String::deserialize(deserializer)?;
        Self::parse(&code).map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_accepts_iso_codes_only() {
        for code in ["", "eur", "EURO", "ZZZ"] {
            assert_eq!(Currency::parse(code), Err(UnknownCurrency), "{code}");
        }
        let eur: Currency = serde_json::from_str(r#""EUR""#).unwrap();
        assert_eq!(serde_json::to_string(&eur).unwrap(), r#""EUR""#);
        assert!(serde_json::from_str::<Currency>(r#""eur""#).is_err());
    }

    #[test]
    fn exponents_match_iso_4217() {
        for (code, exponent) in [("JPY", 0), ("KRW", 0), ("USD", 2), ("EUR", 2), ("BHD", 3)] {
            assert_eq!(
                Currency::parse(code).unwrap().exponent(),
                exponent,
                "{code}"
            );
        }
    }
}
