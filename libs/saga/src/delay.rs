//! A step that only lets time pass. It is outstanding like a command, but nothing is sent, and its timer ends it.

use std::time::SystemTime;

use time::OffsetDateTime;

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    effect::Entry,
    input::{DELAY, Input, Judgement},
    instance::Wait,
    retry::later,
    step::{Delay, Saga},
};

impl<S: Saga> TransitionBuilder<'_, S> {
    fn end_of(&self, delay: &Delay<S::Data>) -> OffsetDateTime {
        match delay {
            Delay::For(duration) => later(self.instance.step_since, *duration),
            Delay::Until(time) => {
                let since_epoch =
                    time(self.instance.current()).duration_since(SystemTime::UNIX_EPOCH);
                later(OffsetDateTime::UNIX_EPOCH, since_epoch.unwrap_or_default())
            }
        }
    }

    pub(crate) fn sleep(&mut self, delay: &Delay<S::Data>) {
        // An engine may start a saga without reading its clock. The first timer has the real time.
        if self.is_start {
            self.instance.next_action_at = Some(self.now);
            return;
        }
        self.instance.next_action_at = Some(self.end_of(delay).max(self.now));
        self.set_wait(Wait::Acked, Some(DELAY.to_owned()));
    }
}

impl<S: Saga> Outstanding<'_, S> {
    /// `None` for an input that has the same rule as at a command. No other one shortens the delay.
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
            Input::Timer if is_due => {}
            Input::Resume | Input::Retry { .. } => {}
            // Nothing was sent, so there can be no answer.
            _ => return Some(Judgement::Ignored),
        }
        self.wake(delay);
        Some(Judgement::Applied)
    }

    fn wake(&mut self, delay: &Delay<S::Data>) {
        if self.next.now >= self.next.end_of(delay) {
            // A restore during the sleep leaves no late timer.
            self.suspect_restore();
            self.next.clear_stuck("the delay has ended");
            self.next.log(
                Entry::StepSucceeded,
                format!("{} has passed", self.step.name),
            );
            self.next.run_from(self.index + 1);
        } else {
            self.next.sleep(delay);
        }
    }
}
