//! The test kit runs the rules that a saga's replies choose.

use std::time::Duration;

use tercet_saga::{
    Definition, NO_ACK, Reply, Rules, Saga, Status, Step, TIME_IS_UP, Timing, Verdict,
    testing::{CommandResult, Dialogue, sweep},
};

use crate::sleep::{DAY, waiting};

pub(crate) const HOUR: Duration = Duration::from_hours(1);
pub(crate) const DONE: Answer = Answer(Verdict::Succeeded);

#[derive(Clone, Debug)]
pub(crate) struct Answer(pub(crate) Verdict);

impl Reply for Answer {
    const RULES: Rules = Rules::SDK;

    fn verdict(&self) -> Verdict {
        self.0.clone()
    }
}

struct Loan<const ATTEMPTS: u32 = 12>;

impl<const ATTEMPTS: u32> Saga for Loan<ATTEMPTS> {
    const NAME: &'static str = "loan";
    type Data = ();
    type Command = ();
    type Local = ();
    type Reply = Answer;

    fn steps() -> Vec<Step<Self>> {
        let step = |name| Step::compensatable(name, |()| ()).undo(|()| ());
        vec![
            step("score").budget(HOUR).attempts_max(ATTEMPTS),
            step("approve").may_wait(DAY),
            step("sign").budget(Duration::MAX),
            Step::pivot("pay", |()| ()),
        ]
    }
}

#[test]
fn dialogue_waits_for_the_whole_stated_budget() {
    for crashes in [false, true] {
        let mut saga = Dialogue::start::<Loan>(());
        if crashes {
            saga.crashes();
        }
        assert_eq!(saga.times_out().now() - saga.instance().started_at, HOUR);
        assert_eq!(saga.instance().status, Status::Compensating);
    }
}

#[test]
fn sleep_that_times_out_is_compensated() {
    let mut saga = Dialogue::start::<Loan>(());
    saga.answer(DONE).answer(Answer(waiting())).times_out();
    assert_eq!(saga.instance().failure.as_ref().unwrap().reason, TIME_IS_UP);
}

#[test]
fn sweep_compensates_an_unanswered_step_after_crashes_too() {
    let runs = sweep::<Loan>((), |(), result| {
        (result == CommandResult::Done).then_some(DONE)
    });
    let unanswered = runs
        .iter()
        .filter(|run| run.fault.starts_with("score is never answered"));
    let ends: Vec<_> = unanswered.map(|run| run.status).collect();
    assert_eq!(ends, [Status::Compensated; 4]);
}

#[test]
fn error_limit_of_a_step_ends_its_stated_budget() {
    let mut saga = Dialogue::start::<Loan>(());
    for _ in 1..12 {
        saga.no_ack().timer_fires();
    }
    assert_eq!(saga.instance().status, Status::Running);
    saga.no_ack();
    assert_eq!(saga.instance().failure.as_ref().unwrap().reason, NO_ACK);
    assert!(Definition::<Loan<0>>::build(Timing::default()).is_err());
}

#[test]
fn steps_without_an_error_limit_are_listed() {
    let definition = Definition::<Loan>::build(Timing::default()).unwrap();
    assert_eq!(definition.steps_without_error_limit(), ["sign"]);
    let plain = definition.with_rules(Rules::PLAIN);
    assert!(plain.steps_without_error_limit().is_empty());
}
