//! Errors of a definition, and of a saved saga that a definition should continue.

/// Why a list of steps is not a saga. Each variant names the rule and the step that breaks it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DefinitionError {
    /// Versions count from 1.
    #[error("saga {saga}: the version must be 1 or more")]
    VersionZero {
        /// The saga.
        saga: &'static str,
    },
    /// A saga has steps.
    #[error("saga {saga}: there must be at least one step")]
    NoSteps {
        /// The saga.
        saga: &'static str,
    },
    /// Names are parts of command ids.
    #[error("{name:?}: names must be kebab-case and at most 63 characters")]
    BadName {
        /// The saga or step.
        name: &'static str,
    },
    /// A step is found by its name.
    #[error("step {step}: the name is used twice")]
    NameTwice {
        /// The second step of that name.
        step: &'static str,
    },
    /// There is one point of no return.
    #[error("step {second}: a second pivot; the first is {first}")]
    TwoPivots {
        /// The first pivot.
        first: &'static str,
        /// The second pivot.
        second: &'static str,
    },
    /// Steps before the pivot must have an undo.
    #[error("step {step}: retriable, but is before the pivot {pivot}")]
    RetriableBeforePivot {
        /// The step.
        step: &'static str,
        /// The pivot after it.
        pivot: &'static str,
    },
    /// Steps after the pivot are never undone.
    #[error("step {step}: compensatable, but is after {boundary}, where nothing is undone")]
    CompensatableTooLate {
        /// The step.
        step: &'static str,
        /// The pivot or retriable step before it.
        boundary: &'static str,
    },
    /// A compensatable step says how it is undone, or that there is nothing to undo.
    #[error(
        "step {step}: compensatable, but no undo is given; say .undo(..) or .nothing_to_undo()"
    )]
    NoUndo {
        /// The step.
        step: &'static str,
    },
    /// Only a command to the participant can stop another one that is still in flight.
    #[error("step {step}: done by a command, so it must be undone by one, not locally")]
    UndoneElsewhere {
        /// The step.
        step: &'static str,
    },
    /// A pivot or retriable step is never undone.
    #[error("step {step}: has an undo, but is the pivot or after it")]
    UndoTooLate {
        /// The step.
        step: &'static str,
    },
    /// A budget was set for a step that does not exist.
    #[error("a budget is set for {step:?}, which is no step of this saga")]
    BudgetForNoStep {
        /// The name given.
        step: String,
    },
    /// It would be spent before the command was sent.
    #[error("step {step}: the budget must be more than zero")]
    ZeroBudget {
        /// The step.
        step: &'static str,
    },
    /// A wait of zero.
    #[error("timing: {setting} must be more than zero")]
    ZeroWait {
        /// The setting.
        setting: &'static str,
    },
    /// Only a participant can say that it waits.
    #[error(
        "step {step}: only a command may wait, for more than zero, and from the pivot on only under Rules::SDK"
    )]
    CannotWait {
        /// The step.
        step: &'static str,
    },
    /// Its participant could still take a decision after a cancel.
    #[error(
        "step {step}: may wait, so it needs .undo(..), which ends the wait after a cancel; that handler may be empty"
    )]
    WaitWithoutUndo {
        /// The step.
        step: &'static str,
    },
    /// An operator's retry of it would be named by its number, and no decision would find that.
    #[error("step {step}: may wait from the pivot on, so shorten its name to 50 characters")]
    WaitWithLongName {
        /// The step.
        step: &'static str,
    },
}

impl DefinitionError {
    /// Never: a definition is wrong until its code is changed.
    pub fn is_transient(&self) -> bool {
        false
    }
}

/// Why a definition cannot continue a saved saga. The driver should quarantine that saga; others are not
/// affected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Unrunnable {
    /// The saga is at a step that the definition does not have.
    #[error("the saga is at step {step:?}, which its definition does not have")]
    StepUnknown {
        /// The step of the row.
        step: String,
    },
    /// A live saga always waits for an outcome.
    #[error("the saga is live but has no outstanding command")]
    NothingOutstanding,
    /// The step runs inside a transaction and never waits.
    #[error("the saga waits for step {step:?}, which has no command in that direction")]
    NoSuchCommand {
        /// The step of the row.
        step: String,
    },
}

impl Unrunnable {
    /// Never: the row or the program must change first.
    pub fn is_transient(&self) -> bool {
        false
    }
}
