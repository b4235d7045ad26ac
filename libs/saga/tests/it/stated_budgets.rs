//! No default cuts short a budget that the author states.

use std::time::Duration;

use tercet_saga::{
    Definition, NO_ACK, Rules, TIME_IS_UP, Timing, Verdict,
    testing::{Conversation, Dialogue},
};

use crate::{
    sleep::{DAY, Expense, SECOND, waiting},
    trip::{Reply, Trip, a_trip},
};

const HOUR: Duration = Duration::from_hours(1);

/// Each of these steps has an hour.
fn trip(steps: &[&str], timing: Timing) -> Conversation<Trip> {
    let timing = steps
        .iter()
        .fold(timing, |timing, step| timing.budget(*step, HOUR));
    let definition = Definition::<Trip>::build(Timing::default()).unwrap();
    let definition = definition.with_rules(Rules::SDK).with_timing(timing);
    Dialogue::start_from(definition.unwrap(), a_trip())
}

/// The seconds until the outstanding step is given up, and the failure's message.
fn time_out(saga: &mut Conversation<Trip>) -> (i64, &str) {
    let since = saga.now();
    let spent = saga.times_out().now() - since;
    let failure = saga.instance().failure.as_ref().unwrap();
    (spent.whole_seconds(), failure.message.as_str())
}

#[test]
fn step_after_a_long_one_has_its_whole_budget() {
    for spent in [SECOND, 470 * SECOND, 3599 * SECOND] {
        let mut saga = trip(&["book-hotel", "check-visa"], Timing::default());
        saga.wait(spent).answer(Reply::Done);
        let message = "check-visa: no outcome within its budget of 1 h";
        assert_eq!(time_out(&mut saga), (3600, message));

        let mut saga = trip(&["book-hotel"], Timing::default());
        saga.wait(spent).answer(Reply::Done);
        let message = "check-visa: no outcome within the default budget of 5 min";
        assert_eq!(time_out(&mut saga), (300, message));
    }
}

#[test]
fn changed_default_budget_counts_as_stated() {
    let timing = Timing {
        budget_default: Some(HOUR),
        ..Timing::default()
    };
    assert_eq!(time_out(trip(&[], timing).answer(Reply::Done)).0, 3600);
}

#[test]
fn stated_limit_of_errors_applies_although_it_equals_the_default() {
    let timing = Timing {
        attempts_max: Some(Timing::DEFAULT_ATTEMPTS_MAX),
        ..Timing::default()
    };
    let mut saga = trip(&["book-hotel"], timing);
    while saga.no_ack().instance().failure.is_none() {
        saga.timer_fires();
    }
    assert_eq!(saga.instance().failure.as_ref().unwrap().reason, NO_ACK);
}

#[test]
fn stated_common_budget_and_error_limit_still_apply() {
    let timing = Timing {
        before_pivot: Some(480 * SECOND),
        attempts_max: Some(2),
        ..Timing::default()
    };
    let mut saga = trip(&["book-hotel"], timing.clone());
    let message =
        "book-hotel: no outcome within the budget of 8 min for all steps before the pivot";
    assert_eq!(time_out(&mut saga), (480, message));

    let mut saga = trip(&["book-hotel"], timing);
    saga.no_ack().timer_fires().no_ack();
    assert_eq!(saga.instance().failure.as_ref().unwrap().reason, NO_ACK);
}

#[test]
fn errors_do_not_end_a_stated_budget_of_any_class() {
    for step in ["book-hotel", "buy-ticket", "send-ticket"] {
        let mut saga = trip(&[], Timing::default().budget(step, 3 * HOUR));
        while saga.instance().step != step {
            saga.answer(Reply::Done);
        }
        while saga.instance().failure.is_none() && saga.instance().stuck_reason.is_none() {
            saga.no_ack().timer_fires();
        }
        assert_eq!(saga.now() - saga.instance().started_at, 3 * HOUR, "{step}");
        let mut details = saga.log().iter().map(|line| &line.detail);
        assert!(details.any(|it| it.starts_with(TIME_IS_UP) && it.contains("its budget of 3 h")));
    }
}

#[test]
fn errors_do_not_end_a_sleep_before_its_limit() {
    let definition = Definition::<Expense>::build(Timing::default()).unwrap();
    let mut saga = Dialogue::start_from(definition.with_rules(Rules::SDK), ());
    saga.answer(waiting());
    for _ in 0..20 {
        saga.no_ack().timer_fires();
    }
    saga.acks()
        .wait(DAY)
        .acks()
        .timer_fires()
        .answer(Verdict::Succeeded);
    let failure = saga.instance().failure.as_ref().unwrap();
    assert_eq!(
        failure.message,
        "approve: no outcome within its wait limit of 24 h"
    );
}
