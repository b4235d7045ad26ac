//! A saga that lives for weeks: delays, conditions, waits from the pivot on, and queued or rejected commands.

use std::time::{Duration, SystemTime};

use tercet_saga::{
    CALL_QUEUED, COMMAND_REJECTED, Definition, EndState, Entry, Notice, STEP_LEFT_OUT, Saga,
    Status, Step, TIME_IS_UP, Timing, Verdict,
    testing::{CommandResult, Conversation, Dialogue, Ending, sweep},
};

use crate::{
    rule_sets::{Answer, DONE, HOUR},
    sleep::{DAY, SECOND, waiting},
};

const BUDGET: Duration = Duration::from_mins(5);

struct Loan;

impl Saga for Loan {
    const NAME: &str = "loan";
    /// Whether it needs an insurance. The signature inverts that.
    type Data = bool;
    type Command = &'static str;
    type Local = ();
    type Reply = Answer;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("score", |_| "score").nothing_to_undo(),
            Step::<Self>::compensatable("insure", |_| "insure")
                .undo(|_| "uninsure")
                .only_if(|is_needed| *is_needed),
            Step::compensatable("sign", |_| "sign")
                .undo(|_| "void")
                .may_wait(DAY),
            Step::delay("cool-off", 14 * DAY),
            Step::pivot("pay", |_| "pay").may_wait(DAY),
            Step::delay_until("due", |_| SystemTime::UNIX_EPOCH + 30 * DAY),
            Step::retriable("collect", |_| "collect").may_wait(DAY),
        ]
    }

    fn learn_from(step: &str, is_needed: &mut bool, _: &Answer) {
        *is_needed ^= step == "sign";
    }
}

pub(crate) fn queued() -> Answer {
    Answer(Verdict::Info(Notice::Waiting(CALL_QUEUED.to_owned())))
}

pub(crate) fn refused() -> Answer {
    Answer(Verdict::refused("REFUSED", "refused"))
}

/// Without an insurance.
fn at(step: &str) -> Conversation<Loan> {
    let mut saga = Dialogue::start::<Loan>(false);
    loop {
        let current = saga.instance().step.clone();
        match current.as_str() {
            current if current == step => return saga,
            "cool-off" | "due" => saga.delay_passes(&current),
            _ => saga.asks_step(&current).answer(DONE),
        };
    }
}

fn time_left(saga: &mut Conversation<Loan>) -> time::Duration {
    let since = saga.now();
    saga.times_out().now() - since
}

#[test]
fn delay_is_not_shortened_by_retries_or_crashes() {
    let mut saga = at("cool-off");
    saga.wait(DAY).is_retried().crashes().acks().sends_nothing();
    saga.timer_fires().asks("pay");
    assert_eq!(saga.now() - saga.instance().started_at, 14 * DAY);
}

#[test]
fn delay_until_ends_at_its_time_or_immediately() {
    for (paid_after, end) in [(DAY, 30 * DAY), (20 * DAY, 34 * DAY)] {
        let mut saga = at("pay");
        saga.asks("pay")
            .wait_without_engine(paid_after)
            .answer(DONE);
        saga.cancel_is_too_late().timer_fires().asks("collect");
        assert_eq!(saga.now() - saga.instance().started_at, end);
    }
}

#[test]
fn step_that_was_left_out_is_not_undone() {
    let mut saga = at("cool-off");
    saga.cancel("WITHDRAWN").asks("void").answer(DONE);
    saga.ends(Ending::Compensated {
        because: "WITHDRAWN",
    });
    assert!(saga.log().iter().all(|it| it.entry != Entry::StepUnknown));
    let line = saga.log().iter().find(|it| it.step == "insure").unwrap();
    assert!(line.to_string().starts_with(STEP_LEFT_OUT));
}

#[test]
fn close_lists_neither_delays_nor_steps_left_out() {
    for (end, steps) in [
        (EndState::Done, ": pay, collect"),
        (EndState::Undone, ": sign"),
    ] {
        let mut saga = at("pay");
        saga.times_out().is_closed(end, "CLOSED");
        let line = saga.log().iter().find(|it| it.entry == Entry::StepUnknown);
        assert!(line.unwrap().detail.ends_with(steps), "{line:?}");
    }
}

#[test]
fn delay_is_no_step_without_an_error_limit() {
    let timing = Timing {
        budget_default: Some(HOUR),
        ..Timing::default()
    };
    let definition = Definition::<Loan>::build(timing).unwrap();
    assert!(!definition.steps_without_error_limit().contains(&"due"));
}

#[test]
fn sweep_cancels_delays_and_follows_conditions() {
    for is_insured in [false, true] {
        let runs = sweep::<Loan>(is_insured, |_, result| match result {
            CommandResult::Done => Some(DONE),
            CommandResult::Refused => Some(refused()),
        });
        let run = |fault| runs.iter().find(|it| it.fault.starts_with(fault)).unwrap();
        assert_eq!(run("due is cancelled").status, Status::Completed);
        let cancelled = run("cool-off is cancelled");
        assert_eq!(cancelled.status, Status::Compensated);
        assert_eq!(cancelled.commands.contains(&"uninsure"), is_insured);
    }
}

#[test]
fn wait_from_the_pivot_on_is_stuck_at_its_limit() {
    for step in ["pay", "collect"] {
        let mut saga = at(step);
        assert_eq!(time_left(saga.answer(Answer(waiting()))), DAY);
        saga.answer(Answer(waiting())).is_stuck(TIME_IS_UP);
        saga.rejects("no handler")
            .acks()
            .wait(HOUR)
            .is_stuck(TIME_IS_UP);
        saga.answer(DONE).is_not_stuck();
        assert_eq!(saga.instance().failure, None);
    }
}

#[test]
fn command_that_replaces_a_refused_one_is_not_asleep() {
    let mut saga = at("collect");
    saga.answer(Answer(waiting()))
        .answer(refused())
        .is_retried();
    assert_eq!(time_left(&mut saga), BUDGET);
}

#[test]
fn time_in_the_queue_spends_no_budget() {
    // Some of these end just before the common budget.
    for asks in 0..60 {
        let mut saga = at("score");
        saga.wait(BUDGET / 2).answer(queued());
        for _ in 0..asks {
            saga.timer_fires().wait(SECOND).answer(queued());
        }
        assert_eq!(time_left(saga.wait(SECOND)), BUDGET / 2, "{asks}");
    }
}

#[test]
fn saga_learns_of_the_queue_within_a_short_budget() {
    let timing = Timing {
        first_try: BUDGET,
        ..Timing::default()
    };
    for is_retried in [false, true] {
        let mut saga = Dialogue::start_with::<Loan>(false, timing.clone());
        saga.asks_step("score");
        if is_retried {
            saga.is_retried();
        }
        assert_eq!(
            saga.instance().next_action_at,
            Some(saga.now() + BUDGET / 2)
        );
        saga.timer_fires();
        assert_eq!(saga.answer(queued()).instance().status, Status::Running);
    }
}

#[test]
fn step_after_a_queued_or_rejected_one_has_its_budget() {
    for saga in [
        at("score").answer(queued()),
        at("score").rejects("no handler"),
    ] {
        assert_eq!(time_left(saga.wait(470 * SECOND).answer(DONE)), BUDGET);
    }
}

#[test]
fn late_queue_notice_does_not_end_a_sleep() {
    let mut saga = at("sign");
    saga.asks("sign").answer(Answer(waiting())).answer(queued());
    saga.acks().wait(DAY / 2).sends_nothing();
}

#[test]
fn rejected_command_is_stuck_until_it_is_accepted() {
    let mut saga = at("sign");
    for _ in 0..100 {
        saga.rejects("no handler").timer_fires();
    }
    saga.no_ack().wait(HOUR).is_stuck(COMMAND_REJECTED);
    assert_eq!(time_left(saga.acks().is_not_stuck()), BUDGET);
}

#[test]
fn wait_limit_starts_when_a_rejected_command_is_accepted() {
    for step in ["sign", "pay"] {
        let mut saga = at(step);
        saga.rejects("no handler")
            .wait(DAY + HOUR)
            .answer(Answer(waiting()));
        assert_eq!(
            saga.wait(DAY / 2).is_not_stuck().instance().status,
            Status::Running
        );
    }
}
