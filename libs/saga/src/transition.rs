//! Decides what a saga does next. [`advance`] takes the saved saga and one input, and returns the saga to save.
//!
//! A saga runs for seconds or for weeks, and its process can crash at any moment. Its inputs are unreliable too: an
//! outcome may arrive twice, late, or never. So the saga is only a row, an [`Instance`], and each input is one
//! [`Transition`] of that row. This crate computes the transition without IO and without a clock. An engine carries it
//! out:
//!
//! 1. It locks the row and calls [`advance`]. Nothing has changed yet, so after a crash the input is given again: an
//!    outcome is redelivered, and a timer is still due.
//! 2. It saves the new instance and runs the local steps, in one transaction. A crash leaves all of that or nothing.
//! 3. After the commit, it sends the command, if the transition has one. A crash loses only that send, because the
//!    saved instance names the command and has a timer. [`Input::Timer`] sends it again, under the same id.
//!
//! A live saga has exactly one *outstanding* command: the one whose outcome it waits for. Only that outcome moves it.
//! For example, a saga that waits for `reserve-stock` moves on to `charge-payment` when the stock is reserved. If the
//! same outcome arrives again, `reserve-stock` is no longer outstanding, and the saga only notes it in its timeline.
//!
//! `apply` has the rule for each input, `builder` the moves between steps, `deadlines` the waits of a step, and
//! `saga_deadline` the limit of the whole saga.

use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    definition::Definition,
    effect::{Entry, Transition},
    error::Unrunnable,
    input::{Input, Judgement},
    instance::{Direction, Instance, Status, Wait},
    results::Results,
    retry::Jitter,
    step::{Action, Saga},
    terms::Terms,
};

/// Starts a saga: local steps run immediately, the first command becomes outstanding.
pub fn start<S: Saga>(
    definition: &Definition<S>,
    saga_id: Uuid,
    data: S::Data,
    now: OffsetDateTime,
) -> Transition<S> {
    let first = definition.steps().first();
    let instance = Instance {
        saga_id,
        status: Status::Running,
        stuck_reason: None,
        step: first.map(|step| step.name.to_owned()).unwrap_or_default(),
        direction: Direction::Forward,
        command_id: None,
        wait: Wait::Sent,
        waiting_reason: None,
        attempt: 0,
        asks: 0,
        epoch: 1,
        version: 1,
        data,
        learned: None,
        failure: None,
        started_at: now,
        step_since: now,
        next_action_at: None,
    };
    let mut next = TransitionBuilder::new(definition, instance, now, Jitter::NONE);
    next.is_start = true;
    next.log(Entry::SagaStarted, format!("{} started", definition.kind));
    next.run_from(0);
    next.watch_saga_deadline(None);
    next.build(Judgement::Applied)
}

/// Applies `input` to `instance` at `now`.
pub fn advance<S: Saga>(
    definition: &Definition<S>,
    instance: &Instance<S::Data>,
    input: Input<S::Reply>,
    now: OffsetDateTime,
    jitter: Jitter,
) -> Result<Transition<S>, Unrunnable> {
    Saved::new(definition, instance).advance(input, now, jitter)
}

/// Continues without the outstanding step or undo, for the operator `actor`. The judgement is [`Judgement::TooEarly`]
/// unless the saga is stuck after its pivot or at an undo: a step up to the pivot is compensated instead.
pub fn skip<S: Saga>(
    definition: &Definition<S>,
    instance: &Instance<S::Data>,
    actor: &str,
    now: OffsetDateTime,
) -> Result<Transition<S>, Unrunnable> {
    Saved::new(definition, instance).skip(actor, now)
}

/// This is a saga between two transitions. For steps with [conditions](crate::Step::only_if), use its methods in place
/// of the functions [`advance`] and [`skip`], which undo every step.
#[derive(Debug)]
#[non_exhaustive]
pub struct Saved<'a, S: Saga> {
    definition: &'a Definition<S>,
    instance: &'a Instance<S::Data>,
    left_out: &'a [String],
    was_blocked: bool,
    was_restored: bool,
    former_data: &'a [(String, S::Data)],
    updated_at: OffsetDateTime,
    is_behind: bool,
    terms: Option<&'a Terms>,
    results: Option<&'a Results>,
}

impl<'a, S: Saga> Saved<'a, S> {
    /// Wraps a saved saga, and assumes that none of its steps was left out or blocked.
    pub fn new(definition: &'a Definition<S>, instance: &'a Instance<S::Data>) -> Self {
        Self {
            definition,
            instance,
            left_out: &[],
            was_blocked: false,
            was_restored: false,
            former_data: &[],
            updated_at: instance.step_since,
            is_behind: false,
            terms: None,
            results: None,
        }
    }

    /// Sets when the saga was last saved. If its command is [queued](crate::CALL_QUEUED), the time since then spends no
    /// budget. Without this, the step's budget starts again instead.
    #[must_use]
    pub fn at(self, updated_at: OffsetDateTime) -> Self {
        Self { updated_at, ..self }
    }

    /// Sets the steps that the saga's timeline has as [left out](crate::LogEntry::is_left_out).
    #[must_use]
    pub fn left_out(self, left_out: &'a [String]) -> Self {
        Self { left_out, ..self }
    }

    /// Sets whether the saga's timeline has a [queued or rejected command](crate::LogEntry::is_blocked). Then only each
    /// step's own budget counts. An engine need not look this up until the saga is as old as
    /// [the common one](Saga::budget_before_pivot).
    #[must_use]
    pub fn blocked(self, was_blocked: bool) -> Self {
        Self {
            was_blocked,
            ..self
        }
    }

    /// Sets the [terms](Definition::terms) that the saga has stored. Without them, it has those of the definition.
    #[must_use]
    pub fn terms(self, terms: &'a Terms) -> Self {
        let terms = (S::KEEPS_TERMS && self.definition.has_sdk_rules()).then_some(terms);
        Self { terms, ..self }
    }

    /// Sets the results of the saga's steps so far, for [conditions](crate::Step::only_if_result).
    #[must_use]
    pub fn results(self, results: &'a Results) -> Self {
        Self {
            results: Some(results),
            ..self
        }
    }

    /// Sets whether a [restored](Self::restored) saga may still be behind what has happened in the lost time. It is
    /// then flagged with [`MAY_BE_BEHIND`](crate::MAY_BE_BEHIND), undoes nothing and acts on no limit. An operator's
    /// retry ends that, with the line [`CAUGHT_UP`](crate::CAUGHT_UP).
    #[must_use]
    pub fn behind(self, is_behind: bool) -> Self {
        Self { is_behind, ..self }
    }

    /// Sets whether the saga was restored from a backup. It may have passed its pivot in the lost time, so it has no
    /// [deadline](Saga::DEADLINE).
    #[must_use]
    pub fn restored(self, was_restored: bool) -> Self {
        Self {
            was_restored,
            ..self
        }
    }

    /// Sets each step whose reply has changed the saga's data, in their order, with the data as it was before. An engine
    /// must keep these if the definition [needs them](Definition::needs_former_data).
    #[must_use]
    pub fn former_data(self, former_data: &'a [(String, S::Data)]) -> Self {
        Self {
            former_data,
            ..self
        }
    }

    /// Applies `input` to the saga at `now`, as the function [`advance`] does.
    pub fn advance(
        &self,
        input: Input<S::Reply>,
        now: OffsetDateTime,
        jitter: Jitter,
    ) -> Result<Transition<S>, Unrunnable> {
        self.change(now, jitter, |saga| {
            if let Input::Retry { .. } = input {
                saga.next.catch_up();
            }
            if let Some(judgement) = saga.give_up_if_overdue(&input) {
                return Ok(judgement);
            }
            if let Action::Delay(delay) = &saga.step.forward
                && self.instance.status == Status::Running
                && let Some(judgement) = saga.at_delay(delay, &input)
            {
                return Ok(judgement);
            }
            Ok(match input {
                Input::Outcome { command_id, reply } => saga.outcome(&command_id, &reply),
                Input::Acked { command_id } => saga.acked(&command_id),
                Input::SendFailed { command_id, kind } => saga.send_failed(&command_id, kind),
                Input::StaleEpoch {
                    command_id,
                    highest,
                } => saga.stale_epoch(&command_id, highest)?,
                Input::AlreadyUndone { command_id } => saga.already_undone(&command_id),
                Input::Timer => saga.timer()?,
                Input::Resume => saga.resume()?,
                Input::Cancel(failure) => saga.cancel(failure),
                Input::Retry { actor } => saga.retry(&actor)?,
                Input::Close(closing) => saga.close(closing),
            })
        })
    }

    /// Continues without the outstanding step or undo, as the function [`skip`] does.
    pub fn skip(&self, actor: &str, now: OffsetDateTime) -> Result<Transition<S>, Unrunnable> {
        self.change(now, Jitter::NONE, |saga| Ok(saga.skip(actor)))
    }

    /// Applies one rule to a copy of the saga. The version rises only if the saga has changed, so an ignored input
    /// does not invalidate the version that an operator has read.
    fn change(
        &self,
        now: OffsetDateTime,
        jitter: Jitter,
        apply: impl FnOnce(&mut Outstanding<'_, S>) -> Result<Judgement, Unrunnable>,
    ) -> Result<Transition<S>, Unrunnable> {
        let Self {
            definition,
            instance,
            left_out,
            was_blocked,
            was_restored,
            former_data,
            updated_at,
            is_behind,
            terms,
            results,
        } = *self;
        let (index, step) =
            definition
                .find(&instance.step)
                .ok_or_else(|| Unrunnable::StepUnknown {
                    step: instance.step.clone(),
                })?;
        if instance.status.is_live() && instance.command_id.is_none() {
            return Err(Unrunnable::NothingOutstanding);
        }
        let mut next = TransitionBuilder::new(definition, instance.clone(), now, jitter);
        next.left_out = left_out;
        next.was_blocked = was_blocked;
        next.was_restored = was_restored;
        next.former_data = former_data;
        (next.is_behind, next.terms) = (is_behind, terms);
        next.results = results.cloned().unwrap_or_default();
        next.credit_queue_time(updated_at);
        let mut saga = Outstanding { next, index, step };
        let judgement = apply(&mut saga)?;
        // Nothing is saved after these, so the next input credits the same time.
        if let Judgement::Ignored | Judgement::TooLate | Judgement::TooEarly = judgement {
            saga.next.instance.step_since = instance.step_since;
        }
        saga.next.watch_restore();
        if saga.next.instance != *instance {
            saga.next.watch_saga_deadline(Some(instance));
        }
        let mut transition = saga.next.build(judgement);
        if transition.instance != *instance {
            transition.instance.version += 1;
        }
        Ok(transition)
    }
}
