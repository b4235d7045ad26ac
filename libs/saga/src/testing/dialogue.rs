//! A saga as a conversation: its inputs.

use std::{fmt, time::Duration};

use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    definition::Definition,
    effect::{Effect, LogEntry, SendCommand, Transition},
    input::{CALL_QUEUED, Closing, EndState, Input, Judgement, SendFailure},
    instance::{Direction, Failure, Instance, Status, command_id},
    retry::{Jitter, Timing, later},
    rule_set::Rules,
    step::{Reply, Saga},
    transition::{Saved, start},
};

/// Starts a saga for a test, as a [`Conversation`].
#[derive(Debug)]
pub struct Dialogue;

impl Dialogue {
    /// Starts a saga with the default waits.
    #[track_caller]
    pub fn start<S: Saga>(data: S::Data) -> Conversation<S> {
        Self::start_with(data, Timing::default())
    }

    /// Starts a saga with the waits given.
    #[track_caller]
    pub fn start_with<S: Saga>(data: S::Data, timing: Timing) -> Conversation<S> {
        let definition = match Definition::of_kind(S::kind_of(&data), S::VERSION, timing) {
            Ok(definition) => definition,
            Err(error) => panic!("{error}"),
        };
        Self::start_from(definition, data)
    }

    /// Starts a saga of a definition that has options.
    pub fn start_from<S: Saga>(definition: Definition<S>, data: S::Data) -> Conversation<S> {
        let now = OffsetDateTime::UNIX_EPOCH;
        let saga_id = Uuid::from_u128(1);
        let Transition {
            instance,
            effects,
            log,
            ..
        } = start(&definition, saga_id, data, now);
        let mut saga = Conversation {
            title: String::new(),
            definition,
            instance,
            now,
            sends: Vec::new(),
            locals: Vec::new(),
            log: Vec::new(),
            left_out: Vec::new(),
            former_data: Vec::new(),
            was_blocked: false,
            saved_at: now,
            results: crate::Results::new(),
        };
        saga.record(effects, log);
        saga
    }
}

/// A saga under test.
pub struct Conversation<S: Saga> {
    /// Printed first when an expectation fails.
    pub(super) title: String,
    pub(super) definition: Definition<S>,
    pub(super) instance: Instance<S::Data>,
    now: OffsetDateTime,
    pub(super) sends: Vec<SendCommand<S::Command>>,
    pub(super) locals: Vec<S::Local>,
    pub(super) log: Vec<LogEntry>,
    left_out: Vec<String>,
    former_data: Vec<(String, S::Data)>,
    was_blocked: bool,
    saved_at: OffsetDateTime,
    results: crate::Results,
}

impl<S: Saga> fmt::Debug for Conversation<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Conversation")
            .field("instance", &self.instance)
            .finish_non_exhaustive()
    }
}

impl<S: Saga> Conversation<S> {
    /// A participant answers the outstanding command.
    #[track_caller]
    pub fn answer(&mut self, reply: S::Reply) -> &mut Self {
        let command_id = self.outstanding();
        self.applies(Input::Outcome { command_id, reply })
    }

    /// Answers a command that is not outstanding, and expects that the saga does not change.
    #[track_caller]
    pub fn answer_late(&mut self, step: &str, direction: Direction, reply: S::Reply) -> &mut Self {
        let command_id = command_id(self.instance.saga_id, step, direction);
        let before = self.instance.clone();
        let judgement = self.input(Input::Outcome { command_id, reply });
        if judgement != Judgement::Late || before != self.instance {
            self.fail("expected the answer to be late and to change nothing");
        }
        self
    }

    /// The participant acknowledges the outstanding command.
    #[track_caller]
    pub fn acks(&mut self) -> &mut Self {
        let command_id = self.outstanding();
        self.input(Input::Acked { command_id });
        self
    }

    /// The last send ended without an ack.
    #[track_caller]
    pub fn no_ack(&mut self) -> &mut Self {
        self.send_failed(SendFailure::NoAck)
    }

    /// The participant could not be connected to.
    #[track_caller]
    pub fn cannot_connect(&mut self) -> &mut Self {
        self.send_failed(SendFailure::CannotConnect)
    }

    /// The participant rejects the command.
    #[track_caller]
    pub fn rejects(&mut self, why: &str) -> &mut Self {
        self.send_failed(SendFailure::Rejected(why.to_owned()))
    }

    /// The participant rejects the command, because it has seen the higher epoch `highest`.
    #[track_caller]
    pub fn stale_epoch(&mut self, highest: i64) -> &mut Self {
        let command_id = self.outstanding();
        self.input(Input::StaleEpoch {
            command_id,
            highest,
        });
        self
    }

    /// The participant says that the step was undone before the command came.
    #[track_caller]
    pub fn already_undone(&mut self) -> &mut Self {
        let command_id = self.outstanding();
        self.input(Input::AlreadyUndone { command_id });
        self
    }

    /// The saga is cancelled, and compensates.
    #[track_caller]
    pub fn cancel(&mut self, reason: &str) -> &mut Self {
        self.applies(Input::Cancel(Failure::new(reason, "cancelled")))
    }

    /// The saga is cancelled, and it is too late for that.
    #[track_caller]
    pub fn cancel_is_too_late(&mut self) -> &mut Self {
        let judgement = self.input(Input::Cancel(Failure::new("CANCELLED", "cancelled")));
        if judgement != Judgement::TooLate {
            self.fail("expected the cancel to be too late");
        }
        self
    }

    /// Another engine resumes the saga.
    #[track_caller]
    pub fn is_resumed(&mut self) -> &mut Self {
        self.applies(Input::Resume)
    }

    /// The process dies after the save and before the send. Another one reads what was saved, resumes the
    /// saga and sends the command again.
    #[track_caller]
    pub fn crashes(&mut self) -> &mut Self {
        self.sends.clear();
        self.instance.data = self.read_back(&self.instance.data);
        self.instance.learned = self.instance.learned.as_ref().map(|it| self.read_back(it));
        self.is_resumed()
    }

    #[track_caller]
    fn read_back(&self, data: &S::Data) -> S::Data {
        let saved = serde_json::to_value(data).and_then(serde_json::from_value::<S::Data>);
        match saved {
            Ok(saved) if saved == *data => saved,
            other => self.fail(&format!("{data:?} was saved, and read back as {other:?}")),
        }
    }

    /// An operator has the outstanding command sent now.
    #[track_caller]
    pub fn is_retried(&mut self) -> &mut Self {
        let actor = "an operator".to_owned();
        self.applies(Input::Retry { actor })
    }

    /// An operator closes the stuck saga.
    #[track_caller]
    pub fn is_closed(&mut self, end: EndState, reason: &str) -> &mut Self {
        self.applies(Input::Close(Closing {
            actor: "an operator".to_owned(),
            why: Failure::new(reason, "closed manually"),
            end,
        }))
    }

    /// Time passes until the saga's timer is due, and it fires.
    #[track_caller]
    pub fn timer_fires(&mut self) -> &mut Self {
        match self.instance.next_action_at {
            Some(at) => self.now = at.max(self.now),
            None => self.fail("expected a timer, but none is set"),
        }
        self.applies(Input::Timer)
    }

    /// Time passes, and timers fire when they are due. Every send but the last is lost.
    #[track_caller]
    pub fn wait(&mut self, wait: Duration) -> &mut Self {
        let end = later(self.now, wait);
        while self.instance.next_action_at.is_some_and(|at| at <= end) {
            self.sends.clear();
            self.timer_fires();
        }
        self.now = end;
        self
    }

    /// The saga is at the [delay](crate::Step::delay) of this name, and time passes until it ends.
    #[track_caller]
    pub fn delay_passes(&mut self, step: &str) -> &mut Self {
        if self.delay() != Some(step) {
            self.fail(&format!("expected it to be at the delay {step}"));
        }
        while self.delay() == Some(step) {
            self.timer_fires();
        }
        self
    }

    /// The delay that the saga is at.
    pub(super) fn delay(&self) -> Option<&'static str> {
        let (_, step) = self.definition.find(&self.instance.step)?;
        (step.is_delay() && self.instance.status == Status::Running).then_some(step.name)
    }

    /// Time passes while no engine is running: no timer fires.
    pub fn wait_without_engine(&mut self, wait: Duration) -> &mut Self {
        self.now = later(self.now, wait);
        self
    }

    /// The participant has the command and no outcome, until the step's budget is spent.
    #[track_caller]
    pub fn times_out(&mut self) -> &mut Self {
        if self.instance.waiting_reason.as_deref() == Some(CALL_QUEUED) {
            self.acks();
        }
        let command = self.instance.command_id.clone();
        let stuck = self.instance.stuck_reason.clone();
        while self.instance.command_id == command && self.instance.stuck_reason == stuck {
            // A saga that may come from a backup gives a step up only after an ack.
            if S::Reply::RULES == Rules::SDK && self.instance.epoch > 1 {
                self.now = self
                    .instance
                    .next_action_at
                    .unwrap_or(self.now)
                    .max(self.now);
                self.acks();
            }
            self.sends.clear();
            self.timer_fires();
        }
        self
    }

    /// Returns the saga as it would be saved now.
    pub fn instance(&self) -> &Instance<S::Data> {
        &self.instance
    }

    /// Returns the timeline so far.
    pub fn log(&self) -> &[LogEntry] {
        &self.log
    }

    /// Returns the time on the conversation's clock.
    pub fn now(&self) -> OffsetDateTime {
        self.now
    }

    /// Gives the saga any input, and returns how it was taken.
    #[track_caller]
    pub fn input(&mut self, input: Input<S::Reply>) -> Judgement {
        let saved = Saved::new(&self.definition, &self.instance)
            .left_out(&self.left_out)
            .former_data(&self.former_data)
            .blocked(self.was_blocked)
            .results(&self.results)
            .at(self.saved_at);
        let result = match (&input, self.definition.find(&self.instance.step)) {
            (Input::Outcome { reply, .. }, Some((_, step))) => step.result_in(reply),
            _ => None,
        };
        match saved.advance(input, self.now, Jitter::NONE) {
            Ok(Transition {
                instance,
                effects,
                log,
                judgement,
            }) => {
                let (step, former) = (&self.instance.step, self.instance.current());
                if former != instance.current() {
                    self.former_data.push((step.clone(), former.clone()));
                }
                if judgement == Judgement::Applied
                    && log
                        .iter()
                        .any(|line| line.entry == crate::Entry::StepSucceeded)
                {
                    self.results
                        .extend(result.map(|result| (step.clone(), result)));
                }
                if instance != self.instance {
                    self.saved_at = self.now;
                }
                self.instance = instance;
                self.record(effects, log);
                judgement
            }
            Err(error) => self.fail(&error.to_string()),
        }
    }

    #[track_caller]
    fn applies(&mut self, input: Input<S::Reply>) -> &mut Self {
        let shown = format!("{input:?}");
        if self.input(input) != Judgement::Applied {
            self.fail(&format!("expected it to apply {shown}"));
        }
        self
    }

    #[track_caller]
    fn send_failed(&mut self, kind: SendFailure) -> &mut Self {
        let command_id = self.outstanding();
        self.applies(Input::SendFailed { command_id, kind })
    }

    #[track_caller]
    pub(super) fn outstanding(&self) -> String {
        match &self.instance.command_id {
            Some(command_id) => command_id.clone(),
            None => self.fail("expected an outstanding command, but the saga is finished"),
        }
    }

    fn record(&mut self, effects: Vec<Effect<S::Command, S::Local>>, log: Vec<LogEntry>) {
        let left_out = log.iter().filter(|line| line.is_left_out());
        self.left_out.extend(left_out.map(|line| line.step.clone()));
        self.was_blocked |= log.iter().any(LogEntry::is_blocked);
        self.log.extend(log);
        for effect in effects {
            match effect {
                Effect::Send(send) => self.sends.push(send),
                Effect::RunLocal(local) => self.locals.push(local),
                Effect::Finish(_) => {}
            }
        }
    }
}
