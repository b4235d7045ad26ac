//! The only implementation of [`Kind`]: it calls the pure `advance`, and takes the types off the result.

use std::{
    any::{Any, TypeId},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex, PoisonError},
};

use futures::{FutureExt as _, future::BoxFuture};
use serde_json::{Value, json};
use sqlx::PgConnection;
use tercet_saga::{
    CALL_QUEUED, Class, Definition, DefinitionId, Direction, Effect, Entry, Input, Instance,
    Jitter, Judgement, Reply as _, Rules, STEP_SKIPPED, Saga, SendCommand, SendFailure, Status,
    Step, Timing, Transition, start,
};
use time::OffsetDateTime;
use tokio::time::Instant;
use tracing::Span;

use super::{
    kind::{AfterCommit, Change, Command, Kind, LocalSteps, Report},
    stored::{Stored, end_of_quarantine},
};
use crate::{
    error::Error,
    intervention::Refusal,
    outline::{Outline, participant_of},
    parking::{PARKED_MAX, Retries},
    participants::{
        Abandoned, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, SagaRef,
        Stuck,
    },
    store::{KeptDecision, Note, SAGA_TERMS, STEP_ARGUMENTS, STEP_RESULT, SagaRow, Save},
};

pub(crate) struct Registered<S: Saga, P> {
    id: DefinitionId,
    pub(super) definition: Definition<S>,
    /// The same steps, with the wait of a [parked](crate::parking) saga.
    parked: Option<Definition<S>>,
    retries: Mutex<Retries>,
    pub(super) participants: P,
}

impl<S: Saga, P: Participants<S>> Registered<S, P> {
    pub(crate) fn new(definition: Definition<S>, participants: P) -> Self {
        let mut parked = definition.timing().clone();
        parked.cap_cannot_connect = parked.cap_cannot_connect.max(PARKED_MAX);
        Self {
            id: definition.id(),
            parked: definition.with_timing(parked).ok(),
            definition,
            retries: Mutex::default(),
            participants,
        }
    }

    fn definition_for(&self, input: &Input<S::Reply>) -> &Definition<S> {
        let retries = || self.retries.lock().unwrap_or_else(PoisonError::into_inner);
        let cannot_connect =
            matches!(input, Input::SendFailed { kind, .. } if *kind == SendFailure::CannotConnect);
        match &self.parked {
            Some(parked) if cannot_connect && retries().must_park(Instant::now()) => parked,
            _ => &self.definition,
        }
    }

    /// Returns the line with the arguments of a step that starts, and of its undo.
    fn arguments(&self, saga: &Instance<S::Data>, send: &SendCommand<S::Command>) -> Option<Note> {
        let mut steps = self.definition.steps().iter();
        let step = steps.find(|step| step.name() == send.step)?;
        if send.again || send.direction == Direction::Backward {
            return None;
        }
        // An undo's function need not work for a saga that never compensates.
        let undo = catch_unwind(AssertUnwindSafe(|| {
            step.undo_command(step.data_for_undo(&saga.data, saga.current()))
        }));
        let arguments = self
            .participants
            .arguments_of(&send.command, &undo.ok()??)?;
        Some(forward_note(STEP_ARGUMENTS, saga, &arguments))
    }

    /// [`change`](Self::change) for a saga that exists.
    pub(super) fn change_from(
        self: Arc<Self>,
        stored: Stored<S>,
        mut transition: Transition<S>,
        mut notes: Vec<Note>,
    ) -> Result<Change, Error> {
        let before = &stored.before;
        let abandoned = self.abandoned(before, &transition);
        let after = &transition.instance;
        if let Some(reason) = &after.waiting_reason
            && after.waiting_reason != before.waiting_reason
            && after.direction == Direction::Forward
            && self.definition.lacks_may_wait(&after.step, reason)
        {
            tracing::warn!(
                tercet.saga.id = %before.saga_id,
                tercet.saga.step = after.step,
                "a handler waits, but its step lacks may_wait: the default budget will end that wait"
            );
        }
        if stored.was_quarantined {
            transition.log.insert(0, end_of_quarantine(before));
        }
        let was_asleep = self.definition.is_asleep(before);
        let (saga, version, now) = (stored.saga.clone(), before.version, stored.now);
        let is_behind = stored.history.is_behind && transition.instance.status == Status::Running;
        self.apply_kept_decisions(stored, &mut transition, &mut notes)?;
        let mut change = self.change(saga, version, transition, notes, now, is_behind)?;
        change.after_commit.was_asleep = was_asleep;
        change.reports.extend(abandoned.map(Report::Abandoned));
        Ok(change)
    }

    fn abandoned(
        &self,
        before: &Instance<S::Data>,
        transition: &Transition<S>,
    ) -> Option<Abandoned> {
        let after = &transition.instance;
        let stays = after.step == before.step && after.status.is_live() == before.status.is_live();
        let outcomes = [
            Entry::StepSucceeded,
            Entry::StepRefused,
            Entry::UndoSucceeded,
        ];
        if stays || transition.log.iter().any(|it| outcomes.contains(&it.entry)) {
            return None;
        }
        let mut steps = self.definition.steps().iter();
        let step = steps.find(|it| it.name() == before.step && !it.is_local() && !it.is_delay())?;
        Some(Abandoned {
            saga_id: before.saga_id,
            step: step.name(),
            participant: participant_of(step, &self.participants, before),
        })
    }

    /// The transition without its types. `version` is that of the saga before it.
    fn change(
        self: Arc<Self>,
        saga: SagaRef,
        version: i64,
        transition: Transition<S>,
        mut notes: Vec<Note>,
        now: OffsetDateTime,
        is_behind: bool,
    ) -> Result<Change, Error> {
        let Transition {
            instance,
            effects,
            log,
            judgement,
        } = transition;
        if let Some(Effect::Send(send)) = effects.last() {
            notes.extend(self.arguments(&instance, send));
        }
        let is_asleep = self.definition.is_asleep(&instance);
        let is_queued = instance.waiting_reason.as_deref() == Some(CALL_QUEUED);
        let is_marked = log.iter().any(|line| line.entry == Entry::Stuck);
        let reason = instance.stuck_reason.clone().filter(|_| is_marked);
        let stuck = reason.map(|reason| Stuck {
            saga: saga.clone(),
            kind: self.id.kind.clone(),
            step: instance.step.clone(),
            reason,
        });
        let (instance, data, learned) = instance.into_parts();
        let save = Save {
            version,
            learned: learned.as_ref().map(serde_json::to_value).transpose()?,
            is_asleep,
            log,
            notes,
            instance,
        };
        let mut locals = Vec::new();
        let mut command = None;
        let mut finished = None;
        for effect in effects {
            match effect {
                Effect::RunLocal(local) => locals.push(local),
                Effect::Send(send) => {
                    command = Some(Arc::clone(&self).command(&saga, send, now, is_behind));
                }
                Effect::Finish(status) => {
                    let age = (now - save.instance.started_at).unsigned_abs();
                    finished = Some((status, age));
                }
            }
        }
        let after_commit = AfterCommit {
            kind: Arc::clone(&self) as Arc<dyn Kind>,
            saga,
            ran_local_steps: !locals.is_empty(),
            on_commit: OnCommit::default(),
            command,
            is_start: false,
            was_asleep: false,
            is_asleep,
            is_queued,
            answered: None,
            finished,
        };
        let data = learned.unwrap_or(data);
        Ok(Change {
            judgement,
            local_steps: (!locals.is_empty())
                .then(|| Box::new((data, locals)) as Box<dyn Any + Send>),
            save: save.changes_anything().then_some(save),
            reports: stuck.map(Report::Stuck).into_iter().collect(),
            after_commit,
        })
    }

    fn command(
        self: Arc<Self>,
        saga: &SagaRef,
        send: SendCommand<S::Command>,
        now: OffsetDateTime,
        is_behind: bool,
    ) -> Command {
        let time_left = send
            .begin_by
            .map(|time| (time - now).try_into().unwrap_or_default());
        let outgoing = Outgoing {
            saga_id: saga.saga_id,
            subject_id: saga.subject_id,
            command_id: send.command_id.clone(),
            step: send.step,
            direction: send.direction,
            epoch: send.epoch,
            traceparent: saga.traceparent.clone(),
            begin_by: time_left.and_then(|left| std::time::Instant::now().checked_add(left)),
            is_repeat: send.again,
            is_behind,
            command: send.command,
        };
        Command {
            id: send.command_id,
            step: send.step,
            direction: send.direction,
            again: send.again,
            epoch: send.epoch,
            call: Mutex::new(Box::new(move || {
                let (kind, outgoing) = (Arc::clone(&self), outgoing.clone());
                async move { kind.participants.send(outgoing).await }.boxed()
            })),
        }
    }
}

fn forward_note<D>(entry: &'static str, saga: &Instance<D>, detail: &Value) -> Note {
    Note {
        entry,
        step: saga.step.clone(),
        direction: Direction::Forward,
        command_id: None,
        detail: detail.to_string(),
    }
}

impl<S: Saga, P: Participants<S>> Kind for Registered<S, P> {
    fn definition(&self) -> &DefinitionId {
        &self.id
    }

    fn timing(&self) -> &Timing {
        self.definition.timing()
    }

    fn is_delay(&self, step: &str) -> bool {
        let mut steps = self.definition.steps().iter();
        steps.any(|it| it.name() == step && it.is_delay())
    }

    fn sleeping_steps(&self) -> Vec<&'static str> {
        let waits_long = S::Reply::RULES == Rules::SDK;
        let sleeps = |step: &&Step<S>| step.is_delay() || (waits_long && step.has_wait_limit());
        self.definition
            .steps()
            .iter()
            .filter(sleeps)
            .map(Step::name)
            .collect()
    }

    fn needs_timeline(&self, row: &SagaRow) -> bool {
        let state = row.state.as_ref();
        state.is_ok_and(|state| self.definition.needs_timeline(&state.instance, row.now))
    }

    fn long_waits(&self) -> &'static [&'static str] {
        S::LONG_WAITS
    }

    fn is(&self, saga_type: TypeId) -> bool {
        saga_type == TypeId::of::<S>()
    }

    fn start(
        self: Arc<Self>,
        saga: SagaRef,
        data: Box<dyn Any + Send>,
    ) -> Result<(Change, Value), Error> {
        let data = data.downcast::<S::Data>();
        let data = *data.map_err(|_| Error::NotRegistered { kind: S::NAME })?;
        let json = serde_json::to_value(&data)?;
        // Times are relative to the start: see `store::insert`.
        let now = OffsetDateTime::UNIX_EPOCH;
        let started = start(&self.definition, saga.saga_id, data, now);
        let note = self
            .definition
            .terms()
            .map(|terms| forward_note(SAGA_TERMS, &started.instance, &json!(terms)));
        let version = started.instance.version;
        let mut change = self.change(saga, version, started, Vec::from_iter(note), now, false)?;
        change.after_commit.is_start = true;
        Ok((change, json))
    }

    fn advance(
        self: Arc<Self>,
        row: SagaRow,
        input: Input<&OutcomeEvent>,
    ) -> Result<Change, Error> {
        let stored = self.read(row)?;
        let input = input.try_map(|outcome| {
            let reply = self.participants.read(outcome, &stored.before.data);
            reply.map_err(|source| Error::Unreadable {
                event_id: outcome.event_id,
                source,
            })
        })?;
        let (is_outcome, result) = match &input {
            Input::Outcome { reply, .. } => (true, self.participants.result_of(reply)),
            _ => (false, None),
        };
        let jitter = Jitter::new(rand::random());
        let definition = self.definition_for(&input);
        let transition = stored.by(definition).advance(input, stored.now, jitter);
        let transition = transition.map_err(|source| stored.unrunnable(source))?;
        let has_succeeded = (transition.log.iter()).any(|line| line.entry == Entry::StepSucceeded);
        let result = result.filter(|_| has_succeeded && transition.judgement == Judgement::Applied);
        let note = result.map(|result| stored.note(STEP_RESULT, result.to_string()));
        let has_moved = transition.instance.command_id != stored.before.command_id;
        let step = stored.before.step.clone();
        let mut change = self.change_from(stored, transition, Vec::from_iter(note))?;
        let is_answered = is_outcome && (has_moved || change.after_commit.is_asleep);
        change.after_commit.answered = is_answered.then_some(step);
        Ok(change)
    }

    fn skip(self: Arc<Self>, row: SagaRow, actor: &str) -> Result<Change, Error> {
        let stored = self.read(row)?;
        let saga = &stored.before;
        let is_undo = saga.direction == Direction::Backward;
        let is_after_pivot =
            (self.definition.outline()).any(|step| step == (&saga.step, Class::Retriable));
        if saga.status.is_live() && !is_undo && !is_after_pivot {
            return Err(Error::Refused {
                saga_id: saga.saga_id,
                refusal: Refusal::NotSkippable,
            });
        }
        let transition = stored.by(&self.definition).skip(actor, stored.now);
        let transition = transition.map_err(|source| stored.unrunnable(source))?;
        let undo = if is_undo { "undo of " } else { "" };
        let note = stored.note(STEP_SKIPPED, format!("{undo}{} is left out", saga.step));
        self.change_from(stored, transition, vec![note])
    }

    fn decide(self: Arc<Self>, row: SagaRow, decision: &KeptDecision) -> Result<Change, Error> {
        let stored = self.read(row)?;
        self.take_decision(stored, decision)
    }

    fn outline(&self, row: SagaRow) -> Result<Outline, Error> {
        let saga = Stored::<S>::read(row)?.before;
        Ok(Outline::new(&self.definition, &self.participants, &saga))
    }

    fn run_local_steps<'a>(
        &'a self,
        conn: &'a mut PgConnection,
        steps: Vec<LocalSteps>,
    ) -> BoxFuture<'a, Result<OnCommit, BoxError>> {
        let run = async move {
            let mut transitions = Vec::with_capacity(steps.len());
            for LocalSteps { saga, span, steps } in steps {
                let steps = steps.downcast::<(S::Data, Vec<S::Local>)>();
                let (data, locals) = *steps.map_err(|_| "local steps of another kind of saga")?;
                transitions.push((saga, span, data, locals));
            }
            let mut steps = Vec::with_capacity(transitions.len());
            for (saga, span, data, locals) in &mut transitions {
                let saga = &*saga;
                let span = &*span;
                let data = &*data;
                steps.extend(locals.drain(..).map(|local| LocalStep {
                    saga,
                    data,
                    local,
                    span,
                }));
            }
            self.participants.run_local_all(conn, steps).await
        };
        run.boxed()
    }

    fn report<'a>(
        &'a self,
        conn: &'a mut PgConnection,
        report: &'a Report,
    ) -> BoxFuture<'a, Result<OnCommit, BoxError>> {
        match report {
            Report::Stuck(stuck) => self.participants.stuck(conn, stuck).boxed(),
            Report::Abandoned(step) => self.participants.abandoned(conn, step).boxed(),
        }
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        self.participants.span(saga, occasion)
    }

    fn committed(&self) {
        self.participants.committed();
    }
}
