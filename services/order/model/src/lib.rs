//! The order service's states, rows and steps, its lookup of ids and its rules for archiving. The service and the
//! tools both use them.

pub mod archive;
pub mod audit;
pub mod domain;
mod model;
pub mod pause;
pub mod recovery;
pub mod rows;
pub mod saga;
mod services;
pub mod shipping;
mod trials;
pub mod webhooks;

pub use domain::OrderState;
pub use model::MODEL;
pub use services::{Service, ServiceFacts};

/// The check of order-service's `/readyz` that fails while it refuses new orders.
pub const ADMISSION_CHECK: &str = "admission";

/// For how many hours after placing it the role `customer` may cancel a confirmed order, or drop its lines.
pub const CANCEL_HOURS_VARIABLE: &str = "ORDER_CUSTOMER_CANCEL_HOURS";

/// It is short, because Tercet cannot see that an order has left if the warehouse reports nothing.
pub const CANCEL_HOURS_DEFAULT: u32 = 1;

/// Whether the role `customer` may neither place an order nor drop its lines.
pub const RESTRICT_CUSTOMERS_VARIABLE: &str = "ORDER_RESTRICT_CUSTOMERS";

/// `GetOrderHistory` returns at most so many events of one order.
pub const HISTORY_EVENTS_MAX: u16 = 1_000;

pub use tercet_saga::NOT_SHOWN;
