//! The guard's answers to a command, and which one a repeated command gets. Pure.

use crate::KeptOutcome;

/// The guard's decision on whether a forward command may be executed.
#[derive(Debug, Clone, PartialEq)]
pub enum Admission {
    /// This transaction has the guard: execute the command, and call [`keep_outcome`](crate::keep_outcome)
    /// once it is decided.
    Fresh,
    /// The command was admitted before and is not decided yet: continue the work in progress.
    Open,
    /// The command was decided before: return this outcome and execute nothing.
    Decided(KeptOutcome),
    /// The command was undone, perhaps before it arrived: never execute it.
    Undone,
    /// The saga has a new owner with a higher epoch: do nothing.
    StaleEpoch {
        /// The highest epoch that the guard has seen for this saga.
        highest: i64,
    },
}

/// The guard's decision on whether an undo may be executed.
#[derive(Debug, Clone, PartialEq)]
pub enum BackwardAdmission {
    /// This transaction has the guard: undo the step, and call [`keep_outcome`](crate::keep_outcome) once
    /// the undo is decided.
    Fresh {
        /// Whether the forward command was admitted. If false, it was never executed and never will be: write a
        /// tombstone for the aggregate, and an outcome that says that nothing changed. If true, it was executed, or
        /// another process is executing it: lock the aggregate and act on its state.
        forward_ran: bool,
    },
    /// The undo was admitted before and is not decided yet: continue the work in progress.
    Open,
    /// The undo was decided before: return this outcome and execute nothing.
    Decided(KeptOutcome),
    /// The saga has a new owner with a higher epoch: do nothing, and roll back.
    StaleEpoch {
        /// The highest epoch that the guard has seen for this saga.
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
