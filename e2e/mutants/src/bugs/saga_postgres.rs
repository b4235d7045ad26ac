//! The saga engine on PostgreSQL.

use crate::bug::{Bug, It, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a save overwrites a newer version",
        file: "libs/saga-postgres/src/store/save.rs",
        before: "WHERE sagas.id = new.id AND sagas.version = new.expected",
        after: "WHERE sagas.id = new.id",
        test: Unit("store::tests::save_of_an_outdated_version_fails"),
    },
    Bug {
        name: "sagas are read without a lock",
        file: "libs/saga-postgres/src/store/lock.rs",
        before: "WHERE sagas.id = wanted.id FOR UPDATE{skip}) AS saga",
        after: "WHERE sagas.id = wanted.id AND '{skip}' IS NOT NULL) AS saga",
        test: Unit("store::tests::batch_locks_sagas_in_the_order_of_their_ids"),
    },
    Bug {
        name: "a command is sent before its saga is saved",
        file: "libs/saga-postgres/src/transitions/outcomes.rs",
        before: "let applied = self.apply(&mut tx, outcomes).await;",
        after: "let applied = self.apply(&mut tx, outcomes).await.map(|all| all.into_iter().filter_map(|(_, it)| { self.transitions.follow_up(it); None::<(Delivery, AfterCommit)> }).collect::<Vec<_>>()); tokio::time::sleep(std::time::Duration::from_millis(200)).await;",
        test: It("outcomes::every_command_is_saved_before_it_is_sent"),
    },
    Bug {
        name: "an outcome is applied without its saga's lock",
        file: "libs/saga-postgres/src/store/lock.rs",
        before: "FROM sagas WHERE id = wanted FOR UPDATE)",
        after: "FROM sagas WHERE id = wanted)",
        test: It("outcomes::outcome_is_applied_to_a_saga_that_changed_while_it_waited"),
    },
    Bug {
        name: "a sleeping saga counts for admission",
        file: "libs/saga-postgres/src/admission/mod.rs",
        before: "|| (moved.is_asleep && !moved.was_asleep)",
        after: "",
        test: It("sleep::sleeping_sagas_take_no_place_from_new_ones"),
    },
    Bug {
        name: "a duplicate outcome is applied",
        file: "libs/saga-postgres/src/store/lock.rs",
        before: "WHERE event_id = ANY (ARRAY(SELECT message_id FROM recorded))",
        after: "WHERE true",
        test: It("outcomes::duplicate_outcome_is_applied_once"),
    },
    Bug {
        name: "an early outcome is lost",
        file: "libs/saga-postgres/src/transitions/outcomes.rs",
        before: "Judgement::Early => {",
        after: "Judgement::Early if false => {",
        test: It("outcomes::early_outcome_is_applied_once_its_command_is_sent"),
    },
    Bug {
        name: "an operator's action ignores the saga's version",
        file: "libs/saga-postgres/src/transitions/intervene.rs",
        before: "if version != request.expected_version {",
        after: "if false {",
        test: It("intervene::retry_sends_under_a_higher_epoch_and_is_recorded"),
    },
    Bug {
        name: "an outage counts as overload",
        file: "libs/saga-postgres/src/admission/window.rs",
        before: "self.steps.values().filter(|step| !step.is_away(now))",
        after: "self.steps.values().filter(|step| !step.is_away(now) || true)",
        test: Unit("admission::window::tests::sagas_at_a_silent_step_count_only_for_the_backlog"),
    },
    Bug {
        name: "parked sagas are not woken",
        file: "libs/saga-postgres/src/timers/fire.rs",
        before: "self.run_page(&parked, Trigger::Wake)",
        after: "self.run_page(&parked[..0], Trigger::Wake)",
        test: It("backlog::sagas_are_parked_during_an_outage_and_woken_by_any_engine"),
    },
    Bug {
        name: "a page of timers reads the whole backlog",
        file: "libs/saga-postgres/src/store/timers.rs",
        before: "SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off; ",
        after: "",
        test: Unit("store::tests::page_of_a_backlog_is_read_without_the_rest"),
    },
    Bug {
        name: "the scan for parked sagas reads the sleeping ones",
        file: "libs/saga-postgres/src/store/timers.rs",
        before: ".bind(PARKED_MAX.as_secs_f64())",
        after: ".bind(PARKED_MAX.as_secs_f64() * 1e3)",
        test: Unit("store::tests::timers_read_none_of_100_000_sleeping_sagas"),
    },
    Bug {
        name: "the engine waits for an unresponsive database forever",
        file: "libs/saga-postgres/src/tasks.rs",
        before: "Liveness::new(pool, answer_timeout)",
        after: "Liveness::new(pool, answer_timeout * 1_000)",
        test: It("unresponsive::timers_fire_again_after_the_database_was_unresponsive"),
    },
    Bug {
        name: "a shutdown leaves queued commands to their timers",
        file: "libs/saga-postgres/src/sender.rs",
        before: "SEND_AFTER_SHUTDOWN: Duration = Duration::from_secs(2);",
        after: "SEND_AFTER_SHUTDOWN: Duration = Duration::ZERO;",
        test: It("shutdown::shutdown_sends_the_queued_commands"),
    },
];
