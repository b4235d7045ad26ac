//! A step that lets time pass. It is outstanding like a command, but nothing is sent, and its timer ends it.
//!
//! A *wait* is a delay that a decision can end earlier. The decision arrives as the outcome of that step.

use std::time::SystemTime;

use time::OffsetDateTime;

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    effect::Entry,
    input::{DECISION, DELAY, Input, Judgement, TIME_IS_UP},
    instance::{Failure, Wait},
    retry::later,
    step::{Delay, Otherwise, Reply as _, Saga, Step, Verdict},
};

impl<D> Delay<D> {
    /// Returns when the delay ends, for a saga that has reached it at `since`.
    pub(crate) fn end(&self, since: OffsetDateTime, data: &D) -> OffsetDateTime {
        match self {
            Self::For(duration) => later(since, *duration),
            Self::ForData(duration) => later(since, duration(data)),
            Self::Until(time) => {
                let since_epoch = time(data).duration_since(SystemTime::UNIX_EPOCH);
                later(OffsetDateTime::UNIX_EPOCH, since_epoch.unwrap_or_default())
            }
        }
    }
}

impl<S: Saga> TransitionBuilder<'_, S> {
    fn end_of(&self, delay: &Delay<S::Data>) -> OffsetDateTime {
        let since = self.instance.step_since;
        match self
            .terms
            .and_then(|terms| terms.limit(&self.instance.step))
        {
            Some(limit) => later(since, limit),
            None => delay.end(since, self.instance.current()),
        }
    }

    pub(crate) fn sleep(&mut self, step: &Step<S>, delay: &Delay<S::Data>) {
        // An engine may start a saga without reading its clock. The first timer has the real time.
        if self.is_start {
            self.instance.next_action_at = Some(self.now);
            return;
        }
        self.instance.next_action_at = Some(self.end_of(delay).max(self.now));
        let reason = if step.is_wait() { DECISION } else { DELAY };
        self.set_wait(Wait::Acked, Some(reason.to_owned()));
    }
}

impl<S: Saga> Outstanding<'_, S> {
    /// `None` for an input that has the same rule as at a command. Of the others, only a decision shortens the delay.
    pub(crate) fn at_delay(
        &mut self,
        delay: &Delay<S::Data>,
        input: &Input<S::Reply>,
    ) -> Option<Judgement> {
        let is_due = self.next.instance.next_action_at <= Some(self.next.now);
        match input {
            Input::Cancel(_) | Input::Close(_) => return None,
            Input::Outcome { command_id, .. } if !self.next.instance.awaits(command_id) => {
                return None;
            }
            Input::Outcome { command_id, reply } if self.step.is_wait() => {
                return Some(self.decide(delay, command_id, reply));
            }
            Input::Timer if is_due => {}
            Input::Resume | Input::Retry { .. } => {}
            // Nothing was sent, so there can be no answer.
            _ => return Some(Judgement::Ignored),
        }
        self.wake(delay);
        Some(Judgement::Applied)
    }

    /// The clock says whether the decision or the limit came first, so a late timer changes no result. A decision that
    /// an engine has kept arrives at the moment at which the wait begins, and always counts.
    fn decide(&mut self, delay: &Delay<S::Data>, command_id: &str, reply: &S::Reply) -> Judgement {
        let (now, end) = (self.next.now, self.next.end_of(delay));
        if now >= end && now > self.next.instance.step_since && !self.next.is_behind {
            let late = self.late(command_id, "the wait's limit came first");
            self.wake(delay);
            return late;
        }
        match reply.verdict() {
            Verdict::Succeeded => {
                self.suspect_restore();
                self.succeeded(reply);
            }
            Verdict::Refused(failure) if self.next.is_before_pivot(self.step) => {
                self.refused(failure);
            }
            Verdict::Refused(_) => return Judgement::TooLate,
            Verdict::Info(_) => return Judgement::Ignored,
        }
        Judgement::Applied
    }

    fn wake(&mut self, delay: &Delay<S::Data>) {
        let name = self.step.name;
        if self.next.now < self.next.end_of(delay) {
            return self.next.sleep(self.step, delay);
        }
        // After the pivot, nothing can have ended a plain delay early.
        if self.next.is_behind && (self.step.is_wait() || self.next.is_before_pivot(self.step)) {
            return self.hold(&format!("the limit of {name} has passed"));
        }
        let detail = match self.step.otherwise {
            None => format!("{name} has passed"),
            Some(Otherwise::Continue) => format!("{name} has ended without a decision"),
            Some(Otherwise::Undo) => {
                let message = format!("{name}: no decision within its limit");
                return self.give_up(Failure::new(TIME_IS_UP, message));
            }
        };
        // A restore during the sleep leaves no late timer.
        self.suspect_restore();
        self.next.clear_stuck("the delay has ended");
        self.next.log(Entry::StepSucceeded, detail);
        self.next.run_from(self.index + 1);
    }
}
