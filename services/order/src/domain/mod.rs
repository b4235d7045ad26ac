//! Orders, products and pricing: types and rules without IO or clock. The tools share the simple ones.

mod adjustments;
mod draft;
mod order;
mod progress;
mod reference;
mod sale;
mod violation;

pub(crate) use draft::{Draft, NO_CARD, NotPriced, TotalMismatch};
pub(crate) use order::{Adjustment, Line, Order, Original};
pub(crate) use progress::{Progress, stage};
pub(crate) use reference::customers_reference;
pub(crate) use sale::{LinkRequest, Party, Refusal, Report, ReturnRequest};
pub(crate) use tercet_order_model::domain::{
    AfterSale, CancelReason, Change, Currency, CustomerId, EventId, LINES_MAX, Link, MissingLine,
    Money, OrderId, OrderState, PaymentId, PaymentMethod, Product, QUANTITY_MAX, Refunds, Remark,
    Replacement, ReservationId, Return, SagaId, Shipment, ShipmentState, Sku, Units,
};
pub use violation::Violation;
