//! Random inputs to sagas with random steps: the guarantees hold after every transition, whatever arrives, in
//! whatever order and however often.
//!
//! Participants are only a table of decisions here. The [simulation](crate::simulation) has real ones.

use std::collections::BTreeMap;

use proptest::{
    prelude::*,
    test_runner::{Config, RngAlgorithm},
};
use tercet_saga::{
    Closing, Definition, Direction, Effect, EndState, Failure, Input, Instance, Jitter, Judgement,
    RESTORED, Rules, SendFailure, Status, Transition, Wait, advance, start,
};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::shape::{
    BEFORE_PIVOT, Data, Operation, RandomSaga, Reply, STEP_BUDGET, StepKind, Undo, shape,
};

struct Run {
    rules: Rules,
    shape: Vec<StepKind>,
    definition: Definition<RandomSaga>,
    saga: Instance<Data>,
    now: OffsetDateTime,
    /// The outcomes that participants decided, by command. Each is decided once.
    decided: BTreeMap<String, Reply>,
    /// Steps that took effect or may have, in order, without those known to have left none.
    possibly_done: Vec<usize>,
    undone: Vec<usize>,
    locals: Vec<Operation>,
    pivot_succeeded: bool,
    closed: Option<EndState>,
}

impl Run {
    fn start(bits: u32, rules: Rules) -> Self {
        let shape = shape(bits);
        let definition = RandomSaga::definition(&shape).with_rules(rules);
        let now = OffsetDateTime::UNIX_EPOCH;
        let started = start(&definition, Uuid::from_u128(9), Data::default(), now);
        let mut run = Self {
            rules,
            shape,
            definition,
            saga: started.instance.clone(),
            now,
            decided: BTreeMap::new(),
            possibly_done: Vec::new(),
            undone: Vec::new(),
            locals: Vec::new(),
            pivot_succeeded: false,
            closed: None,
        };
        run.save(started);
        run
    }

    /// The event that a random number encodes. Small numbers are the simple events: proptest shrinks a
    /// failing run to them.
    fn event(&mut self, random: u32) {
        let (what, how) = (random % 32, random / 32);
        let Some(command_id) = self.saga.command_id.clone() else {
            return self.replay(how);
        };
        match what {
            0..=6 => self.answer(how % 6 == 5),
            // Decided, and the outcome is lost until the command is sent again.
            7..=8 => drop(self.decide(how % 6 == 5)),
            9..=12 => self.replay(how),
            13 => self.twice(Input::Acked { command_id }),
            14..=17 => self.send_failed(command_id, how),
            18 => self.twice(Input::StaleEpoch {
                command_id,
                highest: (how % 4).into(),
            }),
            19..=20 => {
                let reply = [Reply::Waiting, Reply::Stuck][how as usize % 2];
                self.twice(Input::Outcome { command_id, reply });
            }
            21 if self.saga.direction == Direction::Forward => {
                self.twice(Input::AlreadyUndone { command_id });
            }
            22..=26 => self.timer(),
            27 => self.once(Input::Resume),
            28 => self.once(Input::Retry {
                actor: "ann".to_owned(),
            }),
            29 => self.close([EndState::Done, EndState::Undone][how as usize % 2]),
            _ => self.twice(Input::Cancel(Failure::new("CANCELLED", "cancelled"))),
        }
    }

    /// A participant decides a command once. Only a step up to the pivot can be refused.
    fn decide(&mut self, refuse: bool) -> (String, Reply) {
        let command_id = self.saga.command_id.clone().unwrap();
        let retriable = matches!(self.outstanding(), StepKind::Retriable { .. });
        let refusable = self.saga.direction == Direction::Forward && !retriable;
        let reply = if refuse && refusable {
            Reply::Refused
        } else {
            Reply::Done
        };
        let reply = *self.decided.entry(command_id.clone()).or_insert(reply);
        (command_id, reply)
    }

    fn outstanding(&self) -> StepKind {
        self.shape[RandomSaga::index(&self.saga.step)]
    }

    fn answer(&mut self, refuse: bool) {
        let (command_id, reply) = self.decide(refuse);
        self.outcome(command_id, reply);
    }

    /// A stored outcome arrives, possibly for the second time.
    fn replay(&mut self, how: u32) {
        let which = how as usize % self.decided.len().max(1);
        let stored = self.decided.iter().nth(which);
        if let Some((command_id, reply)) = stored.map(|(id, reply)| (id.clone(), *reply)) {
            self.outcome(command_id, reply);
        }
    }

    fn outcome(&mut self, command_id: String, reply: Reply) {
        if self.saga.awaits(&command_id) && self.saga.direction == Direction::Forward {
            if reply == Reply::Refused {
                self.possibly_done.pop();
            } else if self.outstanding() == StepKind::Pivot {
                self.pivot_succeeded = true;
            }
        }
        self.twice(Input::Outcome { command_id, reply });
    }

    fn send_failed(&mut self, command_id: String, how: u32) {
        let kind = match how % 3 {
            0 => SendFailure::NoAck,
            1 => SendFailure::CannotConnect,
            _ => SendFailure::Rejected("UNIMPLEMENTED".to_owned()),
        };
        self.once(Input::SendFailed { command_id, kind });
    }

    fn timer(&mut self) {
        self.now = self.saga.next_action_at.unwrap().max(self.now);
        self.twice(Input::Timer);
    }

    fn close(&mut self, end: EndState) {
        let closing = Closing {
            actor: "ann".to_owned(),
            why: Failure::new("CLOSED", "closed manually"),
            end,
        };
        let stuck = self.saga.stuck_reason.is_some();
        self.twice(Input::Close(closing));
        if self.saga.status == Status::Failed {
            assert!(stuck, "only a stuck saga can be closed");
            self.closed = Some(end);
        }
    }

    fn once(&mut self, input: Input<Reply>) {
        let next = self.advance(input);
        self.save(next);
    }

    /// The same input again changes nothing and has no effects.
    fn twice(&mut self, input: Input<Reply>) {
        self.once(input.clone());
        let again = self.advance(input);
        assert_eq!(again.instance, self.saga);
        assert!(again.effects.is_empty());
    }

    fn advance(&self, input: Input<Reply>) -> Transition<RandomSaga> {
        let jitter = Jitter::new(0.5);
        advance(&self.definition, &self.saga, input, self.now, jitter).unwrap()
    }

    /// Does what an engine does, and checks what must hold after every transition.
    fn save(&mut self, transition: Transition<RandomSaga>) {
        let Transition {
            instance: saga,
            effects,
            judgement,
            ..
        } = transition;
        let live = saga.status.is_live();
        assert_eq!(
            live,
            saga.command_id.is_some(),
            "live: it has an outstanding command"
        );
        assert_eq!(live, saga.next_action_at.is_some(), "live: it has a timer");
        assert!(
            live || saga.stuck_reason.is_none(),
            "a finished saga is not stuck"
        );
        assert!(saga.epoch >= self.saga.epoch);
        if saga != self.saga {
            assert_eq!(
                saga.version,
                self.saga.version + 1,
                "every change raises the version"
            );
            assert_eq!(judgement, Judgement::Applied);
        }
        self.saga = saga;
        self.check_deadline();
        let last = effects.len().saturating_sub(1);
        for (at, effect) in effects.into_iter().enumerate() {
            match effect {
                Effect::Send(send) => {
                    assert_eq!(at, last, "a send comes last");
                    assert!(
                        self.saga.awaits(&send.command_id),
                        "saved before it is sent"
                    );
                    assert_eq!(send.epoch, self.saga.epoch);
                    if !send.again {
                        self.started(send.command);
                    }
                }
                Effect::RunLocal(local) => {
                    self.locals.push(local);
                    self.started(local);
                }
                Effect::Finish(status) => assert_eq!(status, self.saga.status),
            }
        }
    }

    fn started(&mut self, operation: Operation) {
        match operation {
            Operation::Do(step) => self.possibly_done.push(step),
            Operation::Undo(step) => {
                assert!(!self.pivot_succeeded, "undone after the pivot");
                self.undone.push(step);
            }
            Operation::Compensated => {}
        }
    }

    /// The timer of a step that times out fires at its deadline at the latest.
    fn check_deadline(&self) {
        let saga = &self.saga;
        let restored = saga.stuck_reason.as_deref() == Some(RESTORED);
        let (Status::Running, Some(timer), false) = (saga.status, saga.next_action_at, restored)
        else {
            return;
        };
        // It may come from a backup, so it cannot give the step up yet, and is already marked for an operator.
        let needs_ack = self.rules == Rules::SDK
            && saga.epoch > 1
            && saga.wait != Wait::Acked
            && saga.stuck_reason.is_some();
        if self.outstanding().is_compensatable() && !needs_ack {
            let own = saga.step_since + STEP_BUDGET;
            let all = saga.started_at + BEFORE_PIVOT;
            // The wait for an ack may spend the common budget. Then the next step has its own.
            let is_late = saga.step_since + self.definition.timing().first_try >= all;
            let deadline = if is_late && self.rules == Rules::SDK {
                own
            } else {
                own.min(all)
            };
            assert!(
                timer <= deadline.max(self.now),
                "the timer fires after the deadline"
            );
        }
    }

    /// No participant answers for longer than the steps before the pivot and one undo may take together: a
    /// command that cannot be given up makes the saga stuck, and is still sent.
    fn outage(&mut self) {
        let end = self.now + BEFORE_PIVOT + STEP_BUDGET;
        while self.saga.next_action_at.is_some_and(|at| at < end) {
            self.timer();
        }
        if self.saga.status.is_live() {
            assert!(
                self.saga.stuck_reason.is_some(),
                "it waits without being stuck"
            );
        }
    }

    /// Every command is answered from now on, and an operator cancels a saga whose step was undone by others.
    fn finish(&mut self) {
        for _ in 0..=2 * self.shape.len() {
            let restored = self.saga.stuck_reason.as_deref() == Some(RESTORED);
            if restored && self.outstanding().is_compensatable() {
                self.twice(Input::Cancel(Failure::new(
                    "RESTORED",
                    "compensated by an operator",
                )));
            } else if self.saga.status.is_live() {
                self.answer(false);
            }
        }
    }

    fn check_end(&self) {
        let ran_compensated = self.locals.contains(&Operation::Compensated);
        match (self.saga.status, self.closed) {
            (Status::Completed, None) => {
                let all: Vec<_> = (0..self.shape.len()).collect();
                assert_eq!(self.possibly_done, all);
                assert!(self.undone.is_empty() && !ran_compensated);
            }
            (Status::Compensated, None) => {
                let mut expected = self.possibly_done.clone();
                let is_undoable = |step: &usize| self.shape[*step].is_compensatable();
                assert!(
                    expected.iter().all(is_undoable),
                    "compensated after the pivot"
                );
                expected.retain(|step| self.shape[*step].undo() != Undo::Nothing);
                expected.reverse();
                assert_eq!(self.undone, expected, "undone in reverse order");
                assert!(!self.pivot_succeeded && ran_compensated);
            }
            (Status::Failed, Some(end)) => {
                assert_eq!(ran_compensated, end == EndState::Undone);
                self.check_local_effects(end);
            }
            other => panic!("finished as {other:?}"),
        }
    }

    /// A saga that an operator closes leaves its own database as if it had finished so itself.
    fn check_local_effects(&self, end: EndState) {
        for (step, kind) in self.shape.iter().enumerate() {
            let is_undoable = matches!(
                kind,
                StepKind::Compensatable {
                    local: true,
                    undo: Undo::Local
                } | StepKind::Retriable { local: true }
            );
            let count = |it| self.locals.iter().filter(|local| **local == it).count();
            if is_undoable {
                let in_effect = count(Operation::Do(step)) - count(Operation::Undo(step));
                assert_eq!(in_effect, usize::from(end == EndState::Done), "step {step}");
            }
        }
    }
}

/// 10,000 runs, or more if `PROPTEST_CASES` says so: `make soak`.
pub(crate) fn config() -> Config {
    let config = Config {
        // The default one takes ten times as long as the runs themselves.
        rng_algorithm: RngAlgorithm::XorShift,
        ..Config::default()
    };
    Config {
        cases: config.cases.max(10_000),
        ..config
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn saga_completes_or_compensates_or_is_stuck_for_any_input(
        shape in any::<u32>(),
        events in prop::collection::vec(any::<u32>(), 0..40),
        has_outage in any::<bool>(),
    ) {
        for rules in [Rules::PLAIN, Rules::SDK] {
            let mut run = Run::start(shape, rules);
            for event in &events {
                run.event(*event);
            }
            if has_outage {
                run.outage();
            }
            run.finish();
            run.check_end();
        }
    }
}
