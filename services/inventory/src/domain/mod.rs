//! Stock, reservations and their events: pure types and rules, without IO and without a clock.

mod basket;
pub(crate) mod event;
mod ids;
mod reservation;
mod sku;
mod stock;

// An order's path ends here. The other subjects have folders.
pub(crate) mod back_office {
    pub(crate) mod count;
    pub(super) mod shards;
}

pub use back_office::shards::{InvalidShardCount, ShardCount};
pub use basket::{Basket, InvalidBasket, InvalidQuantity, Line, MissingLine, Quantity, last_units};
pub use ids::{AdjustmentId, OrderId, ReservationId};
pub use reservation::{CommitAction, ReleaseAction, Reservation, ReturnAction, WrongState};
pub use sku::{InvalidSku, Sku};
pub use stock::{Adjustment, Delta, InvalidDelta, Movement, StockLevel};
pub use tercet_inventory_model::{State, UnknownState};

#[doc(hidden)]
pub use crate::compat::domain::*;
