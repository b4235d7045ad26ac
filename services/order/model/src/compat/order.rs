//! The released types of an order. They lack its names, adjustments, reference, parcels and returns.

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use crate::domain::{
    CancelReason, Currency, CustomerId, Money, OrderId, OrderState, PaymentId, PaymentMethod,
    ReservationId, SagaId, Sku, Units,
};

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
