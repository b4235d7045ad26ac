//! Errors of a definition, and of a saved saga that a definition should continue.

/// Why a list of steps is not a saga. Each variant names the rule and the step that breaks it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DefinitionError {
    /// The version is 0, but versions count from 1.
    #[error("saga {saga}: the version must be 1 or more")]
    VersionZero {
        /// The saga's name.
        saga: &'static str,
    },
    /// The saga has no steps.
    #[error("saga {saga}: there must be at least one step")]
    NoSteps {
        /// The saga's name.
        saga: &'static str,
    },
    /// A name is not kebab-case, or is too long. Names become parts of command ids.
    #[error("{name:?}: names must be kebab-case and at most 63 characters")]
    BadName {
        /// The invalid name of the saga or step.
        name: &'static str,
    },
    /// Two steps have the same name, but a step is found by its name.
    #[error("step {step}: the name is used twice")]
    NameTwice {
        /// The name that is used twice.
        step: &'static str,
    },
    /// The saga has two pivots, but there can be only one point of no return.
    #[error("step {second}: a second pivot; the first is {first}")]
    TwoPivots {
        /// The first pivot.
        first: &'static str,
        /// The second pivot.
        second: &'static str,
    },
    /// A retriable step stands before the pivot, where each step must be compensatable.
    #[error("step {step}: retriable, but is before the pivot {pivot}")]
    RetriableBeforePivot {
        /// The name of the retriable step.
        step: &'static str,
        /// The name of the pivot.
        pivot: &'static str,
    },
    /// A compensatable step stands after the pivot or a retriable step, where nothing is undone.
    #[error("step {step}: compensatable, but is after {boundary}, where nothing is undone")]
    CompensatableTooLate {
        /// The name of the compensatable step.
        step: &'static str,
        /// The name of the pivot or retriable step that precedes it.
        boundary: &'static str,
    },
    /// A compensatable step says neither how it is undone, nor that there is nothing to undo.
    #[error(
        "step {step}: compensatable, but no undo is given; say .undo(..) or .nothing_to_undo()"
    )]
    NoUndo {
        /// The step's name.
        step: &'static str,
    },
    /// A step that sends a command has a local undo. Only another command to the participant can stop one that is still
    /// in flight.
    #[error("step {step}: done by a command, so it must be undone by one, not locally")]
    UndoneElsewhere {
        /// The step's name.
        step: &'static str,
    },
    /// A pivot or retriable step has an undo, but such a step is never undone.
    #[error("step {step}: has an undo, but is the pivot or after it")]
    UndoTooLate {
        /// The step's name.
        step: &'static str,
    },
    /// A budget was set for a step that does not exist.
    #[error("a budget is set for {step:?}, which is no step of this saga")]
    BudgetForNoStep {
        /// The step name that the budget was set for.
        step: String,
    },
    /// A step's budget is zero, so it would be spent before the command was sent.
    #[error("step {step}: the budget must be more than zero")]
    ZeroBudget {
        /// The step's name.
        step: &'static str,
    },
    /// A wait or a limit of attempts is zero.
    #[error("timing: {setting} must be more than zero")]
    ZeroWait {
        /// The name of the setting that is zero.
        setting: &'static str,
    },
    /// A step has a wait limit that is not allowed: the limit is zero, the step sends no command, or the rules allow no
    /// wait from the pivot on.
    #[error(
        "step {step}: only a command may wait, for more than zero, and from the pivot on only under Rules::SDK"
    )]
    CannotWait {
        /// The step's name.
        step: &'static str,
    },
    /// A step that may wait has no undo, so its participant could still take a decision after a cancel.
    #[error(
        "step {step}: may wait, so it needs .undo(..), which ends the wait after a cancel; that handler may be empty"
    )]
    WaitWithoutUndo {
        /// The step's name.
        step: &'static str,
    },
    /// A step that may wait from the pivot on has a name of more than 50 characters. An operator's retry would name the
    /// step by its number, and no decision would find that command.
    #[error("step {step}: may wait from the pivot on, so shorten its name to 50 characters")]
    WaitWithLongName {
        /// The step's name.
        step: &'static str,
    },
    /// A delay before the pivot ends after the saga's deadline, which would undo every saga that reaches it.
    #[error(
        "step {step}: this delay ends after DEADLINE, so no saga would pass it; the deadline counts from the saga's start"
    )]
    DelayOutlastsDeadline {
        /// The step's name.
        step: &'static str,
    },
    /// A wait after the pivot is to compensate at its limit, but nothing is undone there.
    #[error("step {step}: nothing is undone after the pivot, so use Otherwise::Continue")]
    WaitUndoesTooLate {
        /// The step's name.
        step: &'static str,
    },
}

impl DefinitionError {
    /// Returns false, because a definition is wrong until its code is changed.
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
        /// The step's name, as the saved saga has it.
        step: String,
    },
    /// The saga is live but has no outstanding command. A live saga always waits for an outcome.
    #[error("the saga is live but has no outstanding command")]
    NothingOutstanding,
    /// The saga waits at a step that has no command in its direction, such as a local step.
    #[error("the saga waits for step {step:?}, which has no command in that direction")]
    NoSuchCommand {
        /// The step's name, as the saved saga has it.
        step: String,
    },
}

impl Unrunnable {
    /// Returns false, because the saved saga or the program must change first.
    pub fn is_transient(&self) -> bool {
        false
    }
}
