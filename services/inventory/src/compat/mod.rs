//! Former names, for programs that were written for an earlier release.
//!
//! Each module has the former names of the module that re-exports it.

#![allow(
    non_upper_case_globals,
    reason = "former variants; they still work as patterns"
)]

pub(crate) mod app;
mod event;

use crate::domain::{CommitAction, ReleaseAction, Reservation, ReturnAction, WrongState};

pub(crate) mod domain {
    pub use tercet_typed_id::InvalidId;

    pub use super::event::{EventId, EventKind, EventKind as Fact, ReservationEvent};
    pub use crate::domain::{
        CommitAction as Commit, ReleaseAction as Release, ReturnAction as Return,
    };
}

impl CommitAction {
    /// Renamed to [`TakeReserved`](Self::TakeReserved).
    #[deprecated(since = "0.1.1", note = "renamed to `TakeReserved`")]
    pub const SellHeld: Self = Self::TakeReserved;

    /// Renamed to [`TakeAvailable`](Self::TakeAvailable).
    #[deprecated(since = "0.1.1", note = "renamed to `TakeAvailable`")]
    pub const SellAfterExpiry: Self = Self::TakeAvailable;

    /// Renamed to [`Refuse`](Self::Refuse).
    #[deprecated(since = "0.1.1", note = "renamed to `Refuse`")]
    pub const NotHeld: Self = Self::Refuse;
}

impl ReleaseAction {
    /// Renamed to [`Release`](Self::Release).
    #[deprecated(since = "0.1.1", note = "renamed to `Release`")]
    pub const GiveBack: Self = Self::Release;
}

impl ReturnAction {
    /// Renamed to [`Return`](Self::Return).
    #[deprecated(since = "0.1.1", note = "renamed to `Return`")]
    pub const TakeBack: Self = Self::Return;

    /// Renamed to [`Nothing`](Self::Nothing).
    #[deprecated(since = "0.1.1", note = "renamed to `Nothing`")]
    pub const IsBack: Self = Self::Nothing;
}

impl Reservation {
    /// Renamed to [`return_stock`](Self::return_stock).
    #[deprecated(since = "0.1.1", note = "renamed to `return_stock`")]
    pub fn take_back(&self) -> Result<ReturnAction, WrongState> {
        self.return_stock()
    }
}

impl From<tercet_command_guard::Error> for crate::Error {
    fn from(error: tercet_command_guard::Error) -> Self {
        tercet_participant::Error::from(error).into()
    }
}

impl From<tercet_batching::Error<Self>> for crate::Error {
    fn from(error: tercet_batching::Error<Self>) -> Self {
        match error {
            tercet_batching::Error::Failed(error) => error,
            tercet_batching::Error::Aborted => Self::TransactionAborted,
        }
    }
}
