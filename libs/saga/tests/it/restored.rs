//! A saga from a backup may have finished in the lost time, and only its participants have the outcomes.

use tercet_saga::{
    COMMAND_REJECTED, Definition, Rules, Status, TIME_IS_UP, Timing, Verdict,
    testing::{Conversation, Dialogue},
};

use crate::sleep::{DAY, Expense, SECOND, waiting};

type Run = Conversation<Expense>;
type Event = fn(&mut Run) -> &mut Run;

/// Each ends with a send by the restored saga.
const RESTORES: [Event; 8] = [
    // Asleep, and restored after its limit or before it.
    |saga| restore(saga.answer(waiting())).timer_fires(),
    |saga| restore(saga.answer(waiting())).is_resumed(),
    |saga| saga.answer(waiting()).timer_fires(),
    // Not asleep, and restored after its budget or within it.
    |saga| restore(saga.acks()).timer_fires(),
    |saga| saga.acks().wait_without_engine(60 * SECOND).timer_fires(),
    // An event from the lost time arrives before the timer fires.
    |saga| restore(saga).answer(Verdict::Succeeded),
    // It has caught up one step, with or without much of the common budget left.
    |saga| {
        saga.answer(waiting())
            .timer_fires()
            .answer(Verdict::Succeeded)
    },
    |saga| {
        saga.wait_without_engine(DAY + 470 * SECOND).timer_fires();
        saga.answer(Verdict::Succeeded)
    },
];

const OUTAGES: [Event; 4] = [
    Run::cannot_connect,
    Run::no_ack,
    |saga| saga.rejects("a proxy has no such route"),
    |silence| silence,
];

fn started() -> Run {
    let definition = Definition::build(Timing::default()).unwrap();
    Dialogue::start_from(definition.with_rules(Rules::SDK), ())
}

fn restore(saga: &mut Run) -> &mut Run {
    saga.wait_without_engine(2 * DAY)
}

/// Each restored saga after each outage, which has outlasted its budgets and its attempts.
fn after_outages() -> Vec<Run> {
    let mut sagas = Vec::new();
    for restored in RESTORES {
        for outage in OUTAGES {
            let mut saga = started();
            let since = restored(&mut saga).wait(SECOND / 100).now();
            for _ in 0..300 {
                outage(&mut saga).timer_fires();
                assert_eq!(saga.instance().status, Status::Running, "{:#?}", saga.log());
            }
            assert!(saga.now() - since > 500 * SECOND, "no backoff: {saga:?}");
            assert!(saga.instance().stuck_reason.is_some(), "{saga:?}");
            sagas.push(saga);
        }
    }
    sagas
}

/// Without those whose budget starts again with the next ack.
fn overdue() -> Vec<Run> {
    let mut sagas = after_outages();
    sagas.retain(|saga| {
        let saga = saga.instance();
        saga.waiting_reason.is_some() || saga.stuck_reason.as_deref() != Some(COMMAND_REJECTED)
    });
    sagas
}

#[test]
fn restored_saga_undoes_nothing_while_its_participant_is_away() {
    for mut saga in after_outages() {
        while saga.instance().status.is_live() {
            saga.answer(Verdict::Succeeded).is_not_stuck();
        }
        assert_eq!(saga.instance().status, Status::Completed);
    }
}

#[test]
fn restored_saga_compensates_once_its_participant_reports_no_outcome() {
    for mut saga in overdue() {
        saga.acks().timer_fires().is_not_stuck();
        assert_eq!(saga.instance().failure.as_ref().unwrap().reason, TIME_IS_UP);
    }
}

#[test]
fn restored_saga_compensates_once_its_handler_fails_after_the_budget() {
    for mut saga in overdue() {
        saga.acks().no_ack().is_not_stuck();
        assert_eq!(saga.instance().failure.as_ref().unwrap().reason, TIME_IS_UP);
    }
}

#[test]
fn restored_saga_that_goes_to_sleep_is_no_longer_stuck() {
    let mut saga = started();
    restore(&mut saga).timer_fires().times_out();
    saga.is_stuck(TIME_IS_UP).answer(waiting()).is_not_stuck();
}

#[test]
fn saga_without_a_gap_gives_up_during_an_outage() {
    started().cannot_connect().times_out().asks("withdraw");
}
