//! A step that waits for a decision, and has no command.

use tercet_saga::{
    DECISION, Definition, DefinitionError, Direction, Input, Jitter, Judgement, MAY_BE_BEHIND,
    Otherwise, Saga, Saved, Status, Step, TIME_IS_UP, Timing, command_id,
    testing::{CommandResult, Conversation, Dialogue, Ending, sweep},
};

use crate::{
    loan::refused,
    rule_sets::{Answer, DONE},
    sleep::{DAY, SECOND},
};

struct Sale<const UNDOES_LATE: bool = false>;

impl<const UNDOES_LATE: bool> Saga for Sale<UNDOES_LATE> {
    const NAME: &str = "sale";
    /// Whether the buyer has confirmed the receipt.
    type Data = bool;
    type Command = &'static str;
    type Local = ();
    type Reply = Answer;

    fn steps() -> Vec<Step<Self>> {
        let otherwise = if UNDOES_LATE {
            Otherwise::Undo
        } else {
            Otherwise::Continue
        };
        vec![
            Step::compensatable("reserve", |_| "reserve").undo(|_| "release"),
            Step::wait("review", DAY, Otherwise::Undo),
            Step::pivot("capture", |_| "capture"),
            Step::wait("receipt", 7 * DAY, otherwise),
            Step::retriable(
                "pay",
                |is_received| if *is_received { "pay" } else { "pay anyway" },
            ),
        ]
    }

    fn learn_from(step: &str, is_received: &mut bool, _: &Answer) {
        *is_received |= step == "receipt";
    }
}

fn in_review() -> Conversation<Sale> {
    let mut saga = Dialogue::start::<Sale>(false);
    saga.asks("reserve").answer(DONE).sends_nothing();
    assert_eq!(saga.instance().waiting_reason.as_deref(), Some(DECISION));
    saga
}

fn shipped() -> Conversation<Sale> {
    let mut saga = in_review();
    saga.answer(DONE).asks("capture").answer(DONE);
    saga
}

fn decision(saga: &Conversation<Sale>, step: &str, reply: Answer) -> Input<Answer> {
    let command_id = command_id(saga.instance().saga_id, step, Direction::Forward);
    Input::Outcome { command_id, reply }
}

#[test]
fn later_step_can_tell_the_decision_from_the_limit() {
    shipped().wait(6 * DAY).answer(DONE).asks("pay");
    let mut saga = shipped();
    saga.wait((7 * DAY).saturating_sub(SECOND))
        .is_retried()
        .sends_nothing();
    saga.wait(SECOND).asks("pay anyway");
}

#[test]
fn limit_and_refusal_undo_the_steps_before_the_wait() {
    let (mut expired, mut rejected) = (in_review(), in_review());
    expired.wait(DAY).asks("release").answer(DONE);
    expired.ends(Ending::Compensated {
        because: TIME_IS_UP,
    });
    rejected.answer(refused()).asks("release").answer(DONE);
    rejected.ends(Ending::Compensated { because: "REFUSED" });
}

#[test]
fn decision_after_the_limit_is_late_although_no_timer_has_fired() {
    let mut saga = shipped();
    saga.wait_without_engine(7 * DAY);
    assert_eq!(
        saga.input(decision(&saga, "receipt", DONE)),
        Judgement::Late
    );
    saga.asks("pay anyway");
}

#[test]
fn decision_for_a_later_wait_is_early() {
    let mut saga = in_review();
    assert_eq!(
        saga.input(decision(&saga, "receipt", DONE)),
        Judgement::Early
    );
    assert_eq!(saga.instance().step, "review");
}

#[test]
fn nothing_is_undone_after_the_pivot() {
    let mut saga = shipped();
    assert_eq!(
        saga.input(decision(&saga, "receipt", refused())),
        Judgement::TooLate
    );
    saga.is_not_stuck().sends_nothing();
    let error = Definition::<Sale<true>>::build(Timing::default()).unwrap_err();
    assert_eq!(
        error,
        DefinitionError::WaitUndoesTooLate { step: "receipt" }
    );
}

#[test]
fn restored_saga_is_stuck_at_the_limit_and_still_takes_its_decision() {
    let (saga, definition) = (
        in_review(),
        Definition::<Sale>::build(Timing::default()).unwrap(),
    );
    let (mut instance, now) = (saga.instance().clone(), saga.now() + 2 * DAY);
    for (input, step, stuck) in [
        (Input::Timer, "review", Some(MAY_BE_BEHIND)),
        (
            decision(&saga, "review", DONE),
            "capture",
            Some(MAY_BE_BEHIND),
        ),
    ] {
        let saved = Saved::new(&definition, &instance).behind(true);
        instance = saved.advance(input, now, Jitter::NONE).unwrap().instance;
        assert_eq!(
            (&*instance.step, instance.stuck_reason.as_deref()),
            (step, stuck)
        );
    }
}

#[test]
fn sweep_passes_each_wait_and_reaches_its_limit() {
    let runs = sweep::<Sale>(false, |_, result| {
        (result == CommandResult::Done).then_some(DONE)
    });
    let status = |fault: &str| {
        runs.iter()
            .find(|run| run.fault.starts_with(fault))
            .unwrap()
            .status
    };
    assert_eq!(status("every message arrives"), Status::Completed);
    assert_eq!(status("review is never answered"), Status::Compensated);
    assert_eq!(status("receipt is never answered"), Status::Completed);
}
