//! A step that waits for a person.

use std::{convert::Infallible, time::Duration};

use tercet_saga::{
    Definition, DefinitionError, Input, Jitter, Notice, Saga, Step, TIME_IS_UP, Timing, Verdict,
    advance, start,
    testing::{Conversation, Dialogue},
};
use time::OffsetDateTime;
use uuid::Uuid;

pub(crate) const DAY: Duration = Duration::from_hours(24);
pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// `WAITING` is the step that may wait.
pub(crate) struct Expense<const WAITING: usize = 0>;

impl<const WAITING: usize> Saga for Expense<WAITING> {
    const NAME: &str = "expense";
    type Data = ();
    type Command = &'static str;
    type Local = Infallible;
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        let mut steps = vec![
            Step::compensatable("approve", |()| "approve").undo(|()| "withdraw"),
            Step::compensatable("book", |()| "book").nothing_to_undo(),
            Step::pivot("pay", |()| "pay"),
        ];
        let waiting = steps.remove(WAITING).may_wait(DAY);
        steps.insert(WAITING, waiting);
        steps
    }
}

pub(crate) fn waiting() -> Verdict {
    Verdict::Info(Notice::Waiting("APPROVAL".to_owned()))
}

fn asleep() -> Conversation<Expense> {
    let mut saga = Dialogue::start::<Expense>(());
    saga.asks("approve").answer(waiting());
    saga
}

fn failure(saga: &Conversation<Expense>) -> Option<&str> {
    Some(&saga.instance().failure.as_ref()?.reason)
}

#[test]
fn saga_sleeps_until_its_outcome_and_later_steps_keep_their_budget() {
    // Also if it wakes just before the common budget would be spent.
    for slept in [Duration::from_secs(470), Duration::from_hours(23)] {
        let mut saga = asleep();
        saga.wait(slept).sends_nothing().is_not_stuck();
        saga.answer(Verdict::Succeeded).asks("book");
        let started = saga.now();
        saga.times_out();
        assert_eq!(saga.now() - started, Timing::DEFAULT_BUDGET);
    }
}

#[test]
fn cancel_ends_the_sleep() {
    let mut saga = asleep();
    saga.wait(DAY / 2).cancel("WITHDRAWN").asks("withdraw");
}

#[test]
fn outcome_whose_event_was_lost_counts_at_the_limit() {
    let mut saga = asleep();
    saga.wait(DAY).asks_again();
    saga.answer(Verdict::Succeeded).asks("book");
    assert_eq!(failure(&saga), None);
}

#[test]
fn step_is_given_up_after_any_other_answer_at_the_limit() {
    type Answer = fn(&mut Conversation<Expense>) -> &mut Conversation<Expense>;
    let answers: [(Answer, Duration); 4] = [
        (Conversation::acks, SECOND),
        (Conversation::cannot_connect, SECOND),
        (|saga| saga.answer(waiting()), SECOND),
        (|silence| silence, Timing::default().ask_cap),
    ];
    for (answer, within) in answers {
        let mut saga = asleep();
        saga.wait(DAY).asks_again().wait(SECOND / 100);
        answer(&mut saga).wait(within).asks("withdraw");
        assert_eq!(failure(&saga), Some(TIME_IS_UP));
    }
}

#[test]
fn limit_is_not_extended_by_notices_retries_or_a_stopped_engine() {
    let mut saga = asleep();
    saga.wait(DAY / 2).answer(waiting());
    saga.is_retried().asks_again().acks();
    saga.wait(DAY / 4).sends_nothing();
    saga.wait_without_engine(DAY / 2).timer_fires().asks_again();
    saga.acks().timer_fires().asks("withdraw");
}

#[test]
fn ack_alone_is_no_reason_to_sleep() {
    let mut saga = Dialogue::start::<Expense>(());
    let started = saga.asks("approve").acks().now();
    saga.times_out();
    assert_eq!(saga.now() - started, Timing::DEFAULT_BUDGET);
}

#[test]
fn pivot_cannot_wait() {
    let error = Definition::<Expense<2>>::build(Timing::default()).unwrap_err();
    assert_eq!(error, DefinitionError::CannotWait { step: "pay" });
}

#[test]
fn copy_with_other_timing_keeps_the_wait_limit() {
    let limit = DAY / 2;
    let original = Definition::<Expense>::build(Timing::default()).unwrap();
    let original = original.with_wait_limit(limit).unwrap();
    let timing = Timing {
        attempts_max: Some(13),
        ..Timing::default()
    };
    let copy = original.with_timing(timing).unwrap();
    assert_eq!(copy.id(), original.id());
    assert_eq!(copy.timing().attempts_max, Some(13));

    let now = OffsetDateTime::UNIX_EPOCH;
    let started = start(&copy, Uuid::nil(), (), now).instance;
    let notice = Input::Outcome {
        command_id: started.command_id.clone().unwrap(),
        reply: waiting(),
    };
    let sleeping = advance(&copy, &started, notice, now, Jitter::NONE).unwrap();
    assert_eq!(sleeping.instance.next_action_at, Some(now + limit));
}
