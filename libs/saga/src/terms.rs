//! The time limits that a saga keeps for its whole life.
//!
//! A saga's hash fixes only its steps. Their limits are code, which the next release can change while the saga sleeps.
//! So an engine stores them as the saga's *terms*, and gives them to [each transition](crate::Saved::terms).

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    deadlines::{format_duration, parse_duration},
    definition::Definition,
    instance::Instance,
    step::{Action, Delay, Saga, Step, WaitLimit},
};

/// Stands for the whole saga, in the place of a step's name.
const SAGA: &str = "";

/// A saga's [deadline](Saga::DEADLINE), and how long it sleeps at each delay and each wait.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms(BTreeMap<String, Term>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Term {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    deadline: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    limit: Option<String>,
}

impl Terms {
    /// Returns the saga's deadline.
    pub fn deadline(&self) -> Option<Duration> {
        parse_duration(self.0.get(SAGA)?.deadline.as_ref()?)
    }

    /// Returns how long the saga sleeps at this step at most, if that is settled.
    pub fn limit(&self, step: &str) -> Option<Duration> {
        parse_duration(self.0.get(step)?.limit.as_ref()?)
    }

    fn set_limit(&mut self, step: &str, limit: Duration) {
        // The text has whole milliseconds, and no sleep may end early.
        let limit = Some(format_duration(
            limit.saturating_add(Duration::from_nanos(999_999)),
        ));
        self.0.insert(
            step.to_owned(),
            Term {
                deadline: None,
                limit,
            },
        );
    }
}

/// Combines the terms of a saga's start with those that were settled later.
impl FromIterator<Self> for Terms {
    fn from_iter<I: IntoIterator<Item = Self>>(all: I) -> Self {
        Self(all.into_iter().flat_map(|terms| terms.0).collect())
    }
}

impl<S: Saga> Step<S> {
    /// Returns how long every saga sleeps at this step at most, unless its data decides that.
    pub fn fixed_limit(&self) -> Option<Duration> {
        match (&self.forward, &self.wait_max) {
            (Action::Delay(Delay::For(limit)), _) | (_, Some(WaitLimit::Fixed(limit))) => {
                Some(*limit)
            }
            _ => None,
        }
    }
}

impl<S: Saga> Definition<S> {
    /// Returns the terms to store at a saga's start, if it has any.
    pub fn terms(&self) -> Option<Terms> {
        let mut terms = Terms::default();
        if let Some(deadline) = self.deadline {
            let deadline = Some(format_duration(deadline));
            terms.0.insert(
                SAGA.to_owned(),
                Term {
                    deadline,
                    limit: None,
                },
            );
        }
        for step in self.steps() {
            if let Some(limit) = step.fixed_limit() {
                terms.set_limit(step.name, limit);
            }
        }
        (self.has_sdk_rules() && !terms.0.is_empty()).then_some(terms)
    }

    /// Returns the terms to add to `kept` after a transition. A limit that comes from the saga's data is settled when
    /// the saga falls asleep at that step.
    pub fn terms_of_sleep(&self, saga: &Instance<S::Data>, kept: &Terms) -> Option<Terms> {
        if !self.has_sdk_rules() || !self.is_asleep(saga) || kept.limit(&saga.step).is_some() {
            return None;
        }
        let (_, step) = self.find(&saga.step)?;
        let limit = match &step.forward {
            Action::Delay(delay) => (delay.end(saga.step_since, saga.current()) - saga.step_since)
                .try_into()
                .unwrap_or_default(),
            _ => step.wait_limit(&saga.data)?,
        };
        let mut terms = Terms::default();
        terms.set_limit(step.name, limit);
        Some(terms)
    }
}
