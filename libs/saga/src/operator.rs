//! An operator's actions on a saga: send its outstanding command now, skip its step, or close the saga manually.
//! Compensating it is [`Input::Cancel`](crate::Input::Cancel), as for a customer.

use crate::{
    apply::Outstanding,
    definition::Definition,
    effect::Entry,
    error::Unrunnable,
    input::{COMMAND_REJECTED, Closing, EndState, Judgement, NO_ACK, RESTORED, TIME_IS_UP},
    instance::{Direction, Instance, Status, command_id},
    rules::{NAME_LEN_MAX, RETRY_INFIX},
    step::{Action, Class, Saga, Step, Undo},
};

/// These methods say what an operator may do with a saga, and what follows from it.
impl<S: Saga> Definition<S> {
    /// Returns whether the saga can still be compensated: it goes forward, and has not reached its pivot.
    pub fn can_compensate<D>(&self, saga: &Instance<D>) -> bool {
        self.forward_class(saga) == Some(Class::Compensatable)
    }

    /// Returns whether [`skip`](crate::skip) would apply: the saga is stuck at a step after its pivot, or at an undo.
    pub fn can_skip<D>(&self, saga: &Instance<D>) -> bool {
        let is_after_pivot = self.forward_class(saga) == Some(Class::Retriable);
        (is_after_pivot || saga.status == Status::Compensating) && saga.stuck_reason.is_some()
    }

    /// Returns the steps whose commands, or with [`EndState::Undone`] whose undos, are left out if the saga is closed
    /// now. They are in the order in which they would run, and include the outstanding one. Local steps and delays are
    /// not listed. Steps with a [condition](Step::only_if) are, because only the timeline has whether it held.
    pub fn left_out<D>(&self, saga: &Instance<D>, end: EndState) -> Vec<&'static str> {
        let Some((index, _)) = self.find(&saga.step).filter(|_| saga.status.is_live()) else {
            return Vec::new();
        };
        let steps = self.steps().iter();
        match end {
            EndState::Done => {
                let commands = steps.skip(index).filter(|step| step.is_command());
                commands.map(Step::name).collect()
            }
            EndState::Undone => {
                let has_undo_command =
                    |step: &&Step<S>| matches!(step.undo, Some(Undo::By(Action::Command(_))));
                let undos = steps.take(index + 1).rev().filter(has_undo_command);
                undos.map(Step::name).collect()
            }
        }
    }

    fn forward_class<D>(&self, saga: &Instance<D>) -> Option<Class> {
        let (_, step) = self.find(&saga.step)?;
        (saga.status == Status::Running).then_some(step.class)
    }
}

impl<S: Saga> Outstanding<'_, S> {
    pub(crate) fn retry(&mut self, actor: &str) -> Result<Judgement, Unrunnable> {
        if !self.next.instance.status.is_live() {
            return Ok(Judgement::Ignored);
        }
        if self.next.definition.has_sdk_rules() && self.was_refused() {
            self.next
                .clear_stuck("a new command replaces the refused one");
            self.next.instance.command_id = Some(self.next_command_id());
            self.next.instance.step_since = self.next.now;
            if self.next.is_asleep() {
                self.next.instance.waiting_reason = None;
            }
        }
        // Participants reject an earlier send of this command that is still in flight.
        self.next.instance.epoch = self.next.instance.epoch.saturating_add(1);
        let epoch = self.next.instance.epoch;
        let detail = format!("command sent for {actor}, under epoch {epoch}");
        self.next.log(Entry::Retried, detail);
        self.restart_waits()?;
        Ok(Judgement::Applied)
    }

    /// Only a refusal proves that the command left no effect. After the engine's own reasons it may still take
    /// effect, so it must keep its id.
    fn was_refused(&self) -> bool {
        let saga = &self.next.instance;
        let is_from_engine = matches!(
            saga.stuck_reason.as_deref(),
            Some(TIME_IS_UP | NO_ACK | COMMAND_REJECTED | RESTORED)
        );
        let is_forward = saga.direction == Direction::Forward;
        is_forward && self.next.definition.can_skip(saga) && !is_from_engine
    }

    /// Numbered by a count and not by the epoch, so that a saga that was restored from a backup sends the same
    /// commands again, and gets their outcomes.
    fn next_command_id(&self) -> String {
        let saga = &self.next.instance;
        let retries = saga.command_id.as_deref().and_then(|id| {
            let (_, number) = id.split_once(RETRY_INFIX)?;
            number.split(':').next()?.parse::<u32>().ok()
        });
        let number = retries.unwrap_or(0).saturating_add(1);
        let mut step = format!("{}{RETRY_INFIX}{number}", self.step.name);
        if step.len() > NAME_LEN_MAX {
            step = format!("-{}{RETRY_INFIX}{number}", self.index);
        }
        command_id(saga.saga_id, &step, Direction::Forward)
    }

    pub(crate) fn skip(&mut self, actor: &str) -> Judgement {
        let saga = &self.next.instance;
        if !saga.status.is_live() {
            return Judgement::Ignored;
        }
        if !self.next.definition.can_skip(saga) {
            return Judgement::TooEarly;
        }
        let detail = format!("{} skipped by {actor}", self.step.name);
        if saga.direction == Direction::Forward {
            self.next.clear_stuck(&detail);
            self.next.run_from(self.index + 1);
        } else {
            self.next.clear_stuck(&format!("undo of {detail}"));
            if let Some(failure) = &mut self.next.instance.failure {
                failure.add_skipped_undo(self.step.name);
            }
            self.next.undo_before(self.index);
        }
        Judgement::Applied
    }

    pub(crate) fn close(&mut self, closing: Closing) -> Judgement {
        let instance = &self.next.instance;
        if !instance.status.is_live() {
            return Judgement::Ignored;
        }
        if instance.stuck_reason.is_none() {
            return Judgement::TooEarly;
        }
        let is_past_pivot =
            instance.direction == Direction::Forward && self.step.class == Class::Retriable;
        if is_past_pivot && closing.end == EndState::Undone {
            return Judgement::TooLate;
        }
        let Closing { actor, why, end } = closing;
        let why = why.bounded();
        let detail = format!(
            "closed by {actor} as {end}: {}: {}",
            why.reason, why.message
        );
        let mut left_out = self.next.definition.left_out(instance, end);
        left_out.retain(|step| !self.next.was_left_out(step));
        let left_out = left_out.join(", ");
        if !left_out.is_empty() {
            let what = match end {
                EndState::Done => "not run",
                EndState::Undone => "not undone",
            };
            let detail = format!("{what}, because the saga is closed: {left_out}");
            self.next.log(Entry::StepUnknown, detail);
        }
        if end == EndState::Undone {
            // The first failure remains the reason that is shown.
            self.next.instance.failure.get_or_insert(why);
        }
        self.next.run_remaining_locals(self.index, end);
        self.next.log(Entry::ClosedByHand, detail);
        self.next.finish(Status::Failed);
        Judgement::Applied
    }
}
