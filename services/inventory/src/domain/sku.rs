//! The id of a product.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The id of a product, for example `TEA-GREEN-100G`: 1 to 40 ASCII letters, digits, `-`, `_` and `.`.
/// The order service has the same rule, and rejects events that break it.
///
/// Ordered by bytes, as the database orders the column: stock rows are always locked in this order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Sku(String);

/// The text is not a SKU.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be 1 to {} letters, digits, '-', '_' and '.'", Sku::MAX_LEN)]
pub(crate) struct InvalidSku;

impl Sku {
    pub(crate) const MAX_LEN: usize = 40;

    pub(crate) fn parse(text: &str) -> Result<Self, InvalidSku> {
        let fits = (1..=Self::MAX_LEN).contains(&text.len());
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if fits && text.bytes().all(allowed) {
            Ok(Self(text.to_owned()))
        } else {
            Err(InvalidSku)
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Sku {
    type Error = InvalidSku;

    fn try_from(text: String) -> Result<Self, InvalidSku> {
        Self::parse(&text)
    }
}

impl fmt::Display for Sku {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sku_accepts_what_the_order_service_accepts() {
        for bad in [
            "",
            "TEA GREEN",
            "TEA\0",
            "TEA\n",
            "TÉ",
            "TEA:GREEN",
            &"X".repeat(41),
        ] {
            assert_eq!(Sku::parse(bad), Err(InvalidSku), "{bad:?}");
        }
        assert!(Sku::parse("TEA-GREEN_1.5").is_ok());
        assert!(Sku::parse(&"X".repeat(40)).is_ok());
    }
}
