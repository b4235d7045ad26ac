//! An order, its states, and why it was cancelled.

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use crate::domain::{
    Currency, CustomerId, Money, OrderId, PaymentId, PaymentMethod, ReservationId, SagaId, Sku,
    Units,
};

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
pub struct PricedLine {
    pub sku: Sku,
    pub quantity: i64,
    pub unit_price_minor: i64,
}

/// A valid, priced order that is not saved yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewOrder {
    pub customer_id: CustomerId,
    pub payment_method: PaymentMethod,
    pub lines: Vec<PricedLine>,
    pub total: Money,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub id: OrderId,
    pub customer_id: CustomerId,
    pub state: OrderState,
    pub currency: Currency,
    pub total_minor: i64,
    pub payment_method: PaymentMethod,
    pub lines: Vec<PricedLine>,
    pub cancel_reason: Option<CancelReason>,
    /// The saga that places the order.
    pub saga_id: SagaId,
    /// The latest saga that cancels, or tried to cancel, the order after it was confirmed.
    #[serde(default)]
    pub cancel_saga_id: Option<SagaId>,
    pub payment_id: PaymentId,
    pub reservation_id: ReservationId,
    /// Increases by one with every event of the order.
    pub version: i64,
    #[serde(with = "time::serde::rfc3339")]
    pub created_at: OffsetDateTime,
    #[serde(with = "time::serde::rfc3339")]
    pub updated_at: OffsetDateTime,
}

/// Chosen before the first command is sent.
#[derive(Clone, Copy, Debug)]
pub struct OrderIds {
    pub order: OrderId,
    pub saga: SagaId,
    pub payment: PaymentId,
    pub reservation: ReservationId,
}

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

impl Order {
    pub fn units(&self) -> Units {
        self.lines
            .iter()
            .map(|it| (it.sku.to_string(), it.quantity))
            .collect()
    }

    pub fn latest_saga_id(&self) -> SagaId {
        self.cancel_saga_id.unwrap_or(self.saga_id)
    }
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

impl OrderIds {
    #[allow(
        clippy::new_without_default,
        reason = "a default that differs each time misleads"
    )]
    pub fn new() -> Self {
        Self {
            order: OrderId::new(),
            saga: SagaId::new(),
            payment: PaymentId::new(),
            reservation: ReservationId::new(),
        }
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
