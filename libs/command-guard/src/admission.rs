//! The guard's answers to a command, and which one a repeated command gets. Pure.

use crate::KeptOutcome;

/// Whether a forward command may be executed.
#[derive(Debug, Clone, PartialEq)]
pub enum Admission {
    /// This transaction has the guard: execute the command, and call [`keep_outcome`](crate::keep_outcome)
    /// once it is decided.
    Fresh,
    /// It was admitted before and is not decided yet: continue the work in progress.
    Open,
    /// It was decided before: return this outcome and execute nothing.
    Decided(KeptOutcome),
    /// It was undone, perhaps before it arrived: never execute it.
    Undone,
    /// The saga has another owner, with this epoch: do nothing.
    StaleEpoch {
        /// The highest epoch of this saga.
        highest: i64,
    },
}

/// Whether an undo may be executed.
#[derive(Debug, Clone, PartialEq)]
pub enum BackwardAdmission {
    /// This transaction has the guard: undo the step, and call [`keep_outcome`](crate::keep_outcome) once
    /// the undo is decided.
    Fresh {
        /// False: the forward command was never executed and never will be. Write a tombstone for the
        /// aggregate, and an outcome that says that nothing changed. True: it was executed, or another
        /// process is executing it. Lock the aggregate and act on its state.
        forward_ran: bool,
    },
    /// It was admitted before and is not decided yet: continue the work in progress.
    Open,
    /// It was decided before: return this outcome and execute nothing.
    Decided(KeptOutcome),
    /// The saga has another owner, with this epoch: do nothing, and roll back.
    StaleEpoch {
        /// The highest epoch of this saga.
        highest: i64,
    },
}

/// Why no guard was inserted for a command.
pub(crate) enum Existing {
    /// The saga has a guard with this higher epoch.
    HigherEpoch { highest: i64 },
    /// The command has a guard already.
    Guard {
        undone: bool,
        outcome: Option<KeptOutcome>,
    },
}

impl Existing {
    pub(crate) fn forward(self) -> Admission {
        match self {
            Existing::HigherEpoch { highest } => Admission::StaleEpoch { highest },
            Existing::Guard { undone: true, .. } => Admission::Undone,
            Existing::Guard {
                outcome: Some(outcome),
                ..
            } => Admission::Decided(outcome),
            Existing::Guard { .. } => Admission::Open,
        }
    }

    pub(crate) fn backward(self) -> BackwardAdmission {
        match self {
            Existing::HigherEpoch { highest } => BackwardAdmission::StaleEpoch { highest },
            Existing::Guard {
                outcome: Some(outcome),
                ..
            } => BackwardAdmission::Decided(outcome),
            Existing::Guard { .. } => BackwardAdmission::Open,
        }
    }
}
