//! Money in whole minor units of an ISO-4217 currency: no floats, no silent overflow, and no adding of two currencies.
//!
//! ```rust
//! use tercet_money::{Currency, Money};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let eur = Currency::parse("EUR")?;
//!     let tea = Money { minor: 890, currency: eur };
//!     let total = tea.times(3)?.plus(Money::parse("19.00", eur)?)?;
//!     assert_eq!(total.minor, 4_570);
//!     assert_eq!(total.to_string(), "45.70 EUR");
//!
//!     // The currency determines the number of decimals.
//!     assert_eq!(Money { minor: 500, currency: Currency::parse("JPY")? }.to_string(), "500 JPY");
//!     assert_eq!(Money { minor: 500, currency: Currency::parse("BHD")? }.to_string(), "0.500 BHD");
//!     Ok(())
//! }
//! ```
//!
//! Overflow and mixed currencies are errors. There is no division on purpose: the caller must decide who gets the
//! remainder.
//!
//! `card::check_charge` tells whether a card processor with Stripe's API accepts an amount: its decimals, its minimum
//! and its maximum.

#![warn(missing_docs, clippy::arithmetic_side_effects, clippy::as_conversions)]

mod amount;
pub mod card;
mod currency;

pub use amount::{Error, Money};
pub use currency::{Currency, UnknownCurrency};
