//! How long a saga waits at its outstanding step, and whether it may give the step up then.
//!
//! A saga has one timer for two purposes: to send its command again, and to notice that the step's time is up. So the
//! timer is the earlier of the next send and the deadline.
//!
//! Usually the deadline follows from the step's own budget, and from the common budget of the steps before the pivot.
//! A saga that *sleeps* at a step that [may wait](Step::may_wait) has that step's limit instead. One that is in one of
//! the [`Saga::LONG_WAITS`] has no deadline, nor has one whose command is queued.

use std::time::Duration;

use time::OffsetDateTime;

use crate::{
    builder::TransitionBuilder,
    input::{CALL_QUEUED, RESTORED},
    instance::{Direction, Wait},
    retry::{NO_ENGINE_AFTER, later},
    step::{Class, Saga, Step},
};

impl<S: Saga> TransitionBuilder<'_, S> {
    /// Whether the outstanding command is in one of the [`Saga::LONG_WAITS`].
    pub(crate) fn is_long_wait(&self, step: &Step<S>) -> bool {
        let reason = self.instance.waiting_reason.as_deref();
        reason.is_some_and(|reason| S::LONG_WAITS.contains(&reason)) && !self.is_before_pivot(step)
    }

    pub(crate) fn is_queued(&self) -> bool {
        self.instance.waiting_reason.as_deref() == Some(CALL_QUEUED)
    }

    /// Takes the time since `saved_at` out of the step's budget, if the command was queued then.
    pub(crate) fn credit_queue_time(&mut self, saved_at: OffsetDateTime) {
        if self.is_queued() {
            let queued = Duration::try_from(self.now - saved_at).unwrap_or_default();
            self.instance.step_since = later(self.instance.step_since, queued).min(self.now);
        }
    }

    pub(crate) fn is_asleep(&self) -> bool {
        self.definition.is_asleep(&self.instance)
    }

    /// The reason of a long wait or a sleep outlasts failed sends and acks: the participant reports it only once.
    pub(crate) fn lasting_reason(&self, step: &Step<S>) -> Option<String> {
        let reason = self.instance.waiting_reason.clone();
        reason.filter(|_| self.is_long_wait(step) || self.is_asleep())
    }

    /// The wait before the next send that asks for the outcome.
    pub(crate) fn ask_delay(&self, step: &Step<S>) -> Duration {
        let timing = self.definition.timing();
        if self.is_asleep() && self.may_give_up_unanswered(step) {
            Duration::MAX // until its deadline
        } else if self.is_long_wait(step)
            || (self.is_asleep() && (self.is_behind || !self.is_before_pivot(step)))
        {
            timing.long_ask_delay(self.instance.asks)
        } else {
            timing.ask_delay(self.instance.asks)
        }
    }

    /// Sets the timer, but not beyond the step's deadline, which must be noticed.
    pub(crate) fn set_timer(&mut self, wait: Duration, step: &Step<S>) {
        let at = later(self.now, wait);
        // For a saga that is stuck already, the deadline changes nothing unless it makes the saga compensate.
        let deadline_matters =
            self.instance.stuck_reason.is_none() || self.may_give_up_unanswered(step);
        self.instance.next_action_at = Some(if deadline_matters {
            at.min(self.deadline(step).max(self.now))
        } else {
            at
        });
    }

    /// Whether the timer fires so late that no engine can have been running to receive an outcome.
    pub(crate) fn no_engine_was_running(&self) -> bool {
        let timer = self.instance.next_action_at;
        timer.is_none_or(|at| later(at, NO_ENGINE_AFTER) <= self.now)
    }

    /// When a command that was sent once is sent again.
    pub(crate) fn first_due(&self, step: &Step<S>) -> OffsetDateTime {
        let wait = self.definition.first_try(step, self.instance.direction);
        let first = later(self.instance.step_since, wait);
        first.min(self.deadline(step))
    }

    /// When the outstanding command's budget is spent.
    pub(crate) fn deadline(&self, step: &Step<S>) -> OffsetDateTime {
        if self.is_long_wait(step) || self.is_queued() {
            return later(self.now, Duration::MAX);
        }
        if let Some(limit) = self.limit_of_sleep(step) {
            return later(self.instance.step_since, limit);
        }
        let budget = self.definition.budget(step, self.instance.direction);
        let own = later(self.instance.step_since, budget);
        let all = later(
            self.instance.started_at,
            self.definition.common_budget(step, &self.instance.data),
        );
        // If the common budget was spent while no engine was running, a step that starts after that has its
        // own: no step is given up before it can be answered.
        let answered_by = later(self.instance.step_since, self.definition.timing().first_try);
        if self.is_before_pivot(step) && answered_by < all && !self.was_blocked {
            own.min(all)
        } else {
            own
        }
    }

    /// Returns the limit of a command at which the saga sleeps.
    fn limit_of_sleep(&self, step: &Step<S>) -> Option<Duration> {
        let stated = step
            .wait_limit(&self.instance.data)
            .filter(|_| self.is_asleep())?;
        Some(
            self.terms
                .and_then(|terms| terms.limit(step.name))
                .unwrap_or(stated),
        )
    }

    /// Names the budget that ends at the [`deadline`](Self::deadline).
    pub(crate) fn describe_budget(&self, step: &Step<S>) -> String {
        let saga = &self.instance;
        if let Some(limit) = self.limit_of_sleep(step) {
            return format!("its wait limit of {}", format_duration(limit));
        }
        let own = self.definition.budget(step, saga.direction);
        if self.deadline(step) < later(saga.step_since, own) {
            let common = format_duration(self.definition.budget_before_pivot());
            return format!("the budget of {common} for all steps before the pivot");
        }
        match self.definition.stated_budget(step, saga.direction) {
            Some(_) => format!("its budget of {}", format_duration(own)),
            None => format!("the default budget of {}", format_duration(own)),
        }
    }

    pub(crate) fn is_before_pivot(&self, step: &Step<S>) -> bool {
        self.instance.direction == Direction::Forward && step.class == Class::Compensatable
    }

    /// Whether the saga compensates if the step has no outcome in time. Not if a database was restored: that
    /// is for an operator to decide.
    pub(crate) fn may_give_up(&self, step: &Step<S>) -> bool {
        let is_undone = self.instance.stuck_reason.as_deref() == Some(RESTORED);
        self.is_before_pivot(step) && !is_undone && !self.is_behind
    }

    /// [`may_give_up`](Self::may_give_up) without an outcome. Not if the saga may come from a backup, unless an ack has
    /// shown that its participant has no outcome either.
    pub(crate) fn may_give_up_unanswered(&self, step: &Step<S>) -> bool {
        self.may_give_up(step) && (!self.may_be_restored() || self.instance.wait == Wait::Acked)
    }

    /// The raised epoch shows it, because it lasts for later steps.
    pub(crate) fn may_be_restored(&self) -> bool {
        self.definition.has_sdk_rules() && self.instance.epoch > 1
    }
}

const UNITS: [(u128, &str); 4] = [(3_600_000, "h"), (60_000, "min"), (1_000, "s"), (1, "ms")];

/// In the largest unit that divides it.
pub(crate) fn format_duration(duration: Duration) -> String {
    let millis = duration.as_millis();
    let unit = UNITS
        .into_iter()
        .find(|&(size, _)| millis.is_multiple_of(size));
    let (size, name) = unit.unwrap_or((1, "ms"));
    format!("{} {name}", millis / size)
}

/// Reads what [`format_duration`] has written.
pub(crate) fn parse_duration(text: &str) -> Option<Duration> {
    let (count, name) = text.split_once(' ')?;
    let (size, _) = UNITS.into_iter().find(|(_, unit)| *unit == name)?;
    let millis = count.parse::<u128>().ok()?.saturating_mul(size);
    Some(u64::try_from(millis).map_or(Duration::MAX, Duration::from_millis))
}
