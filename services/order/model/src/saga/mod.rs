//! What the service and the tools both know about an order's sagas: their kinds, their steps and their budgets.

pub mod budgets;
pub mod kind;
mod step_info;
pub mod steps;

pub use step_info::{StepInfo, awaited, awaits_answer, is_placing, is_returning, kinds, stage};
pub use steps::Wording;
pub use tercet_saga::{Class, Direction};

/// The reason of `RefundDelayed` while the card processor has accepted a refund and not finished it. That can take
/// days, so payment-service has the alert for it.
pub const REFUND_PENDING: &str = "REFUND_PENDING";
