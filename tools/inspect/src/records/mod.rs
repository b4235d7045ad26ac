//! The rows of the services' model crates under one name, and the card processor's records. The audit, `tercet why`,
//! the demo and the end-to-end tests all use these.
//!
//! Where a service is asked instead of its database, its answers are in [`tercet_client::view`].

pub use tercet_client::view::short_type;
pub use tercet_inventory_model::rows::{Reservation, Shard, Stock, StockMovement};
pub use tercet_model::{
    Stored, When, all,
    guard::Guard,
    of,
    outbox::{Event, Pending},
};
pub use tercet_order_model::rows::{CancelReason, DeadLetter, MissingLine, Order, Saga};
pub use tercet_payment_model::rows::{GatewayCall, LedgerEntry, Payment, PendingRefund, Refund};
pub use tercet_processor::{Account, Charge, Dispute, GatewayRefund, ProcessorRecords};
