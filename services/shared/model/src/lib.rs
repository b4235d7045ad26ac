#![doc = include_str!("../README.md")]

pub mod archive;
pub mod audit;
pub mod detach;
pub mod guard;
pub mod installation;
pub mod locks;
pub mod lookup;
pub mod outbox;
mod rows;
pub mod server;
pub mod set_aside;
mod trials;
mod when;

pub use rows::{Stored, all, json, of, optional_json};
pub use when::When;

/// A description of one service's database. With it, the tools treat all services alike.
///
/// Not `non_exhaustive`: a service that leaves a part out must not compile.
#[derive(Debug, Clone, Copy)]
pub struct Model {
    /// The `aggregate_type` of the service's events.
    pub aggregate_type: &'static str,
    /// The id under which the service stores its part of an order.
    pub key: Key,
    /// The service's [lookup of ids](lookup).
    pub find_id: &'static str,
    /// The tables that the lookup and the rows of one order are read from, without the outbox and the guard.
    pub tables: &'static [&'static str],
    /// Selects the table, the key as text and the `xmax` of each row that the service locks for an order. `$1` is the
    /// id that [`key`](Self::key) names, `$2` the id of the order's saga, and `$3` has the order's SKUs.
    pub locked_rows: &'static str,
    /// The writes of one order, each with its table, without the outbox and the guard. See [`all_trials`](Self::all_trials).
    pub trials: &'static [(&'static str, &'static str)],
    /// How a participant's part of an order is archived. `None` only for the order service, which selects the orders.
    pub archive_rules: Option<archive::Rules>,
    /// The tables whose rows belong to no order and are archived by age, without the outbox's.
    pub logs: &'static [archive::Log],
}

/// One of the ids that are chosen when an order is placed. A participant without an id of its own uses the order's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Key {
    Order,
    Payment,
    Reservation,
}

impl Key {
    /// Picks this key's id.
    pub fn pick<T>(self, order: T, payment: T, reservation: T) -> T {
        match self {
            Self::Order => order,
            Self::Payment => payment,
            Self::Reservation => reservation,
        }
    }
}
