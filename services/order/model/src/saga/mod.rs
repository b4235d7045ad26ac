//! The definitions of an order's sagas. They do no IO.

mod about;
pub mod budgets;
pub mod cancel_order;
pub mod place_order;
pub mod place_with_hold;
pub mod return_lines;
mod steps;
pub mod variants;

pub use about::{About, OrderSaga, OrderStep, Previous, Wording};
pub use steps::{StepInfo, awaited, is_placing, is_returning, kinds, stage};
pub use tercet_saga::{Class, Direction};

/// The reason of `RefundDelayed` while the card processor has accepted a refund and not finished it. That can take
/// days, so payment-service has the alert for it.
pub const REFUND_PENDING: &str = "REFUND_PENDING";
