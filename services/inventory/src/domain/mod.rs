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

pub(crate) use back_office::shards::ShardCount;
pub(crate) use basket::{Basket, Line, MissingLine, Quantity, last_units};
pub(crate) use ids::{AdjustmentId, OrderId, ReservationId};
pub(crate) use reservation::{CommitAction, ReleaseAction, Reservation, ReturnAction, WrongState};
pub(crate) use sku::Sku;
pub(crate) use stock::{Adjustment, Delta, Movement, StockLevel};
pub(crate) use tercet_inventory_model::State;
