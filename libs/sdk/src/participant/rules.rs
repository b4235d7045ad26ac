//! When a handler may run, if its step has attempts outside a transaction. PURE: the exhaustive check compiles this file.

/// What has become of the step's forward command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Forward {
    /// It has no outcome. Perhaps it has never arrived.
    Open,
    /// Its handler has replied that it waits.
    Waiting,
    Done,
    Refused,
}

/// One step of one saga, as read under the lock of its guards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct StepState {
    pub(crate) forward: Forward,
    /// The undo has arrived.
    pub(crate) is_undone: bool,
    /// The undo has its outcome.
    pub(crate) is_undo_decided: bool,
    /// Of outside calls, in both directions. Each is committed before its call begins.
    pub(crate) attempts: i32,
    /// The latest attempt has not ended, and its lease has not expired.
    pub(crate) is_running: bool,
}

/// What to do with a command that has no outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    RunHandler,
    /// Nothing now. If it is still needed, the saga sends the command again.
    Leave,
    /// Reply that the undo is done, without its handler.
    NothingToUndo,
}

impl StepState {
    pub(crate) fn next_for_command(self) -> Next {
        if self.forward == Forward::Open && !self.is_undone && !self.is_running {
            Next::RunHandler
        } else {
            Next::Leave
        }
    }

    pub(crate) fn next_for_undo(self) -> Next {
        // Beside a running attempt, the undo could find nothing a moment before the effect.
        if self.is_undo_decided || self.is_running {
            return Next::Leave;
        }
        match self.forward {
            Forward::Done | Forward::Waiting => Next::RunHandler,
            // An attempt without a reply may have taken effect.
            Forward::Open if self.attempts > 0 => Next::RunHandler,
            Forward::Open | Forward::Refused => Next::NothingToUndo,
        }
    }
}

/// Whether a refusal in this attempt, counted from 1, proves that the step left no effect. All earlier attempts have
/// ended without a reply, and "the address is taken" may mean that one of them took it.
pub(crate) fn is_refusal_final(attempt: i32, refusals_cover_earlier_attempts: bool) -> bool {
    attempt == 1 || refusals_cover_earlier_attempts
}
