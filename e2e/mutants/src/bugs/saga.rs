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
    Bug {
        name: "a step that was left out is undone",
        file: "libs/saga/src/builder.rs",
        before: "_ if self.was_left_out(step.name) => {}",
        after: "",
        test: It("loan::step_that_was_left_out_is_not_undone"),
    },
    Bug {
        name: "a retry ends a delay",
        file: "libs/saga/src/delay.rs",
        before: "self.next.now < self.next.end_of(delay)",
        after: "self.next.now < self.next.instance.step_since",
        test: It("loan::delay_is_not_shortened_by_retries_or_crashes"),
    },
    Bug {
        name: "time in the queue spends the step's budget",
        file: "libs/saga/src/deadlines.rs",
        before: "later(self.instance.step_since, queued)",
        after: "later(self.instance.step_since, queued * 0)",
        test: It("loan::time_in_the_queue_spends_no_budget"),
    },
    Bug {
        name: "a deployment that rejects a command compensates the saga",
        file: "libs/saga/src/apply.rs",
        before: "&& self.next.definition.has_sdk_rules()",
        after: "&& false",
        test: It("loan::rejected_command_is_stuck_until_it_is_accepted"),
    },
    Bug {
        name: "a field that is read under an alias counts as lost",
        file: "libs/saga/src/data.rs",
        before: ".is_ok_and(|it| it == data)",
        after: ".is_ok()",
        test: It("lost_fields::aliased_dropped_null_and_unwritten_fields_are_not_lost"),
    },
];
