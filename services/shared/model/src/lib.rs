//! The base of the services' model crates: `tercet-order-model`, `tercet-payment-model` and `tercet-inventory-model`.
//! Each of them has one service's states and rows, and a `Model` with its lookup of ids, its trial writes and its rules
//! for archiving. The service and the tools both use it. None of these crates depends on tonic or Kafka.
//!
//! | module | contents |
//! |---|---|
//! | the root | `Model`; `row!` and `Stored`, which declare a row and its SELECT; `When`, a time by the database's clock |
//! | `lookup` | the lookup of ids, for `tercet why` and the console's search |
//! | `outbox`, `guard` | the rows of the library tables that several services have |
//! | `locks` | the transactions that hold an order's rows, or whole tables |
//! | `archive` | the form of the rules for archiving, and their statements |
//! | `audit` | how the audit finds a service's aggregates and reads their rows |
//! | `installation` | the identity of a service's database, and whether it has been restored |
//! | `server` | whether a database has lost events when its server has changed |
//! | `detach`, `set_aside` | how the copy of a database gets an identity of its own, and how that is undone |
//!
//! The tables that only the order service has (sagas, inbox, idempotency keys) are in `tercet-order-model`. Its rules
//! for archiving orders are in its module `archive`, not in its `Model`.
//!
//! A row, which `tercet_model::of` reads for one id and `tercet_model::all` for all:
//!
//! ```rust
//! use tercet_model::{Stored, When, row};
//!
//! row! {
//!     pub struct Shipment {
//!         pub order_id: uuid::Uuid,
//!         pub changed: When,
//!     }
//! }
//!
//! impl Stored for Shipment {
//!     const SELECT: &'static str = "
//!         SELECT order_id, ARRAY[updated_at, now()] AS changed
//!           FROM shipments WHERE $1::uuid IS NULL OR order_id = $1";
//! }
//! ```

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
