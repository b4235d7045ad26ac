//! Orders, products and pricing: types and rules without IO or clock. The tools share the simple ones.

mod adjustments;
mod draft;
mod order;
mod progress;
mod reference;
mod violation;

// An order's path ends here. The other subjects have folders.
mod after_sale;
pub(crate) mod back_office {
    pub(crate) mod catalogue;
    pub(crate) mod history;
}

pub(crate) use after_sale::{LinkRequest, Party, Refusal, Report, ReturnRequest};
pub(crate) use draft::{Draft, NO_CARD, NotPriced, TotalMismatch};
pub(crate) use order::{Adjustment, Line, Order, Original};
pub(crate) use progress::{Progress, stage};
pub(crate) use reference::customers_reference;
pub(crate) use tercet_order_model::domain::{
    AfterSale, CancelReason, Change, Currency, CustomerId, EventId, LINES_MAX, Link, MissingLine,
    Money, OrderId, OrderState, PaymentId, PaymentMethod, Product, QUANTITY_MAX, Refunds, Remark,
    Replacement, ReservationId, Return, SagaId, Shipment, ShipmentState, Sku, Units,
    is_same_tracking_number,
};
pub(crate) use violation::Violation;
