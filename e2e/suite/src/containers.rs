//! The tests that `make test` leaves out if its servers are containers.

use crate::{job::Job, results::Results};

const REASON: &str = "needs PostgreSQL and Java on this machine: see CONTRIBUTING.md";

/// They start a server of their own, or use PostgreSQL's programs. By test program.
const NEED_LOCAL_SERVERS: &[(&str, &[&str])] = &[
    (
        "e2e-e2e",
        &[
            "every_command::every_command_prints_json_and_has_its_exit_code",
            "recover::lost_orders_are_refunded_and_their_stock_is_freed",
        ],
    ),
    (
        "labs-lib",
        &[
            "labs::write_skew::tests::only_serialization_failures_are_retried_up_to_the_limit",
            "report::tests::naive_sides_fail_and_protected_sides_hold",
        ],
    ),
    (
        "service-kit-it",
        &[
            "outage::calls_are_unavailable_while_the_server_is_frozen_and_succeed_afterwards",
            "startup::the_pool_reconnects_after_the_server_was_demoted",
        ],
    ),
    ("tercet-it", &["renamed::renamed_program_runs_the_demo"]),
    (
        "testbed-it",
        &[
            "exec::started_servers_are_stopped_after_a_signal",
            "local::a_killed_postgres_is_resumed_with_its_data",
            "local::postgres_is_durable_and_removed_on_drop",
            "orphans::children_and_their_data_are_removed_after_their_parent_was_killed",
            "shared::concurrent_programs_share_a_server_that_ends_after_the_last",
            "shared::later_run_uses_the_server_again_unless_it_has_died",
        ],
    ),
];

/// Takes them out of the programs, and counts them as skipped.
#[expect(clippy::disallowed_methods, reason = "the Makefile's switch")]
pub(crate) fn skip_local_tests(programs: &mut [Job], total: &mut Results) {
    if std::env::var("TERCET_CONTAINERS")
        .unwrap_or_default()
        .is_empty()
    {
        return;
    }
    for (name, tests) in NEED_LOCAL_SERVERS {
        for program in programs.iter_mut().filter(|it| it.name == *name) {
            program.skip(tests);
            *total.skipped.entry(REASON.to_owned()).or_default() += tests.len();
        }
    }
}
