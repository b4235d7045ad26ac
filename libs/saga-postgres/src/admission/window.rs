//! The sagas that are in progress, and how many more fit. PURE.
//!
//! An engine that finishes 400 sagas per second and has 400 in progress needs a second for the next one. So the window
//! holds as many as finish within [`AdmissionLimits::wait_max`] at the measured pace, on any machine. Each engine
//! measures its own sagas, so that several need not agree on anything.
//!
//! A saga that waits for something that is away keeps no one busy, and does not count. It is a part of the backlog,
//! which has a fixed limit.

use std::{collections::HashMap, time::Duration};

use tokio::time::Instant;
use uuid::Uuid;

use super::limits::{AdmissionLimits, Overloaded};

/// The window of an engine that has no pace yet. A burst of this size is always admitted.
const SIZE_MIN: usize = 256;
/// The pace is an average over about this time.
const PACE_MEMORY: Duration = Duration::from_secs(2);
/// Something is away if sagas have waited for it so long, and none got an answer.
const AWAY_AFTER: Duration = Duration::from_secs(2);
/// How long an outcome that came with an ack instead of an event counts as a sign that events are away.
const RESCUE_MEMORY: Duration = Duration::from_secs(5);
/// A saga that stays at one step for so long has a problem of its own.
const STEP_MAX: Duration = Duration::from_secs(30);
/// How long after a full page of timers more are assumed to wait.
const BEHIND_FOR: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Window {
    pub(crate) limits: AdmissionLimits,
    sagas: HashMap<Uuid, Permit>,
    steps: HashMap<String, Step>,
    /// Admitted, and not committed yet.
    starting: usize,
    /// Live sagas of all engines: the last count, and this engine's changes since.
    live: usize,
    /// Sagas finished per second, at `pace_at`.
    pace: f64,
    pace_at: Instant,
    last_event: Option<Instant>,
    last_rescue: Option<Instant>,
    last_full_page: Option<Instant>,
}

#[derive(Debug)]
struct Permit {
    step: String,
    since: Instant,
    /// It entered with its start, not from the backlog.
    is_new: bool,
}

#[derive(Debug, Default)]
struct Step {
    sagas: usize,
    new_sagas: usize,
    /// Since when sagas wait here while none gets an outcome.
    silent_since: Option<Instant>,
}

impl Step {
    fn is_away(&self, now: Instant) -> bool {
        is_older(self.silent_since, AWAY_AFTER, now) == Some(true)
    }
}

impl Window {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            limits: AdmissionLimits::default(),
            sagas: HashMap::new(),
            steps: HashMap::new(),
            starting: 0,
            live: 0,
            pace: 0.0,
            pace_at: now,
            last_event: None,
            last_rescue: None,
            last_full_page: None,
        }
    }

    /// Holds a permit for a new saga, until [`started`](Self::started).
    pub(crate) fn admit(&mut self, now: Instant) -> Result<(), Overloaded> {
        if self.live + self.starting >= self.limits.backlog_max {
            return Err(Overloaded::Backlog { waiting: self.live });
        }
        let size = self.size(now);
        let in_progress = self.in_progress(now);
        // Sagas from the backlog get three quarters of the permits, but never all: their timers fire also without room.
        let is_behind = is_older(self.last_full_page, BEHIND_FOR, now) == Some(false);
        let limit = if is_behind { size / 2 } else { size };
        let fits = in_progress < limit || self.count(now, |step| step.new_sagas) < size / 4;
        if !fits {
            return Err(Overloaded::Busy { in_progress });
        }
        self.starting += 1;
        Ok(())
    }

    /// An admitted saga was committed, or not.
    pub(crate) fn started(&mut self) {
        self.starting -= 1;
    }

    /// The permits for sagas whose timers are due.
    pub(crate) fn room(&self, now: Instant) -> usize {
        self.size(now).saturating_sub(self.in_progress(now))
    }

    pub(crate) fn has(&self, saga_id: Uuid) -> bool {
        self.sagas.contains_key(&saga_id)
    }

    pub(crate) fn in_progress(&self, now: Instant) -> usize {
        self.count(now, |step| step.sagas)
    }

    /// The longest time for which a saga in progress has been at its step.
    pub(crate) fn longest_wait(&self, now: Instant) -> Duration {
        let permits = self.sagas.values();
        let counted = permits.filter(|permit| !self.is_away(&permit.step, now));
        let waits = counted.map(|permit| now - permit.since);
        waits.max().unwrap_or_default()
    }

    /// The saga's command for this step is about to be sent. `is_new`: it has just started.
    pub(crate) fn enter(&mut self, now: Instant, saga_id: Uuid, step: &str, is_new: bool) {
        self.live += usize::from(is_new);
        let is_there = self
            .sagas
            .get(&saga_id)
            .is_some_and(|saga| saga.step == step);
        if is_there {
            return;
        }
        let is_new = self.leave(saga_id).unwrap_or(is_new);
        if self.events_are_away(now) {
            return;
        }
        let counts = self.steps.entry(step.to_owned()).or_default();
        counts.sagas += 1;
        counts.new_sagas += usize::from(is_new);
        counts.silent_since.get_or_insert(now);
        let permit = Permit {
            step: step.to_owned(),
            since: now,
            is_new,
        };
        self.sagas.insert(saga_id, permit);
    }

    /// Frees the saga's permit. Returns whether it was a new one, if it had a permit.
    pub(crate) fn leave(&mut self, saga_id: Uuid) -> Option<bool> {
        let permit = self.sagas.remove(&saga_id)?;
        let counts = self.steps.get_mut(&permit.step)?;
        counts.sagas -= 1;
        counts.new_sagas -= usize::from(permit.is_new);
        Some(permit.is_new)
    }

    /// Some saga got the outcome of this step. Call it after that saga has moved.
    pub(crate) fn answered(&mut self, now: Instant, step: &str) {
        if let Some(step) = self.steps.get_mut(step) {
            step.silent_since = (step.sagas > 0).then_some(now);
        }
    }

    /// Also for a saga that falls asleep: it needs no more work for now.
    pub(crate) fn finished(&mut self, now: Instant, saga_id: Uuid) {
        self.live = self.live.saturating_sub(1);
        if self.leave(saga_id).is_some() {
            self.pace = self.pace(now) + 1.0 / PACE_MEMORY.as_secs_f64();
            self.pace_at = now;
        }
    }

    /// A saga that waited for a person has work again.
    pub(crate) fn woke(&mut self) {
        self.live += 1;
    }

    /// An outcome arrived as an event.
    pub(crate) fn event_arrived(&mut self, now: Instant) {
        self.last_event = Some(now);
    }

    /// An outcome came with the ack of a repeated command, because its event had not.
    pub(crate) fn rescued(&mut self, now: Instant) {
        self.last_rescue = Some(now);
    }

    /// Whether a saga would wait in vain for an outcome's event: one was missed, and none has come since. If others
    /// do come, only some partitions or one participant's relay are away, or this engine is just busy. Then it holds
    /// for some seconds, and only while further calls do not add to an overload.
    pub(crate) fn events_are_late(&self, now: Instant) -> bool {
        self.last_rescue.is_some_and(|rescue| {
            let is_silent = self.last_event.is_none_or(|event| event < rescue);
            is_silent || (now - rescue < RESCUE_MEMORY && self.sagas.len() < SIZE_MIN / 2)
        })
    }

    /// More timers are due than were fired.
    pub(crate) fn timers_are_behind(&mut self, now: Instant) {
        self.last_full_page = Some(now);
    }

    pub(crate) fn count_live(&mut self, live: usize) {
        self.live = live;
    }

    /// Frees the permits of sagas that wait for something else. The latest ones at a step that is away stay, to show
    /// when it is back.
    pub(crate) fn expire(&mut self, now: Instant) {
        let events_are_away = self.events_are_away(now);
        let expired = self.sagas.iter().filter(|(_, permit)| {
            let is_away = self.is_away(&permit.step, now);
            events_are_away || now - permit.since >= if is_away { AWAY_AFTER } else { STEP_MAX }
        });
        for saga_id in expired.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.leave(saga_id);
        }
    }

    /// The sagas that have been at their step for this time, with that step. Another engine may have moved them.
    pub(crate) fn unmoved_for(&self, now: Instant, time: Duration) -> Vec<(Uuid, String)> {
        let unmoved = self
            .sagas
            .iter()
            .filter(|(_, saga)| now - saga.since >= time);
        unmoved.map(|(id, saga)| (*id, saga.step.clone())).collect()
    }

    /// The saga was at the step `from`, and its row is now at `to`, or finished. No effect if this engine has moved it
    /// meanwhile.
    pub(crate) fn found(&mut self, now: Instant, saga_id: Uuid, from: &str, to: Option<&str>) {
        let is_unmoved = self
            .sagas
            .get(&saga_id)
            .is_some_and(|saga| saga.step == from);
        if !is_unmoved || to == Some(from) {
            return;
        }
        match to {
            Some(step) => self.enter(now, saga_id, step, false),
            None => self.finished(now, saga_id),
        }
        self.answered(now, from);
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "not negative, and the cast saturates"
    )]
    fn size(&self, now: Instant) -> usize {
        SIZE_MIN.max((self.pace(now) * self.limits.wait_max.as_secs_f64()) as usize)
    }

    fn pace(&self, now: Instant) -> f64 {
        self.pace * (-(now - self.pace_at).div_duration_f64(PACE_MEMORY)).exp()
    }

    fn count(&self, now: Instant, of: fn(&Step) -> usize) -> usize {
        let steps = self.steps.values().filter(|step| !step.is_away(now));
        self.starting + steps.map(of).sum::<usize>()
    }

    fn is_away(&self, step: &str, now: Instant) -> bool {
        self.steps.get(step).is_some_and(|step| step.is_away(now))
    }

    /// Steps wait until their timers repeat their commands. Sagas are slow then, and nothing is busy.
    fn events_are_away(&self, now: Instant) -> bool {
        is_older(self.last_rescue, RESCUE_MEMORY, now) == Some(false)
            && is_older(self.last_event, AWAY_AFTER, now) != Some(false)
    }
}

/// `None` if it never happened.
fn is_older(moment: Option<Instant>, age: Duration, now: Instant) -> Option<bool> {
    moment.map(|moment| now - moment >= age)
}

#[cfg(test)]
mod tests;
