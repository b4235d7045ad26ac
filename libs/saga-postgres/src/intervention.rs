//! An operator's actions on a saga, and the reasons to refuse one.

use std::fmt;

use tercet_saga::{EndState, Failure};
use uuid::Uuid;

/// An operator's request to change a saga.
#[derive(Clone, Debug, PartialEq)]
pub struct Intervention {
    /// The id of the saga to change.
    pub saga_id: Uuid,
    /// The saga's version as the operator saw it. If the saga has another one by now, nothing is done.
    pub expected_version: i64,
    /// The operator who requests the change. The name is never deleted.
    pub actor: String,
    /// The reason for the change. It is never deleted, and is shown only to operators.
    pub reason: String,
    /// The action to take.
    pub action: Action,
}

/// An operator's action on a saga.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Send the outstanding command now, under a higher epoch.
    Retry,
    /// Compensate the saga. That is possible until its pivot is outstanding.
    TurnBack(Failure),
    /// Close a stuck saga manually.
    Close {
        /// Whether the saga ends as done or as undone.
        end: EndState,
        /// The saga's failure, if it is closed as undone and had none.
        failure: Failure,
    },
}

impl Action {
    /// Returns the name under which the action is stored.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Retry => "RETRY",
            Self::TurnBack(_) => "TURN_BACK",
            Self::Close { end, .. } => match end {
                EndState::Done => "CLOSE_AS_DONE",
                EndState::Undone => "CLOSE_AS_UNDONE",
            },
        }
    }
}

/// Why an intervention was refused. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refusal {
    /// The saga has changed since the operator looked at it.
    Changed {
        /// The saga's current version.
        version: i64,
    },
    /// The saga is finished.
    Ended,
    /// The saga is being compensated already.
    TurnsBack,
    /// The pivot is outstanding or done: the saga can no longer be compensated.
    PastPivot,
    /// The saga is not stuck and may still finish.
    NotStuck,
    /// The saga is neither at an undo nor at a step after its pivot.
    NotSkippable,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Changed { version } => {
                write!(
                    f,
                    "it has changed since you looked at it and is now at version {version}"
                )
            }
            Self::Ended => f.write_str("it is finished"),
            Self::TurnsBack => f.write_str("it is being compensated already"),
            Self::PastPivot => {
                f.write_str("its pivot is outstanding or done, so it can no longer be compensated")
            }
            Self::NotStuck => f.write_str("it is not stuck and may still finish"),
            Self::NotSkippable => {
                f.write_str("only an undo or a step after the pivot can be skipped")
            }
        }
    }
}
