//! Products and their prices.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::domain::{InvalidText, Money, text};

/// A stock keeping unit.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Sku(String);

/// The price is always taken from here, never from the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Product {
    pub sku: Sku,
    pub name: String,
    pub unit_price: Money,
}

impl Sku {
    /// 50 lines with SKUs of this length must fit into a saga's 4 KiB of data; a test of the
    /// service's `saga::place` checks it.
    pub const LENGTH_MAX: usize = 40;

    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        text::code(text, Self::LENGTH_MAX).map(Self)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Sku {
    type Error = InvalidText;

    fn try_from(text: String) -> Result<Self, InvalidText> {
        Self::parse(&text)
    }
}

impl fmt::Display for Sku {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
