//! The SDK.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a refused credential uses up a saga's attempts",
        file: "libs/sdk/src/protocol/client.rs",
        before: "|| is_credential_refused(status) {",
        after: "|| (is_credential_refused(status) && false) {",
        test: Unit("protocol::client::tests::refused_credential_is_an_outage"),
    },
    Bug {
        name: "an undo runs although its step was refused",
        file: "libs/sdk/src/participant/rules.rs",
        before: "Forward::Open | Forward::Refused => Next::NothingToUndo,",
        after: "Forward::Open => Next::NothingToUndo, Forward::Refused => Next::RunHandler,",
        test: It("commands::undo_runs_once_and_only_after_a_command_that_took_effect"),
    },
    Bug {
        name: "a repeated start does not lock its subject",
        file: "libs/sdk/src/start.rs",
        before: "AS id ORDER BY id",
        after: "AS id WHERE false ORDER BY id",
        test: It("start_once::transaction_with_an_old_snapshot_starts_no_second_saga"),
    },
    Bug {
        name: "a failed local step repeats the outside call before it",
        file: "libs/sdk/src/participant/attempts.rs",
        before: "=> Route::AfterCommit,",
        after: "=> Route::InTransaction,",
        test: It("handlers::refusals_and_errors_arrive_in_one_process"),
    },
    Bug {
        name: "replies pile up in the outbox",
        file: "libs/sdk/src/participant/host.rs",
        before: "self.has_broker && !is_applied",
        after: "self.has_broker || is_applied",
        test: It("one_process::it_opens_no_port_and_leaves_no_event"),
    },
    Bug {
        name: "a restored saga gives up without an answer",
        file: "libs/sdk/src/command.rs",
        before: "Rules::SDK",
        after: "Rules::PLAIN",
        test: It("rules::restored_saga_past_its_limit_waits_for_its_participant"),
    },
    Bug {
        name: "handlers share transactions unasked",
        file: "libs/sdk/src/participant/commands.rs",
        before: "named.shares_transactions || named.outside.is_some()",
        after: "named.shares_transactions || true",
        test: It("transactions::local_step_and_deferred_trigger_have_the_tenant_of_their_handler"),
    },
    Bug {
        name: "a conflict counts as a step's error",
        file: "libs/sdk/src/participant/execute.rs",
        before: "jobs.len() == 1 && error",
        after: "jobs.is_empty() && error",
        test: It("transactions::serialization_failures_are_retried_and_keep_a_credit_line"),
    },
    Bug {
        name: "an undo with an old snapshot misses an attempt",
        file: "libs/sdk/src/participant/execute.rs",
        before: "if turn.has_one_snapshot {",
        after: "if turn.has_one_snapshot && false {",
        test: It("transactions::undo_with_one_snapshot_finds_an_attempt_that_began_after_it"),
    },
    Bug {
        name: "a slow handler conflicts with its saga's timer for ever",
        file: "libs/sdk/src/participant/execute.rs",
        before: "&& turn.is_retry",
        after: "&& false",
        test: It("transactions::handler_that_outlasts_its_sagas_timer_commits_with_one_snapshot"),
    },
    Bug {
        name: "one handler takes the connections of all",
        file: "libs/sdk/src/participant/commands.rs",
        before: "host.solo.other_kind()",
        after: "host.solo.clone()",
        test: It("transactions::slow_handler_leaves_connections_to_the_others"),
    },
    Bug {
        name: "a repeat runs beside its command",
        file: "libs/sdk/src/participant/in_flight.rs",
        before: "has_changed().is_ok()",
        after: "has_changed().is_ok() && false",
        test: Unit(
            "participant::in_flight::tests::waiting_repeat_gets_the_error_only_if_the_first_caller_is_gone",
        ),
    },
];
