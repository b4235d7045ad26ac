//! Orders and products: types and rules without IO or clock.

mod after_sale;
mod balance;
mod card;
mod exchange;
mod ids;
mod order;
mod product;
mod text;

pub use after_sale::{
    AfterSale, Change, Return, Shipment, ShipmentState, Units, is_same_tracking_number,
};
pub use balance::Refunds;
pub use card::card_minor;
pub use exchange::{FailedExchange, Link, Replacement};
pub use ids::{EventId, OrderId, PaymentId, ReservationId, SagaId};
pub use order::{CancelReason, LINES_MAX, MissingLine, OrderState, QUANTITY_MAX, UnknownState};
pub use product::{Product, Sku};
pub use tercet_money::{Currency, Money, UnknownCurrency};
pub use text::{CustomerId, InvalidText, PaymentMethod, Remark};
