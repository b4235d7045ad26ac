//! The saga's decisions.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "the outcome of any command advances the saga",
        file: "libs/saga/src/instance.rs",
        before: "self.command_id.as_deref() == Some(command_id)",
        after: "self.command_id.is_some() && !command_id.is_empty()",
        test: It("endings::late_or_repeated_outcome_is_logged_and_ignored"),
    },
    Bug {
        name: "steps are compensated in forward order",
        file: "libs/saga/src/builder.rs",
        before: "steps().iter().take(end).rev()",
        after: "steps().iter().take(end)",
        test: It("endings::refused_pivot_compensates_the_saga"),
    },
    Bug {
        name: "a saga is cancelled after its pivot",
        file: "libs/saga/src/apply.rs",
        before: "(Status::Running, Class::Compensatable) => {",
        after: "(Status::Running, _) => {",
        test: It("cancel::cancel_is_too_late_once_the_pivot_is_outstanding"),
    },
    Bug {
        name: "a refusal after the pivot starts the compensation",
        file: "libs/saga/src/apply.rs",
        before: "if forward && self.step.class != Class::Retriable {",
        after: "if forward {",
        test: It("endings::refused_undo_or_retriable_step_is_stuck_until_its_outcome"),
    },
    Bug {
        name: "a cancel does not undo the outstanding step",
        file: "libs/saga/src/apply.rs",
        before: "self.next.compensate(failure, self.index + 1);",
        after: "self.next.compensate(failure, self.index);",
        test: It("cancel::cancel_before_the_pivot_undoes_the_outstanding_step"),
    },
    Bug {
        name: "resuming a saga does not raise its epoch",
        file: "libs/saga/src/apply.rs",
        before: "self.next.instance.epoch = self.next.instance.epoch.saturating_add(1);",
        after: "",
        test: It("epochs::resume_raises_the_epoch_and_resends_the_command"),
    },
    Bug {
        name: "a timer fires before it is due",
        file: "libs/saga/src/apply.rs",
        before: "if !self.next.instance.status.is_live() || !due {",
        after: "if !self.next.instance.status.is_live() {",
        test: It("waits::timer_that_is_not_due_changes_nothing"),
    },
    Bug {
        name: "an orphaned saga is resumed too late",
        file: "libs/saga/src/recovery.rs",
        before: "later(at, overdue_after) > now",
        after: "later(at, overdue_after) >= now",
        test: Unit("recovery::tests::saga_is_orphaned_without_a_timer_or_when_it_is_long_overdue"),
    },
];
