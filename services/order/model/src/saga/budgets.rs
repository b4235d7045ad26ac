//! The time budgets that have a setting: order-service reads them, and `tercet why` names them.

use super::steps::{CHARGE_PAYMENT, HOLD_PAYMENT, RESERVE_STOCK};

/// A setting of order-service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    pub variable: &'static str,
    pub default_seconds: u32,
}

pub const RESERVE: Budget = Budget {
    variable: "ORDER_RESERVE_BUDGET_SECONDS",
    default_seconds: 30,
};

pub const CHARGE: Budget = Budget {
    variable: "ORDER_CHARGE_BUDGET_SECONDS",
    default_seconds: 300,
};

/// How long a customer has for 3-D Secure. It counts against no other budget.
pub const CHALLENGE: Budget = Budget {
    variable: "ORDER_CHALLENGE_SECONDS",
    default_seconds: 900,
};

/// Of all steps before the pivot together.
pub const BEFORE_PIVOT: Budget = Budget {
    variable: "ORDER_SAGA_BUDGET_SECONDS",
    default_seconds: 480,
};

/// The budget of a step's forward command, if it has a setting.
pub fn of_step(step: &str) -> Option<Budget> {
    match step {
        RESERVE_STOCK => Some(RESERVE),
        CHARGE_PAYMENT | HOLD_PAYMENT => Some(CHARGE),
        _ => None,
    }
}
