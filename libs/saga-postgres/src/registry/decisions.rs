//! Gives decisions to the steps that [wait](tercet_saga::Step::wait) for them.
//!
//! A decision can arrive twice, or before its step waits. So the first one for each step is stored in the saga's
//! timeline, under the lock of the saga's row. A repeat is compared with it. An early one is applied by the transition
//! that reaches its step, in the same commit. No crash can therefore separate a decision from its effect.

use std::{collections::BTreeMap, mem::take, sync::Arc};

use serde_json::json;
use tercet_error_chain::chain;
use tercet_saga::{
    Class, Direction, Input, Jitter, Judgement, Reply as _, Saga, Status, Transition, Verdict,
    command_id,
};
use uuid::Uuid;

use super::{kind::Change, registered::Registered, stored::Stored};
use crate::{
    error::Error,
    participants::{OutcomeEvent, Participants},
    store::{KeptDecision, Note, SAGA_TERMS, STEP_DECISION, STEP_RESULT, SagaRow, require_no_loss},
};

impl<S: Saga, P: Participants<S>> Registered<S, P> {
    /// [`Engine::decide`](crate::Engine::decide)
    pub(super) fn take_decision(
        self: Arc<Self>,
        stored: Stored<S>,
        decision: &KeptDecision,
    ) -> Result<Change, Error> {
        let is_refusal = self.check_decision(&stored, decision)?;
        let is_held = is_refusal
            && stored.history.is_behind
            && self.definition.can_compensate(&stored.before);
        let known = stored.history.judge(decision, stored.before.status);
        if let Some(judgement) = known.or(is_held.then_some(Judgement::TooEarly)) {
            let unchanged = Transition {
                instance: stored.before.clone(),
                effects: Vec::new(),
                log: Vec::new(),
                judgement,
            };
            return self.change_from(stored, unchanged, Vec::new());
        }
        let mut notes = Vec::new();
        let transition = self.apply_decision(&stored, decision, &mut notes)?;
        if matches!(transition.judgement, Judgement::Applied | Judgement::Early) {
            notes.push(note(
                STEP_DECISION,
                decision,
                serde_json::to_string(decision)?,
            ));
        }
        self.change_from(stored, transition, notes)
    }

    /// Reads a row, unless this program would lose a field of one of its results or decisions.
    pub(super) fn read(&self, row: SagaRow) -> Result<Stored<S>, Error> {
        let stored = Stored::<S>::read(row)?;
        if !S::KEEPS_FIELDS || !stored.before.status.is_live() {
            return Ok(stored);
        }
        let mut lost = Vec::new();
        for step in self.definition.steps() {
            // Another service may return more than this one needs.
            if step
                .participant()
                .is_some_and(|name| self.participants.is_separate(name))
            {
                continue;
            }
            let kept = stored
                .history
                .decisions
                .iter()
                .find(|kept| kept.step == step.name());
            let kept = kept.and_then(|kept| {
                self.participants
                    .result_of(&self.reply_of(&stored, kept).ok()?)
            });
            let result = stored.history.results.get(step.name()).or(kept.as_ref());
            lost.extend(
                result
                    .into_iter()
                    .flat_map(|result| step.lost_fields(result)),
            );
        }
        require_no_loss(stored.saga.saga_id, &lost).map(|()| stored)
    }

    /// Returns whether it is a refusal.
    fn check_decision(&self, stored: &Stored<S>, decision: &KeptDecision) -> Result<bool, Error> {
        let refuse = |why: &str| Error::Undecidable {
            saga_id: stored.saga.saga_id,
            step: decision.step.clone(),
            why: why.to_owned(),
        };
        let mut waits = self.definition.steps().iter().filter(|step| step.is_wait());
        let step = waits.find(|step| step.name() == decision.step);
        let step = step.ok_or_else(|| refuse("this version of the saga has no such wait"))?;
        // Each later transition reads it again, and JSON that is nested too deeply can only be written.
        serde_json::from_str::<KeptDecision>(&serde_json::to_string(decision)?)
            .map_err(|error| refuse(&error.to_string()))?;
        let reply = self.reply_of(stored, decision);
        match reply.map_err(|error| refuse(&chain(&error)))?.verdict() {
            Verdict::Succeeded => Ok(false),
            Verdict::Refused(_) if step.class() == Class::Compensatable => Ok(true),
            Verdict::Refused(_) => Err(refuse(
                "nothing is undone after the pivot, so it cannot be refused; give it a result that a later step reads",
            )),
            Verdict::Info(_) => Err(refuse("a decision must be done or refused")),
        }
    }

    /// Continues `transition` for as long as it ends at a wait whose decision has come early.
    pub(super) fn apply_kept_decisions(
        &self,
        mut stored: Stored<S>,
        transition: &mut Transition<S>,
        notes: &mut Vec<Note>,
    ) -> Result<(), Error> {
        let former = stored.follow(&self.definition, transition, notes)?;
        notes.extend(former);
        let mut kept = take(&mut stored.history.decisions);
        while stored.before.status == Status::Running
            && let Some(at) = (kept.iter()).position(|early| early.step == stored.before.step)
        {
            let next = self.apply_decision(&stored, &kept.swap_remove(at), notes)?;
            let former = stored.follow(&self.definition, &next, notes)?;
            notes.extend(former);
            transition.instance = next.instance;
            transition.effects.extend(next.effects);
            transition.log.extend(next.log);
        }
        let terms = (self.definition).terms_of_sleep(&stored.before, &stored.history.terms);
        notes.extend(terms.map(|terms| stored.note(SAGA_TERMS, json!(terms).to_string())));
        Ok(())
    }

    /// Applies the decision to the saga. Also adds the step's result to `notes`: a decision always has one, so that
    /// later steps can tell it from the limit.
    fn apply_decision(
        &self,
        stored: &Stored<S>,
        decision: &KeptDecision,
        notes: &mut Vec<Note>,
    ) -> Result<Transition<S>, Error> {
        let reply = self.reply_of(stored, decision)?;
        let result = (reply.verdict() == Verdict::Succeeded)
            .then(|| self.participants.result_of(&reply).unwrap_or_default());
        let command_id = command_id(stored.saga.saga_id, &decision.step, Direction::Forward);
        let transition = stored
            .by(&self.definition)
            .advance(
                Input::Outcome { command_id, reply },
                stored.now,
                Jitter::NONE,
            )
            .map_err(|source| stored.unrunnable(source))?;
        let result = result.filter(|_| transition.judgement == Judgement::Applied);
        notes.extend(result.map(|result| note(STEP_RESULT, decision, result.to_string())));
        Ok(transition)
    }

    fn reply_of(&self, stored: &Stored<S>, decision: &KeptDecision) -> Result<S::Reply, Error> {
        let (saga_id, event_id) = (stored.saga.saga_id, Uuid::nil());
        let outcome = OutcomeEvent {
            event_id,
            event_type: decision.event_type.clone(),
            saga_id,
            command_id: command_id(saga_id, &decision.step, Direction::Forward),
            payload: decision.body.to_string().into_bytes(),
            headers: BTreeMap::new(),
        };
        let reply = self.participants.read(&outcome, &stored.before.data);
        reply.map_err(|source| Error::Unreadable { event_id, source })
    }
}

fn note(entry: &'static str, decision: &KeptDecision, detail: String) -> Note {
    Note {
        entry,
        step: decision.step.clone(),
        direction: Direction::Forward,
        command_id: None,
        detail,
    }
}
