//! The released types of an order, and their conversions.

use std::collections::{BTreeSet, HashMap};

pub use tercet_order_model::domain::{
    CancelReason, Currency, CustomerId, EventId, InvalidText, LINES_MAX, MissingLine, Money,
    NewOrder, Order, OrderId, OrderIds, OrderState, PaymentId, PaymentMethod, PricedLine, Product,
    QUANTITY_MAX, Remark, ReservationId, SagaId, Sku, UnknownCurrency, UnknownState,
};
pub use tercet_typed_id::InvalidId;

use crate::layers::domain as live;
pub use crate::layers::domain::Violation;

/// A requested order, before validation.
#[derive(Clone, Debug, Default)]
pub struct Draft {
    pub customer_id: String,
    pub currency: String,
    pub payment_method: String,
    /// SKU and quantity, as sent.
    pub lines: Vec<(String, i64)>,
    /// Violations outside of the order itself, for example a missing idempotency key.
    pub rejected: Vec<Violation>,
}

impl Draft {
    /// The products that [`price`](Self::price) needs.
    pub fn skus(&self) -> BTreeSet<Sku> {
        self.clone().into_live().skus()
    }

    /// Validates and prices the order.
    pub fn price(&self, products: &HashMap<Sku, Product>) -> Result<NewOrder, Vec<Violation>> {
        match self.clone().into_live().price(products) {
            Ok(order) => Ok(new_order(order)),
            Err(live::NotPriced::Invalid(violations)) => Err(violations),
            // This draft expects no total.
            Err(live::NotPriced::TotalMismatch(_)) => Err(Vec::new()),
        }
    }

    pub(super) fn into_live(self) -> live::Draft {
        live::Draft {
            customer_id: self.customer_id,
            currency: self.currency,
            payment_method: self.payment_method,
            lines: self.lines,
            rejected: self.rejected,
            ..live::Draft::default()
        }
    }
}

pub(super) fn new_order(order: live::Order) -> NewOrder {
    NewOrder {
        total: order.total(),
        customer_id: order.customer_id,
        payment_method: order.payment_method,
        lines: order.lines.into_iter().map(released_line).collect(),
    }
}

pub(super) fn released(order: live::Order) -> Order {
    Order {
        id: order.id,
        customer_id: order.customer_id,
        state: order.state,
        currency: order.currency,
        total_minor: order.total_minor,
        payment_method: order.payment_method,
        lines: order.lines.into_iter().map(released_line).collect(),
        cancel_reason: order.cancel_reason,
        saga_id: order.saga_id,
        cancel_saga_id: order.cancel_saga_id,
        payment_id: order.payment_id,
        reservation_id: order.reservation_id,
        version: order.version,
        created_at: order.created_at,
        updated_at: order.updated_at,
    }
}

pub(super) fn unsaved(ids: OrderIds, order: NewOrder) -> live::Order {
    let lines = order.lines.into_iter().map(|line| live::Line {
        sku: line.sku,
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
        name: String::new(),
    });
    live::Order {
        id: ids.order,
        saga_id: ids.saga,
        payment_id: ids.payment,
        reservation_id: ids.reservation,
        ..live::Order::new(
            order.customer_id,
            order.payment_method,
            lines.collect(),
            order.total,
        )
    }
}

pub(super) fn saved(order: &Order) -> live::Order {
    let ids = OrderIds {
        order: order.id,
        saga: order.saga_id,
        payment: order.payment_id,
        reservation: order.reservation_id,
    };
    let new = NewOrder {
        customer_id: order.customer_id.clone(),
        payment_method: order.payment_method.clone(),
        lines: order.lines.clone(),
        total: Money {
            minor: order.total_minor,
            currency: order.currency,
        },
    };
    live::Order {
        state: order.state,
        cancel_reason: order.cancel_reason.clone(),
        cancel_saga_id: order.cancel_saga_id,
        version: order.version,
        created_at: order.created_at,
        updated_at: order.updated_at,
        ..unsaved(ids, new)
    }
}

fn released_line(line: live::Line) -> PricedLine {
    PricedLine {
        sku: line.sku,
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
    }
}
