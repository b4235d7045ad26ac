//! The released definitions of the sagas. They describe version 1 of each kind, and never change.

mod about;
pub mod cancel_order;
pub mod place_order;
pub mod place_with_hold;
pub mod return_lines;
pub mod variants;

pub use about::{About, OrderSaga, OrderStep, Previous};
