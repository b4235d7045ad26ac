#![doc = include_str!("../README.md")]
#![warn(missing_docs, clippy::arithmetic_side_effects, clippy::as_conversions)]

mod amount;
pub mod card;
mod currency;

pub use amount::{Error, Money};
pub use currency::{Currency, UnknownCurrency};
