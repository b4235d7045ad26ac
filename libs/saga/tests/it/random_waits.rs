//! [Random runs](crate::random_runs) of sagas with delays, conditions and waits at any step, whose commands are also
//! queued and rejected. Each saga also runs with a deadline.

use std::time::{Duration, SystemTime};

use proptest::prelude::*;
use tercet_saga::{
    CALL_QUEUED, COMMAND_REJECTED, Class, Definition, Entry, Failure, Input, Instance, Otherwise,
    Saga, SendFailure, Status, Step, TIME_IS_UP, Timing,
    testing::{Conversation, Dialogue},
};
use time::OffsetDateTime;

use crate::{
    loan::{queued, refused},
    random_runs::config,
    rule_sets::{Answer, DONE, HOUR},
    sleep::{SECOND, waiting},
};

struct Random<const HAS_DEADLINE: bool>;

impl<const HAS_DEADLINE: bool> Saga for Random<HAS_DEADLINE> {
    const NAME: &str = "random";
    const DEADLINE: Option<Duration> = if HAS_DEADLINE {
        Some(Duration::from_mins(90))
    } else {
        None
    };
    /// Whether the conditions hold. Every success inverts it.
    type Data = bool;
    type Command = ();
    type Local = ();
    type Reply = Answer;

    fn steps() -> Vec<Step<Self>> {
        Self::steps_of(Self::NAME, Self::VERSION)
    }

    /// Each step takes four bits of the version.
    fn steps_of(_: &str, version: u32) -> Vec<Step<Self>> {
        let step = |(at, name)| {
            let bits = version >> (4 * at);
            let command = match at {
                0..3 => Step::<Self>::compensatable(name, |_| ()).undo(|_| ()),
                3 => Step::pivot(name, |_| ()),
                _ => Step::retriable(name, |_| ()),
            };
            let step = match bits % 8 {
                0..2 => command,
                2..4 => command.may_wait(HOUR),
                4 if at < 3 => Step::wait(name, HOUR, Otherwise::Undo),
                4..6 => Step::wait(name, HOUR, Otherwise::Continue),
                6 => Step::delay(name, HOUR),
                _ => Step::delay_until(name, |_| SystemTime::UNIX_EPOCH + HOUR),
            };
            if bits & 8 == 0 {
                step
            } else {
                step.only_if(|holds| *holds)
            }
        };
        (0_u32..).zip(["a", "b", "c", "d", "e"]).map(step).collect()
    }

    fn learn_from(_: &str, holds: &mut bool, _: &Answer) {
        *holds = !*holds;
    }
}

struct Run<S: Saga> {
    shape: u32,
    steps: Vec<Step<S>>,
    saga: Conversation<S>,
}

impl<S: Saga<Data = bool, Reply = Answer>> Run<S> {
    fn play(shape: u32, holds: bool, events: &[u32]) {
        let definition = match Definition::of_kind(S::NAME, shape, Timing::default()) {
            Err(tercet_saga::DefinitionError::DelayOutlastsDeadline { .. }) => return,
            definition => definition.unwrap(),
        };
        let (steps, saga) = (
            S::steps_of(S::NAME, shape),
            Dialogue::start_from(definition, holds),
        );
        let mut run = Self { shape, steps, saga };
        for event in events {
            run.event(*event);
        }
        run.finish();
    }

    fn event(&mut self, random: u32) {
        let before = self.saga.instance().clone();
        let Some(command_id) = before.command_id.clone() else {
            return;
        };
        let outcome = |reply| Input::Outcome {
            command_id: command_id.clone(),
            reply,
        };
        let failed = |kind| Input::SendFailed {
            command_id: command_id.clone(),
            kind,
        };
        let (what, how) = (random % 24, random / 24);
        let input = match what {
            0..4 => outcome(DONE),
            4..10 => {
                let due_in = before.next_action_at.unwrap() - self.saga.now();
                self.saga
                    .wait_without_engine(due_in.try_into().unwrap_or_default());
                Input::Timer
            }
            10 => {
                self.saga.wait_without_engine(how % 5_000 * SECOND);
                Input::Resume
            }
            11..13 => outcome(Answer(waiting())),
            13..16 => outcome(queued()),
            16..18 => failed(SendFailure::Rejected(String::new())),
            18 => failed(SendFailure::NoAck),
            19..21 => Input::Acked { command_id },
            21 => Input::Retry {
                actor: String::new(),
            },
            22 => outcome(refused()),
            _ => Input::Cancel(Failure::new("CANCELLED", "")),
        };
        let logged = self.saga.log().len();
        self.saga.input(input);
        self.check(&before, what < 4);
        for line in &self.saga.log()[logged..] {
            let applies = self
                .step(&line.step)
                .1
                .applies_to(self.saga.instance().current());
            if line.is_left_out() || line.entry == Entry::StepStarted {
                assert_ne!(applies, line.is_left_out(), "{line}");
            }
        }
    }

    fn step(&self, name: &str) -> (usize, &Step<S>) {
        self.steps
            .iter()
            .enumerate()
            .find(|(_, it)| it.name() == name)
            .unwrap()
    }

    fn check(&self, before: &Instance<bool>, was_answered: bool) {
        let (after, now) = (self.saga.instance(), self.saga.now());
        assert_eq!(after.status.is_live(), after.next_action_at.is_some());
        assert!(before.step_since <= after.step_since && after.step_since <= now);
        if before.status != Status::Running {
            return;
        }
        let (at, step) = self.step(&before.step);
        let was_queued = before.waiting_reason.as_deref() == Some(CALL_QUEUED);
        let was_rejected = before.stuck_reason.as_deref() == Some(COMMAND_REJECTED);
        let deadline = S::DEADLINE.map(|limit| after.started_at + limit);
        let is_overdue =
            deadline.is_some_and(|deadline| now >= deadline) && self.is_before_pivot(at);
        if let (Some(deadline), Status::Running) = (deadline, after.status)
            && self.is_before_pivot(self.step(&after.step).0)
        {
            assert!(after.next_action_at <= Some(deadline.max(now)));
        }
        assert!(!is_overdue || after.command_id == before.command_id || after.failure.is_some());
        match after.failure.as_ref().map(|it| it.reason.as_str()) {
            Some(TIME_IS_UP) if is_overdue => {}
            Some(TIME_IS_UP) if step.is_wait() => {
                assert!(
                    at < 3 && (self.shape >> (4 * at)) % 8 == 4 && now >= before.step_since + HOUR
                );
            }
            Some("REFUSED") if step.is_wait() => assert!(self.is_before_pivot(at)),
            Some("REFUSED") => assert!(step.class() != Class::Retriable && !step.is_delay()),
            Some("CANCELLED") => assert_eq!(step.class(), Class::Compensatable),
            Some(reason) => {
                assert_eq!(step.class(), Class::Compensatable);
                assert!(reason != COMMAND_REJECTED && !was_rejected && !step.is_delay());
                assert!(!was_queued || now - before.step_since >= Timing::DEFAULT_BUDGET);
            }
            None if step.is_delay() => {
                let is_until = (self.shape >> (4 * at)) % 8 == 7;
                let since = if is_until {
                    OffsetDateTime::UNIX_EPOCH
                } else {
                    before.step_since
                };
                let has_ended = now >= since + HOUR || (step.is_wait() && was_answered);
                assert!(after.command_id == before.command_id || has_ended);
                assert!(!(step.is_wait() && was_answered) || after.command_id != before.command_id);
                assert_eq!(after.stuck_reason, None);
            }
            None => {}
        }
    }

    /// A delay has no class of its own.
    fn is_before_pivot(&self, at: usize) -> bool {
        self.steps[..=at]
            .iter()
            .all(|step| step.class() == Class::Compensatable)
    }

    fn finish(&mut self) {
        for _ in 0..=2 * self.steps.len() {
            self.event(0);
            self.event(4);
        }
        let steps = |entry| {
            let lines = self.saga.log().iter().filter(|it| it.entry == entry);
            lines.map(|it| it.step.as_str()).collect::<Vec<_>>()
        };
        let (mut started, refused) = (steps(Entry::StepStarted), steps(Entry::StepRefused));
        if self.saga.instance().status == Status::Completed {
            let left_out = self.saga.log().iter().filter(|it| it.is_left_out());
            assert_eq!(started.len() + left_out.count(), self.steps.len());
        } else {
            assert_eq!(self.saga.instance().status, Status::Compensated);
            started.retain(|name| !refused.contains(name) && !self.step(name).1.is_delay());
            started.reverse();
            assert_eq!(steps(Entry::UndoSucceeded), started);
        }
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn saga_keeps_its_delays_and_undoes_only_what_ran(
        shape in 1..1_u32 << 20,
        holds in any::<bool>(),
        events in prop::collection::vec(any::<u32>(), 0..40),
    ) {
        Run::<Random<false>>::play(shape, holds, &events);
        Run::<Random<true>>::play(shape, holds, &events);
    }
}
