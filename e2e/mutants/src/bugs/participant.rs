//! The participant library.

use crate::bug::{Bug, It};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "an outcome is not copied to its guard",
        file: "libs/participant/src/participant.rs",
        before: "(!outcomes.is_empty()).then(",
        after: "false.then(",
        test: It("commands::repeated_command_returns_the_published_outcome"),
    },
    Bug {
        name: "a stale undo is committed",
        file: "libs/participant/src/participant.rs",
        before: "BackwardAdmission::StaleEpoch { highest } => Err(Error::StaleEpoch { highest }),",
        after: "BackwardAdmission::StaleEpoch { highest } => Ok(Admission::StaleEpoch { highest }.into()),",
        test: It("commands::stale_undo_does_not_leave_its_command_marked_as_undone"),
    },
    Bug {
        name: "work is handed over before the commit",
        file: "libs/participant/src/participant.rs",
        before: "self.after_commit.push(Box::new(action));",
        after: "action();",
        test: It("later::action_after_commit_does_not_run_after_a_rollback"),
    },
];
