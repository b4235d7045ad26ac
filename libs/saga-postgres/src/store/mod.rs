//! The statements, and the rows that they return. Each takes a connection: the caller owns the transaction.

mod interventions;
mod live;
mod lock;
mod notes;
mod quarantine;
mod row;
mod save;
mod timers;
mod versions;

pub(crate) use interventions::{Request, record_intervention};
pub(crate) use live::{Live, live, live_by_definition, longest_awake, steps_of_awake};
pub use lock::INBOX_NAME;
pub(crate) use lock::{IfLocked, lock, read, record_and_lock};
pub use notes::{FORMER_DATA, SAGA_TERMS, STEP_ARGUMENTS, STEP_DECISION, STEP_RESULT};
pub(crate) use notes::{
    HIDDEN, History, KeptDecision, Note, SendFault, read_histories, record_errors,
};
pub(crate) use quarantine::{HAND_OVER, Retry, corrupt_rows, flag_quarantined};
pub use row::{CORRUPT_ROW, UNKNOWN_DEFINITION};
pub(crate) use row::{OtherRelease, SagaRow, State, read_data, require_no_loss};
pub(crate) use save::{Lease, New, Save, insert, insert_in, save};
pub(crate) use timers::{
    Asking, begin_scan, due, idle, is_any_due, make_due, oldest_due, parked, pause, postpone, wake,
};
pub(crate) use versions::register;

#[cfg(test)]
mod tests;
