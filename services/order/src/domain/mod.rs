//! Orders, products and pricing: types and rules without IO or clock. The tools share most of them.

mod draft;
mod sale;
mod terms;
mod violation;

pub use draft::Draft;
pub(crate) use draft::NO_CARD;
pub(crate) use sale::{Party, Refusal, Report, ReturnRequest, Sale};
pub(crate) use tercet_order_model::domain::{
    AfterSale, Change, Return, Shipment, ShipmentState, Units,
};
pub use tercet_order_model::domain::{
    CancelReason, Currency, CustomerId, EventId, InvalidText, LINES_MAX, MissingLine, Money,
    NewOrder, Order, OrderId, OrderIds, OrderState, PaymentId, PaymentMethod, PricedLine, Product,
    QUANTITY_MAX, Remark, ReservationId, SagaId, Sku, UnknownCurrency, UnknownState,
};
pub(crate) use terms::{Adjustment, Details, Terms, TotalMismatch};
pub use violation::Violation;

pub use crate::layers::compat::domain::*;
