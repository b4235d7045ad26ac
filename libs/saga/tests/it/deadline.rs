//! The one limit of a whole saga.

use std::time::Duration;

use tercet_saga::{
    CALL_STORED, Definition, Input, Jitter, Judgement, Notice, Saga, Saved, Status, Step,
    TIME_IS_UP, Timing, Verdict,
    testing::{Conversation, Dialogue},
};

use crate::{
    loan::queued,
    rule_sets::{Answer, DONE, HOUR},
    sleep::{SECOND, waiting},
};

const DEADLINE: Duration = Duration::from_secs(10);

struct Ride;

impl Saga for Ride {
    const NAME: &str = "ride";
    const DEADLINE: Option<Duration> = Some(DEADLINE);
    type Data = ();
    type Command = &'static str;
    type Local = ();
    type Reply = Answer;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("offer", |()| "offer")
                .undo(|()| "withdraw")
                .may_wait(HOUR),
            Step::pivot("charge", |()| "charge"),
            Step::retriable("mail", |()| "mail"),
        ]
    }
}

#[test]
fn saga_compensates_at_its_deadline_whatever_it_waits_for() {
    type State = fn(&mut Conversation<Ride>) -> &mut Conversation<Ride>;
    let states: [State; 5] = [
        |saga| saga.answer(queued()),
        |saga| saga.answer(Answer(waiting())),
        |saga| saga.rejects("no such handler"),
        Conversation::cannot_connect,
        Conversation::crashes,
    ];
    for state in states {
        let mut saga = Dialogue::start::<Ride>(());
        state(&mut saga).wait(Duration::from_millis(9_999));
        assert_eq!(saga.instance().status, Status::Running);
        saga.wait(SECOND / 1000).asks("withdraw");
        let failure = saga.instance().failure.as_ref().unwrap();
        assert_eq!(
            failure.message,
            "offer: the saga's deadline of 10 s has passed"
        );
    }
}

#[test]
fn outcome_after_the_deadline_does_not_begin_the_pivot() {
    let mut saga = Dialogue::start::<Ride>(());
    saga.asks("offer").wait_without_engine(DEADLINE);
    let command_id = saga.instance().command_id.clone().unwrap();
    assert_eq!(
        saga.input(Input::Outcome {
            command_id,
            reply: DONE
        }),
        Judgement::Late
    );
    saga.asks("withdraw");
}

#[test]
fn saga_at_its_pivot_is_flagged_once_and_continues() {
    let mut saga = Dialogue::start::<Ride>(());
    // It asks first, because its participant refuses a call that has not begun.
    saga.answer(DONE)
        .answer(queued())
        .wait(DEADLINE)
        .is_not_stuck();
    saga.acks();
    assert_eq!(saga.instance().stuck_reason.as_deref(), Some(TIME_IS_UP));
    saga.answer(DONE).wait(DEADLINE).is_not_stuck();
    assert_eq!(saga.answer(DONE).instance().status, Status::Completed);
}

#[test]
fn queue_notice_that_arrives_after_the_deadline_begins_no_sleep() {
    let stored = || Answer(Verdict::Info(Notice::Waiting(CALL_STORED.to_owned())));
    let mut saga = Dialogue::start::<Ride>(());
    saga.asks("offer").answer(DONE).asks("charge");
    saga.answer(stored()).wait_without_engine(DEADLINE);
    saga.answer(stored()).is_not_stuck();
    saga.wait(Duration::ZERO).asks_again().is_not_stuck();
    saga.answer(stored()).is_stuck(TIME_IS_UP);
}

#[test]
fn first_queue_notice_that_arrives_after_the_deadline_begins_no_sleep() {
    let stored = Answer(Verdict::Info(Notice::Waiting(CALL_STORED.to_owned())));
    let mut saga = Dialogue::start::<Ride>(());
    saga.asks("offer").answer(DONE).asks("charge");
    saga.acks().wait_without_engine(DEADLINE).answer(stored);
    saga.wait(Duration::ZERO).asks_again();
}

#[test]
fn restored_saga_catches_up_after_its_deadline() {
    let (saga, definition) = (
        Dialogue::start::<Ride>(()),
        Definition::<Ride>::build(Timing::default()).unwrap(),
    );
    let command_id = saga.instance().command_id.clone().unwrap();
    let saved = Saved::new(&definition, saga.instance()).restored(true);
    let next = saved.advance(
        Input::Outcome {
            command_id,
            reply: DONE,
        },
        saga.now() + HOUR,
        Jitter::NONE,
    );
    assert_eq!(next.unwrap().instance.step, "charge");
}
