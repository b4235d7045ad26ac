//! A saga from a backup, which may have gone on in the lost time.
//!
//! It may have been paid and shipped since, so an undo would cancel a finished sale. Or it may have been cancelled, so
//! the end of its cooling-off period would charge for nothing. Such a saga is *behind*. It still sends its commands and
//! takes successes, because a repeated step has no second effect. But it undoes nothing, and acts on no limit.

use crate::{
    apply::Outstanding,
    builder::TransitionBuilder,
    effect::Entry,
    input::{CAUGHT_UP, MAY_BE_BEHIND},
    instance::{Status, Wait},
    retry::later,
    step::{Class, Saga, Step},
};

impl<S: Saga> TransitionBuilder<'_, S> {
    /// Keeps the saga flagged for as long as it is behind, and has an undo or a wait ahead.
    pub(crate) fn watch_restore(&mut self) {
        let ahead = self.definition.steps().iter();
        let mut ahead = ahead.skip_while(|step| step.name != self.instance.step);
        let is_at_risk = |step: &Step<S>| step.class != Class::Retriable || step.is_wait();
        if self.is_behind && self.instance.status == Status::Running && ahead.any(is_at_risk) {
            self.instance
                .stuck_reason
                .get_or_insert_with(|| MAY_BE_BEHIND.to_owned());
        } else if self
            .instance
            .stuck_reason
            .take_if(|reason| reason == MAY_BE_BEHIND)
            .is_some()
        {
            self.log(
                Entry::Unstuck,
                "nothing in the lost time can change its way".to_owned(),
            );
        }
    }

    /// An operator says that the saga has not gone on.
    pub(crate) fn catch_up(&mut self) {
        if self
            .instance
            .stuck_reason
            .take_if(|reason| reason == MAY_BE_BEHIND)
            .is_some()
        {
            self.is_behind = false;
            self.log(Entry::Resumed, CAUGHT_UP.to_owned());
        }
    }
}

impl<S: Saga> Outstanding<'_, S> {
    /// Stays at the step, and records once what the saga would have acted on.
    pub(crate) fn hold(&mut self, what: &str) {
        let saga = &mut self.next.instance;
        let is_new = saga.waiting_reason.as_deref() != Some(MAY_BE_BEHIND);
        (saga.wait, saga.waiting_reason) = (Wait::Acked, Some(MAY_BE_BEHIND.to_owned()));
        saga.stuck_reason = Some(MAY_BE_BEHIND.to_owned());
        saga.next_action_at = Some(later(
            self.next.now,
            self.next.definition.timing().cap_elsewhere,
        ));
        if is_new {
            let detail =
                format!("{MAY_BE_BEHIND}: {what}, but the saga may have gone on before a restore");
            self.next.log(Entry::Stuck, detail);
        }
    }
}
