//! Compares the card processor's settlement report with the payments, movement by movement.
//!
//! [`settlement`] reads the report and `recorded` the payment database. `identify` finds the payments of rows
//! without metadata. Both sides are sorted together on disk, so that memory does not grow with them, and compared in
//! one pass. Nothing is corrected here.

mod category;
mod compare;
mod finding;
mod identify;
mod lookalikes;
mod output;
mod period;
mod recorded;
mod run;
pub mod settlement;
pub mod sorter;
mod tally;
mod unchecked;
mod uncompared;
mod zone;

pub use finding::{Difference, Kind};
pub use period::Bound;
pub use run::{Reconciliation, Sides};
pub use zone::Zone;
