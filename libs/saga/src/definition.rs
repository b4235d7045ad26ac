//! A checked list of steps with its waits. Nothing runs without one.

use std::{any::type_name, fmt, time::Duration};

use time::OffsetDateTime;

use crate::{
    error::DefinitionError,
    input::{CALL_QUEUED, MAY_BE_BEHIND, OUTCOME_PENDING},
    instance::{Direction, Instance},
    retry::{Timing, later},
    rule_set::Rules,
    rules,
    step::{Action, BUDGET_BEFORE_PIVOT, Class, Delay, Reply, Saga, Step, WaitLimit},
};

/// A checked list of steps with its waits. Nothing runs without one.
pub struct Definition<S: Saga> {
    pub(crate) kind: &'static str,
    version: u32,
    pub(crate) steps: Vec<Step<S>>,
    hash: String,
    timing: Timing,
    pub(crate) rules: Rules,
    pub(crate) deadline: Option<Duration>,
}

/// The name, version and hash of a definition. Only the definition that a row names continues it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DefinitionId {
    /// The saga's kind, which [`Saga::kind_of`] returns for its data. By default it is [`Saga::NAME`].
    pub kind: String,
    /// The version of the steps, which is [`Saga::VERSION`] by default.
    pub version: u32,
    /// A hash over the names, classes and order of the steps.
    pub hash: String,
}

impl<S: Saga> Definition<S> {
    /// Checks the steps of `S` against the rules of sagas, and `timing` against the steps.
    pub fn build(timing: Timing) -> Result<Self, DefinitionError> {
        Self::of_kind(S::NAME, S::VERSION, timing)
    }

    /// Does what [`build`](Self::build) does, for the steps that [`Saga::steps_of`] returns for this kind and version.
    pub fn of_kind(
        kind: &'static str,
        version: u32,
        timing: Timing,
    ) -> Result<Self, DefinitionError> {
        let mut steps = S::steps_of(kind, version);
        rules::place_delays(&mut steps);
        rules::names(kind, version, &steps)?;
        rules::order(&steps)?;
        rules::undos(&steps)?;
        rules::waits(&steps)?;
        rules::deadline(&steps)?;
        timing.check(&steps.iter().map(|step| step.name).collect::<Vec<_>>())?;
        let definition = Self {
            kind,
            version,
            hash: rules::hash(&steps),
            steps,
            timing,
            rules: S::Reply::RULES,
            deadline: S::DEADLINE,
        };
        definition.check_budgets()?;
        Ok(definition)
    }

    /// Returns a copy with another `timing`. All other settings are kept.
    pub fn with_timing(&self, timing: Timing) -> Result<Self, DefinitionError> {
        let mut copy = Self::of_kind(self.kind, self.version, timing)?;
        for (step, original) in copy.steps.iter_mut().zip(&self.steps) {
            step.wait_max = original.wait_max.as_ref().map(WaitLimit::copy);
        }
        copy.deadline = self.deadline;
        Ok(copy.with_rules(self.rules))
    }

    /// Replaces the limit of each step that [may wait](Step::may_wait), for example by a setting.
    pub fn with_wait_limit(mut self, limit: Duration) -> Result<Self, DefinitionError> {
        for step in &mut self.steps {
            step.wait_max = step.wait_max.as_ref().map(|_| WaitLimit::Fixed(limit));
        }
        rules::waits(&self.steps)?;
        Ok(self)
    }

    /// Replaces the rules that the saga's [replies](Reply::RULES) have chosen.
    #[must_use]
    pub fn with_rules(self, rules: Rules) -> Self {
        Self { rules, ..self }
    }

    /// Takes the clock out of a test. Each [delay](Step::delay) ends with its first timer, each [wait](Step::wait) has
    /// a limit of a year, and there is no [deadline](Saga::DEADLINE).
    #[must_use]
    pub fn without_delays(mut self) -> Self {
        for step in self.steps.iter_mut().filter(|step| step.is_delay()) {
            let hours = if step.is_wait() { 365 * 24 } else { 0 };
            step.forward = Action::Delay(Delay::For(Duration::from_hours(hours)));
        }
        self.deadline = None;
        self
    }

    /// No budget is spent before its step starts.
    fn check_budgets(&self) -> Result<(), DefinitionError> {
        let is_spent = |step: &&Step<S>| self.budget(step, Direction::Forward).is_zero();
        if let Some(step) = self.steps.iter().find(is_spent) {
            return Err(DefinitionError::ZeroBudget { step: step.name });
        }
        if self.steps.iter().any(|step| step.attempts_max == Some(0)) {
            return Err(DefinitionError::ZeroWait {
                setting: "Step::attempts_max",
            });
        }
        if self.deadline == Some(Duration::ZERO) {
            return Err(DefinitionError::ZeroWait {
                setting: "Saga::DEADLINE",
            });
        }
        if self.budget_before_pivot().is_zero() {
            return Err(DefinitionError::ZeroWait {
                setting: "before_pivot",
            });
        }
        Ok(())
    }

    /// Returns the ID that is stored with each saga of this definition.
    pub fn id(&self) -> DefinitionId {
        DefinitionId {
            kind: self.kind.to_owned(),
            version: self.version,
            hash: self.hash.clone(),
        }
    }

    /// Returns the names and classes of the steps, in order.
    pub fn outline(&self) -> impl Iterator<Item = (&'static str, Class)> {
        self.steps.iter().map(|step| (step.name, step.class))
    }

    /// Returns the definition's waits and limits.
    pub fn timing(&self) -> &Timing {
        &self.timing
    }

    /// Returns whether the saga sleeps at a delay, or at a step that [may wait](Step::may_wait). It then needs no work
    /// and no attention.
    pub fn is_asleep<D>(&self, saga: &Instance<D>) -> bool {
        let reason = saga.waiting_reason.as_deref();
        reason.is_some_and(|reason| reason != OUTCOME_PENDING && reason != CALL_QUEUED)
            && saga.direction == Direction::Forward
            && (self.find(&saga.step))
                .is_some_and(|(_, step)| step.wait_max.is_some() || step.is_delay())
    }

    /// Returns whether it is a mistake that the handler of `step` waits for `reason`, because the step states neither
    /// [`may_wait`](Step::may_wait) nor a budget. The default budget then ends that wait after a few minutes. This holds
    /// only under [`Rules::SDK`], because other participants also report short waits.
    pub fn lacks_may_wait(&self, step: &str, reason: &str) -> bool {
        self.find(step).is_some_and(|(_, step)| {
            let is_long = S::LONG_WAITS.contains(&reason) && step.class != Class::Compensatable;
            self.has_sdk_rules()
                && ![OUTCOME_PENDING, CALL_QUEUED, MAY_BE_BEHIND].contains(&reason)
                && step.is_command()
                && !(step.has_wait_limit() || is_long)
                && self.stated_budget(step, Direction::Forward).is_none()
        })
    }

    pub(crate) fn has_sdk_rules(&self) -> bool {
        self.rules == Rules::SDK
    }

    /// Only a repeated command learns that it is queued, so that must happen within a short budget too.
    pub(crate) fn first_try(&self, step: &Step<S>, direction: Direction) -> Duration {
        if self.has_sdk_rules() {
            self.timing.first_try.min(self.budget(step, direction) / 2)
        } else {
            self.timing.first_try
        }
    }

    /// Returns whether an undo depends on [`Saved::former_data`](crate::Saved::former_data).
    pub fn needs_former_data(&self) -> bool {
        self.steps.iter().any(|step| step.undo_sees_learned)
    }

    /// Returns whether a transition at `now` depends on what an engine tells [`Saved`](crate::Saved) beside the
    /// instance. Otherwise it need not read the saga's timeline.
    pub fn needs_timeline<D>(&self, saga: &Instance<D>, now: OffsetDateTime) -> bool {
        let is_late = later(saga.started_at, self.budget_before_pivot()) <= now;
        let has_history = |step: &Step<S>| {
            step.is_conditional() || step.is_wait() || step.ignored_fields.is_some()
        };
        let can_sleep = self
            .steps
            .iter()
            .any(|step| step.is_delay() || step.has_wait_limit());
        // A restore raises the epoch.
        (self.has_sdk_rules() && (is_late || can_sleep || saga.epoch > 1))
            || self.deadline.is_some()
            || (saga.learned.is_some() && self.needs_former_data())
            || self.steps.iter().any(has_history)
    }

    /// How long after the saga's start the common budget ends for this step. What earlier steps may spend outside that
    /// budget is added.
    pub(crate) fn common_budget(&self, step: &Step<S>, data: &S::Data) -> Duration {
        let is_default = self.stated_budget_before_pivot().is_none();
        let outside = |step: &Step<S>| {
            let stated = self.stated_budget(step, Direction::Forward);
            stated.filter(|_| self.has_sdk_rules() && is_default)
        };
        if outside(step).is_some() {
            return Duration::MAX;
        }
        let before = self
            .steps
            .iter()
            .take_while(|earlier| earlier.name != step.name);
        if before.clone().any(Step::is_delay) {
            return Duration::MAX;
        }
        let limits = before.filter_map(|earlier| earlier.wait_limit(data).max(outside(earlier)));
        limits.fold(self.budget_before_pivot(), Duration::saturating_add)
    }

    /// Whether the saga's errors at this step have reached a limit that applies to it.
    pub(crate) fn has_spent_attempts<D>(&self, step: &Step<S>, saga: &Instance<D>) -> bool {
        let is_time_stated =
            self.is_asleep(saga) || self.stated_budget(step, saga.direction).is_some();
        let limit = self.error_limit(step, is_time_stated);
        limit.is_some_and(|limit| saga.attempt >= limit)
    }

    fn error_limit(&self, step: &Step<S>, is_time_stated: bool) -> Option<u32> {
        let is_unlimited = self.has_sdk_rules() && is_time_stated;
        let default = (!is_unlimited).then_some(Timing::DEFAULT_ATTEMPTS_MAX);
        step.attempts_max.or(self.timing.attempts_max).or(default)
    }

    /// Returns the steps whose commands are retried for their whole budget, however many errors they get: see
    /// [`Rules::SDK`]. [`Step::attempts_max`] gives such a step a limit. A step that has none only while it sleeps is
    /// not listed.
    pub fn steps_without_error_limit(&self) -> Vec<&'static str> {
        let is_unlimited = |step: &&Step<S>| {
            let is_time_stated = self.stated_budget(step, Direction::Forward).is_some();
            step.is_command() && self.error_limit(step, is_time_stated).is_none()
        };
        self.steps
            .iter()
            .filter(is_unlimited)
            .map(Step::name)
            .collect()
    }

    /// Returns the steps, in order.
    pub fn steps(&self) -> &[Step<S>] {
        &self.steps
    }

    pub(crate) fn find(&self, name: &str) -> Option<(usize, &Step<S>)> {
        self.steps
            .iter()
            .enumerate()
            .find(|(_, step)| step.name == name)
    }

    /// How long `step` may be outstanding in `direction`.
    pub(crate) fn budget(&self, step: &Step<S>, direction: Direction) -> Duration {
        self.stated_budget(step, direction)
            .unwrap_or(Timing::DEFAULT_BUDGET)
    }

    /// `None` if neither the step nor the timing states one.
    pub(crate) fn stated_budget(&self, step: &Step<S>, direction: Direction) -> Option<Duration> {
        match direction {
            Direction::Forward => self.timing.budget_of(step.name).or(step.budget),
            Direction::Backward => None,
        }
        .or(self.timing.budget_default)
    }

    /// How long all steps before the pivot may take together.
    pub(crate) fn budget_before_pivot(&self) -> Duration {
        self.stated_budget_before_pivot()
            .unwrap_or(BUDGET_BEFORE_PIVOT)
    }

    pub(crate) fn stated_budget_before_pivot(&self) -> Option<Duration> {
        self.timing.before_pivot.or_else(S::budget_before_pivot)
    }
}

impl<S: Saga> fmt::Debug for Definition<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct(type_name::<Self>())
            .field("steps", &self.steps)
            .field("hash", &self.hash)
            .finish_non_exhaustive()
    }
}
