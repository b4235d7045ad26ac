//! [`Saga::DEADLINE`]: one limit for the whole saga.
//!
//! The budgets of steps pause while a command is queued, and start again after downtime. This limit has no such rule,
//! so it is applied before and after theirs: an overdue saga is given up first, and no timer is left beyond it.

use std::time::Duration;

use time::OffsetDateTime;

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    deadlines::format_duration,
    input::{CALL_QUEUED, Input, Judgement, TIME_IS_UP},
    instance::{Failure, Instance, Status},
    retry::later,
    step::{Class, Saga, Step},
    terms::Terms,
};

impl<S: Saga> TransitionBuilder<'_, S> {
    /// A restored saga has no deadline, because it may have passed its pivot in the lost time.
    pub(crate) fn saga_deadline(&self) -> Option<OffsetDateTime> {
        self.stated_deadline().filter(|_| !self.was_restored)
    }

    /// Returns the time after which no step up to the pivot may begin. A saga that is behind keeps that, because it may
    /// have been undone at that time.
    pub(crate) fn begin_by(&self, step: &Step<S>) -> Option<OffsetDateTime> {
        let applies = step.class != Class::Retriable && (self.is_behind || !self.was_restored);
        self.stated_deadline().filter(|_| applies)
    }

    fn stated_deadline(&self) -> Option<OffsetDateTime> {
        let is_running = self.instance.status == Status::Running;
        let allowed = self.time_allowed().filter(|_| is_running)?;
        Some(later(self.instance.started_at, allowed))
    }

    /// A release can free live sagas from their deadline, but gives none to those that have begun without.
    fn time_allowed(&self) -> Option<Duration> {
        let stated = self.definition.deadline?;
        self.terms.map_or(Some(stated), Terms::deadline)
    }

    fn describe_saga_deadline(&self) -> String {
        let limit = format_duration(self.time_allowed().unwrap_or_default());
        format!("the saga's deadline of {limit} has passed")
    }

    pub(crate) fn has_yet_to_ask_after_deadline(&self) -> bool {
        let passed = self
            .saga_deadline()
            .filter(|deadline| *deadline <= self.now);
        passed.is_some() && self.instance.next_action_at <= passed
    }

    /// Brings the timer forward to the deadline, or flags a saga that can no longer compensate.
    pub(crate) fn watch_saga_deadline(&mut self, before: Option<&Instance<S::Data>>) {
        let found = self.definition.find(&self.instance.step);
        let Some((deadline, (_, step))) = self.saga_deadline().zip(found) else {
            return;
        };
        if self.now < deadline || self.may_give_up(step) {
            let latest = Some(deadline.max(self.now));
            self.instance.next_action_at = self.instance.next_action_at.min(latest);
            return;
        }
        let was_queued =
            before.is_some_and(|saga| saga.waiting_reason.as_deref() == Some(CALL_QUEUED));
        let is_due = if was_queued && step.class == Class::Pivot {
            // Its participant refuses it now, unless it has made an attempt. So the saga asks first.
            !self.sends() && !self.has_yet_to_ask_after_deadline()
        } else {
            // Only the first transition after the deadline finds such a timer.
            before.and_then(|saga| saga.next_action_at) <= Some(deadline)
        };
        if is_due && step.is_command() && self.instance.stuck_reason.is_none() {
            self.flag_stuck(TIME_IS_UP, &self.describe_saga_deadline());
        }
    }
}

impl<S: Saga> Outstanding<'_, S> {
    /// Compensates an overdue saga instead of applying an input that could move it forward. Otherwise returns `None`.
    pub(crate) fn give_up_if_overdue(&mut self, input: &Input<S::Reply>) -> Option<Judgement> {
        if self.next.now < self.next.saga_deadline()? || !self.next.may_give_up(self.step) {
            return None;
        }
        let why = self.next.describe_saga_deadline();
        let judgement = match input {
            Input::Outcome { command_id, .. } if self.next.instance.awaits(command_id) => {
                self.late(command_id, &why)
            }
            Input::Timer | Input::Resume | Input::Retry { .. } => Judgement::Applied,
            _ => return None,
        };
        let message = format!("{}: {why}", self.step.name);
        self.give_up(Failure::new(TIME_IS_UP, message));
        Some(judgement)
    }
}
