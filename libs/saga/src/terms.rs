//! What a definition states beside its [hash](crate::DefinitionId::hash).
//!
//! A saga runs only with the steps that it began with, but a later release can give those steps other limits and
//! conditions. An engine can store these *terms* at a saga's start, and compare them before a deployment.

use time::OffsetDateTime;

use crate::{
    deadlines::format_duration,
    definition::Definition,
    instance::Direction,
    retry::Timing,
    step::{Action, Class, Delay, Saga, Step, WaitLimit},
};

/// These are for `tercet-sdk`. A term is a name and a value, and is left out if it has its default.
#[doc(hidden)]
impl<S: Saga> Definition<S> {
    /// Returns the terms of the whole saga.
    pub fn terms(&self) -> Vec<(&'static str, String)> {
        let pauses = |timing: &Timing| {
            // No `..`, so that a new setting must be placed. Those with `_` are among the terms of the steps.
            let Timing {
                first_try,
                cap_before_pivot,
                cap_elsewhere,
                cap_cannot_connect,
                ask_first,
                ask_cap,
                attempts_max: _,
                budget_default: _,
                before_pivot: _,
                budgets: _,
            } = *timing;
            let caps = [cap_before_pivot, cap_elsewhere, cap_cannot_connect, ask_cap];
            let all = [first_try, ask_first].into_iter().chain(caps);
            all.map(format_duration).collect::<Vec<_>>().join(", ")
        };
        let (own, common) = (pauses(self.timing()), self.stated_budget_before_pivot());
        let long_waits = S::LONG_WAITS.join(", ");
        stated([
            ("deadline", self.deadline.map(format_duration)),
            ("budget before the pivot", common.map(format_duration)),
            ("pauses", (own != pauses(&Timing::default())).then_some(own)),
            ("long waits", (!long_waits.is_empty()).then_some(long_waits)),
        ])
    }

    /// Returns the terms of a step, except for its commands. It calls the step's functions only if there is `data`.
    pub fn terms_of(&self, step: &Step<S>, data: Option<&S::Data>) -> Vec<(&'static str, String)> {
        let runs = data.map(|data| step.applies_to(data));
        // The functions of a step that is left out may not work for this data.
        let data = data.filter(|_| runs == Some(true));
        let limit = match (&step.forward, &step.wait_max) {
            (Action::Delay(Delay::For(duration)), _) => Some(format_duration(*duration)),
            (Action::Delay(until), _) => {
                data.map(|data| until.end(OffsetDateTime::UNIX_EPOCH, data).to_string())
            }
            (_, Some(WaitLimit::Fixed(limit))) => Some(format_duration(*limit)),
            _ => data
                .and_then(|data| step.wait_limit(data))
                .map(format_duration),
        };
        let budget = |direction| {
            let budget = self.stated_budget(step, direction);
            budget.filter(|_| step.is_command()).map(format_duration)
        };
        let general = self.timing().attempts_max;
        let errors = step.attempts_max.or(general).filter(|_| step.is_command());
        let condition = runs.filter(|_| step.is_conditional());
        stated([
            ("condition", condition.map(|runs| runs.to_string())),
            ("limit", limit),
            ("budget", budget(Direction::Forward)),
            ("undo's budget", budget(Direction::Backward)),
            ("limit of errors", errors.map(|max| max.to_string())),
        ])
    }

    /// Returns when the timer of a saga fires that sleeps at `step` since `since`, if it sleeps there without asking.
    pub fn end_of_sleep(
        &self,
        step: &Step<S>,
        since: OffsetDateTime,
        at_start: &S::Data,
        current: &S::Data,
    ) -> Option<OffsetDateTime> {
        match &step.forward {
            Action::Delay(delay) => Some(delay.end(since, current)),
            _ if step.class != Class::Compensatable => None,
            _ => Some(Delay::For(step.wait_limit(at_start)?).end(since, current)),
        }
    }
}

fn stated<const N: usize>(
    terms: [(&'static str, Option<String>); N],
) -> Vec<(&'static str, String)> {
    let with_value = |(name, value): (_, Option<_>)| Some((name, value?));
    terms.into_iter().filter_map(with_value).collect()
}
