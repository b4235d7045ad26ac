//! An order's limits, its states, and why it was cancelled.

use serde::{Deserialize, Serialize};

use crate::domain::Sku;

/// Per order.
pub const LINES_MAX: usize = 50;
/// Per SKU and order.
pub const QUANTITY_MAX: i64 = 1_000_000;

/// An order is PENDING while the saga that places it runs or compensates. Only an order that was CONFIRMED
/// becomes CANCELLING.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum OrderState {
    Pending,
    Confirmed,
    Cancelling,
    Cancelled,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown order state {0:?}")]
pub struct UnknownState(pub String);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CancelReason {
    /// `UPPER_SNAKE`, for example `OUT_OF_STOCK`.
    pub reason: String,
    pub message: String,
    /// The lines that were out of stock.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_lines: Vec<MissingLine>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingLine {
    pub sku: Sku,
    pub requested: i64,
    pub available: i64,
}

impl CancelReason {
    /// Customers see it. The operator's own reason is only in the audit log.
    pub fn by_operator() -> Self {
        Self {
            reason: "CANCELLED_BY_OPERATOR".to_owned(),
            message: "cancelled by the shop".to_owned(),
            missing_lines: Vec::new(),
        }
    }

    pub fn by_customer() -> Self {
        Self {
            reason: "CANCELLED_BY_CUSTOMER".to_owned(),
            message: "cancelled by the customer".to_owned(),
            missing_lines: Vec::new(),
        }
    }
}

impl OrderState {
    pub const ALL: [Self; 4] = [
        Self::Pending,
        Self::Confirmed,
        Self::Cancelling,
        Self::Cancelled,
    ];

    /// As it is stored.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "PENDING",
            Self::Confirmed => "CONFIRMED",
            Self::Cancelling => "CANCELLING",
            Self::Cancelled => "CANCELLED",
        }
    }

    pub fn parse(text: &str) -> Result<Self, UnknownState> {
        Self::ALL
            .into_iter()
            .find(|state| state.as_str() == text)
            .ok_or_else(|| UnknownState(text.to_owned()))
    }

    /// The order does not change any more without a new request.
    pub const fn is_finished(self) -> bool {
        matches!(self, Self::Confirmed | Self::Cancelled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_round_trip_through_text_and_json() {
        for state in OrderState::ALL {
            assert_eq!(OrderState::parse(state.as_str()), Ok(state));
            let json = serde_json::to_value(state).unwrap();
            assert_eq!(json, state.as_str());
        }
    }
}
