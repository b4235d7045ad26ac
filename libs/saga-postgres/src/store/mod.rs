//! The statements, and the rows that they return. Each takes a connection: the caller owns the transaction.

mod interventions;
mod live;
mod lock;
mod quarantine;
mod row;
mod save;
mod timers;
mod versions;

pub(crate) use interventions::record_intervention;
pub(crate) use live::{Live, live, steps_of_awake};
pub(crate) use lock::{Rival, lock, record_and_lock};
pub(crate) use quarantine::mark_quarantined;
pub use row::{CORRUPT_ROW, UNKNOWN_DEFINITION};
pub(crate) use row::{SagaRow, State};
pub(crate) use save::{Lease, New, Save, insert, insert_in, save};
pub(crate) use timers::{begin_scan, due, idle, make_due, parked, postpone, wake};
pub(crate) use versions::register;

#[cfg(test)]
mod tests;
