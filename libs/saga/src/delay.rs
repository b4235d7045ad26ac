//! A step that only lets time pass. It is outstanding like a command, but nothing is sent, and its timer ends it.

use std::time::{Duration, SystemTime};

use time::OffsetDateTime;

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    effect::Entry,
    input::{DELAY, Judgement},
    instance::Wait,
    retry::later,
    step::Saga,
};

pub(crate) enum Delay<D> {
    For(Duration),
    Until(fn(&D) -> SystemTime),
}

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
    /// For a timer, a resume or a retry. None of them shortens the delay.
    pub(crate) fn wake(&mut self, delay: &Delay<S::Data>) -> Judgement {
        let end = self.next.end_of(delay);
        if self.next.now >= end {
            // A restore during the sleep leaves no late timer.
            self.suspect_restore();
            self.next.log(
                Entry::StepSucceeded,
                format!("{} has passed", self.step.name),
            );
            self.next.run_from(self.index + 1);
        } else if self.next.instance.next_action_at == Some(end) {
            return Judgement::Ignored;
        } else {
            self.next.sleep(delay);
        }
        Judgement::Applied
    }
}
