//! A saga as a conversation: the expectations.

use std::fmt::Write as _;

use super::Conversation;
use crate::{
    effect::SendCommand,
    instance::{Direction, Instance, Status},
    step::Saga,
};

/// How a saga is expected to finish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending<'a> {
    /// Every step is done.
    Completed,
    /// Everything is undone.
    Compensated {
        /// The failure's reason.
        because: &'a str,
    },
    /// An operator has closed the saga.
    Failed,
}

impl<S: Saga> Conversation<S> {
    /// Expects that the saga sends exactly this command, for the first time.
    #[track_caller]
    pub fn asks(&mut self, expected: S::Command) -> &mut Self {
        let send = self.next_send();
        if send.command != expected || send.again {
            self.fail(&format!(
                "expected it to send {expected:?}\n     but it sent {send:?}"
            ));
        }
        self
    }

    /// Expects that the saga sends the command of the step of this name.
    #[track_caller]
    pub fn asks_step(&mut self, step: &str) -> &mut Self {
        self.asks_for(step, Direction::Forward, false)
    }

    /// Expects that the saga sends the undo of the step of this name.
    #[track_caller]
    pub fn undoes_step(&mut self, step: &str) -> &mut Self {
        self.asks_for(step, Direction::Backward, false)
    }

    /// Expects that the saga sends its outstanding command again, under the same id.
    #[track_caller]
    pub fn asks_again(&mut self) -> &mut Self {
        let (step, direction) = (self.instance.step.clone(), self.instance.direction);
        self.asks_for(&step, direction, true)
    }

    /// Expects that the saga sends nothing now.
    #[track_caller]
    pub fn sends_nothing(&mut self) -> &mut Self {
        if !self.sends.is_empty() {
            self.fail(&format!(
                "expected no command, but it sent {:?}",
                self.sends
            ));
        }
        self
    }

    /// Expects that the next local step that the saga ran is this one.
    #[track_caller]
    pub fn runs(&mut self, expected: S::Local) -> &mut Self {
        if self.locals.first() != Some(&expected) {
            self.fail(&format!(
                "expected it to run {expected:?}; it ran {:?}",
                self.locals
            ));
        }
        self.locals.remove(0);
        self
    }

    /// Expects that the saga is stuck for this reason.
    #[track_caller]
    pub fn is_stuck(&mut self, reason: &str) -> &mut Self {
        if self.instance.stuck_reason.as_deref() != Some(reason) {
            self.fail(&format!("expected it to be stuck: {reason}"));
        }
        self
    }

    /// Expects that the saga is not stuck.
    #[track_caller]
    pub fn is_not_stuck(&mut self) -> &mut Self {
        if self.instance.stuck_reason.is_some() {
            self.fail("expected it not to be stuck");
        }
        self
    }

    /// Expects that the saga has finished like this, and sends nothing more.
    #[track_caller]
    pub fn ends(&mut self, expected: Ending<'_>) {
        let because = self
            .instance
            .failure
            .as_ref()
            .map_or("", |failure| &failure.reason);
        let is_expected = match expected {
            Ending::Completed => self.instance.status == Status::Completed,
            Ending::Failed => self.instance.status == Status::Failed,
            Ending::Compensated { because: reason } => {
                self.instance.status == Status::Compensated && because == reason
            }
        };
        if !is_expected || self.instance.next_action_at.is_some() {
            self.fail(&format!("expected it to have finished: {expected:?}"));
        }
        self.sends_nothing();
    }

    #[track_caller]
    fn asks_for(&mut self, step: &str, direction: Direction, again: bool) -> &mut Self {
        let send = self.next_send();
        if (send.step, send.direction, send.again) != (step, direction, again) {
            let how = if again { " again" } else { "" };
            self.fail(&format!(
                "expected it to send {step} {direction}{how}, but it sent {send:?}"
            ));
        }
        self
    }

    #[track_caller]
    pub(super) fn next_send(&mut self) -> SendCommand<S::Command> {
        if self.sends.is_empty() {
            self.fail("expected it to send a command, but it sent none");
        }
        self.sends.remove(0)
    }

    #[track_caller]
    pub(super) fn fail(&self, what: &str) -> ! {
        let mut timeline = String::new();
        for line in &self.log {
            let _ = write!(timeline, "\n  {line}");
        }
        let Instance {
            status,
            step,
            direction,
            stuck_reason,
            ..
        } = &self.instance;
        let title = &self.title;
        panic!(
            "{title}\n{what}\n{status} at {step} {direction}, stuck: {stuck_reason:?}{timeline}"
        );
    }
}
