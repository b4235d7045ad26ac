//! The command guard.

use crate::bug::{Bug, It};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a command in progress is executed again",
        file: "libs/command-guard/src/admission.rs",
        before: "Existing::Guard { .. } => Admission::Open,",
        after: "Existing::Guard { .. } => Admission::Fresh,",
        test: It("forward::command_is_fresh_once_then_open_then_decided"),
    },
    Bug {
        name: "a command is executed after its undo",
        file: "libs/command-guard/src/admission.rs",
        before: "Existing::Guard { undone: true, .. } => Admission::Undone,",
        after: "Existing::Guard { undone: true, .. } => Admission::Fresh,",
        test: It("backward::command_waits_for_the_undo_and_is_rejected"),
    },
    Bug {
        name: "an undo does not stop late duplicates",
        file: "libs/command-guard/src/row.rs",
        before: "DO UPDATE SET undone = true",
        after: "DO UPDATE SET undone = own.undone",
        test: It("backward::undo_after_command_rejects_late_duplicates"),
    },
    Bug {
        name: "a command with a stale epoch is executed",
        file: "libs/command-guard/src/row.rs",
        before: "WHERE epoch >= coalesce(",
        after: "WHERE true OR epoch >= coalesce(",
        test: It("forward::lower_epoch_is_rejected_for_every_step_of_the_saga"),
    },
    Bug {
        name: "a higher epoch is not stored",
        file: "libs/command-guard/src/row.rs",
        before: "UPDATE command_guards SET epoch = $4",
        after: "UPDATE command_guards SET epoch = epoch",
        test: It("forward::resending_with_a_higher_epoch_raises_the_epoch"),
    },
    Bug {
        name: "a command gets a second outcome",
        file: "libs/command-guard/src/outcome.rs",
        before: "AND g.direction = decision.direction AND g.outcome IS NULL",
        after: "AND g.direction = decision.direction",
        test: It("forward::second_outcome_of_a_command_is_rejected"),
    },
];
