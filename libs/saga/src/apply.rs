//! Applies an input to a saga at its outstanding step: one method for each input, in the order of
//! [`Input`](crate::Input).
//!
//! After a crash or a timeout, the saga cannot know whether its command was executed. The rules depend on what is
//! known:
//!
//! - The step succeeded: the saga goes on to the next step, or to the next undo.
//! - The step was refused, so it left no effect: the saga undoes the steps before it. If an undo or a step after the
//!   pivot is refused, there is no way back, and the saga is flagged as stuck for an operator.
//! - Nothing is known: the timer sends the command again under the same id, which the participant executes once. When
//!   its time or its attempts are spent, a step before the pivot is given up. It is undone too, because it may have
//!   taken effect. The pivot, later steps and undos are never given up: the saga is flagged as stuck, and keeps sending.
//!
//! An answer can be older than the saga's state. So each method for an answer first checks that its command is still
//! the outstanding one.

use crate::{
    builder::TransitionBuilder,
    effect::Entry,
    error::Unrunnable,
    input::{
        CALL_PUT_OFF, CALL_QUEUED, CALL_STORED, COMMAND_REJECTED, Judgement, NO_ACK,
        OUTCOME_PENDING, RESTORED, SendFailure, TIME_IS_UP,
    },
    instance::{Direction, Failure, Status, Wait, command_id},
    retry::later,
    step::{Class, Notice, Reply, Saga, Step, Verdict},
};

const LONG_WAIT: &str = "the participant reports a wait that has no time budget";

/// A saga at its outstanding step.
pub(crate) struct Outstanding<'a, S: Saga> {
    pub(crate) next: TransitionBuilder<'a, S>,
    pub(crate) index: usize,
    pub(crate) step: &'a Step<S>,
}

impl<S: Saga> Outstanding<'_, S> {
    pub(crate) fn outcome(&mut self, command_id: &str, reply: &S::Reply) -> Judgement {
        if !self.next.instance.awaits(command_id) {
            if self.will_send(command_id) {
                return Judgement::Early;
            }
            return self.late(command_id, "its command is not outstanding");
        }
        let is_after_gap =
            self.next.definition.has_sdk_rules() && self.next.no_engine_was_running();
        if is_after_gap {
            self.suspect_restore();
        }
        match reply.verdict() {
            // It may be as old as the backup. The timer is due, and asks for the present state.
            Verdict::Info(Notice::Waiting(_)) if is_after_gap => {}
            Verdict::Succeeded if self.was_undone_since() => {
                return self.late(command_id, "the step was undone since it took effect");
            }
            Verdict::Info(Notice::Waiting(why))
                if [CALL_QUEUED, CALL_STORED, CALL_PUT_OFF].contains(&&*why) =>
            {
                self.queued(&why);
            }
            Verdict::Info(Notice::Waiting(why)) => {
                // The ack of each repeat may report the same wait again.
                if self.next.instance.waiting_reason.as_ref() != Some(&why) {
                    self.end_long_wait();
                }
                self.forget_errors();
                self.wait_for_outcome(why);
            }
            Verdict::Info(Notice::Stuck(why)) => {
                self.end_long_wait();
                self.next.flag_stuck(&why, "reported by the participant");
            }
            Verdict::Succeeded => self.succeeded(reply),
            // A handler that has lost its rows runs again, and may refuse what it has done before.
            Verdict::Refused(failure)
                if self.next.is_behind
                    && self.next.instance.status == Status::Running
                    && self.step.class != Class::Retriable =>
            {
                self.hold(&format!(
                    "{} was refused with {}",
                    self.step.name, failure.reason
                ));
            }
            Verdict::Refused(failure)
                if reply.may_have_taken_effect() && self.next.may_give_up(self.step) =>
            {
                self.give_up(failure);
            }
            Verdict::Refused(failure) => self.refused(failure),
        }
        Judgement::Applied
    }

    fn queued(&mut self, notice: &str) {
        // The notice is older than the deadline. A sleep would replace the timer that asks for the call's refusal.
        if self.next.has_yet_to_ask_after_deadline() {
            return;
        }
        // The notice may be older than one that began a sleep.
        let why = self.next.lasting_reason(self.step);
        self.wait_for_outcome(why.unwrap_or_else(|| CALL_QUEUED.to_owned()));
        if notice == CALL_QUEUED || !self.next.is_queued() {
            return;
        }
        self.next.instance.asks = 0;
        let sleep = self.next.definition.timing().cap_elsewhere;
        self.next.set_timer(sleep, self.step);
        if notice == CALL_PUT_OFF && self.next.instance.stuck_reason.is_none() {
            let why = "the other system has answered \"not now\" (HTTP 429) for over an hour; the call is still repeated";
            self.next.flag_stuck(TIME_IS_UP, why);
        }
    }

    /// The row may come from a backup, so an ack that it has saved proves nothing.
    pub(crate) fn suspect_restore(&mut self) {
        if !self.next.definition.has_sdk_rules() || !self.next.is_before_pivot(self.step) {
            return;
        }
        self.next.instance.epoch = self.next.instance.epoch.max(2);
        if self.next.instance.wait == Wait::Acked {
            self.next.instance.wait = Wait::Sent;
        }
    }

    /// The participant reports something new. The step's budget starts again, and the saga asks at its usual pace.
    fn end_long_wait(&mut self) {
        if self.next.is_long_wait(self.step) {
            self.next.instance.step_since = self.next.now;
            self.next.instance.waiting_reason = None;
            let delay = self.next.ask_delay(self.step);
            self.next.set_timer(delay, self.step);
        }
    }

    pub(crate) fn late(&mut self, command_id: &str, why: &str) -> Judgement {
        let detail = format!("outcome ignored: {why}");
        self.next.log_about(Entry::LateOutcome, command_id, detail);
        Judgement::Late
    }

    /// The participant said so, and this saga did not undo the step. To continue would build on an effect
    /// that no longer exists: an operator must compensate the saga, or close it.
    fn was_undone_since(&self) -> bool {
        let saga = &self.next.instance;
        saga.direction == Direction::Forward
            && self.step.class == Class::Compensatable
            && saga.stuck_reason.as_deref() == Some(RESTORED)
    }

    /// Whether the saga may still send this command: that of a later step, or an undo it has not reached.
    /// While it goes forward, that is the undo of any step before the pivot, even one that has yet to run.
    fn will_send(&self, id: &str) -> bool {
        let saga = &self.next.instance;
        let (done_until, undone_from) = match saga.status {
            Status::Running if self.step.class == Class::Retriable => (self.index, 0),
            Status::Running => (self.index, usize::MAX),
            Status::Compensating => (usize::MAX, self.index),
            Status::Completed | Status::Compensated | Status::Failed => return false,
        };
        let mut steps = self.next.definition.steps().iter().enumerate();
        steps.any(|(at, step)| {
            let is = |direction| command_id(saga.saga_id, step.name, direction) == id;
            (at > done_until && is(Direction::Forward))
                || (at < undone_from && is(Direction::Backward))
        })
    }

    pub(crate) fn succeeded(&mut self, reply: &S::Reply) {
        let name = self.step.name;
        self.next.clear_stuck("its outcome arrived");
        match self.next.instance.direction {
            Direction::Forward => {
                let detail = format!("{name} succeeded");
                self.next.log(Entry::StepSucceeded, detail);
                self.next.learn(name, reply);
                let result = self.step.result_in(reply);
                self.next
                    .results
                    .extend(result.map(|result| (name.to_owned(), result)));
                self.next.run_from(self.index + 1);
            }
            Direction::Backward => {
                self.next
                    .log(Entry::UndoSucceeded, format!("{name} undone"));
                self.next.undo_before(self.index);
            }
        }
    }

    pub(crate) fn refused(&mut self, failure: Failure) {
        let forward = self.next.instance.direction == Direction::Forward;
        if forward && self.step.class != Class::Retriable {
            self.next.clear_stuck("its outcome arrived");
            let detail = format!("{} refused: {}", self.step.name, failure.reason);
            self.next.log(Entry::StepRefused, detail);
            // Known to have left no effect: the step itself is not undone.
            self.next.compensate(failure, self.index);
        } else {
            // An undo, or a step after the pivot, has one outcome: done. For any other an operator must act,
            // and the command stays outstanding.
            if self.next.is_queued() {
                self.next.instance.waiting_reason = None;
            }
            self.next.flag_stuck(&failure.reason, &failure.message);
        }
    }

    pub(crate) fn acked(&mut self, command_id: &str) -> Judgement {
        let is_known = self.next.instance.wait == Wait::Acked && !self.next.is_queued();
        if !self.next.instance.awaits(command_id) || is_known {
            return Judgement::Ignored;
        }
        // The earlier sends may have been lost: the work may have started only now.
        self.next.instance.asks = 0;
        if !self.next.definition.has_sdk_rules() {
            self.forget_errors();
        }
        let why = self.next.lasting_reason(self.step);
        self.wait_for_outcome(why.unwrap_or_else(|| OUTCOME_PENDING.to_owned()));
        Judgement::Applied
    }

    fn forget_errors(&mut self) {
        if self.next.instance.stuck_reason.as_deref() == Some(NO_ACK) {
            self.next.clear_stuck("the participant has the command");
        }
        self.next.instance.attempt = 0;
    }

    /// The participant has the command. From now on resending it only asks for the outcome, and is not
    /// counted as an attempt.
    fn wait_for_outcome(&mut self, why: String) {
        let was_asleep = self.next.is_asleep();
        self.next.set_wait(Wait::Acked, Some(why));
        let is_restored = self.next.instance.stuck_reason.as_deref() == Some(RESTORED);
        if self.next.is_long_wait(self.step) && !is_restored {
            self.next.clear_stuck(LONG_WAIT);
        }
        let (is_asleep, is_before_pivot) =
            (self.next.is_asleep(), self.next.is_before_pivot(self.step));
        let outlasts_rejections = self.next.definition.has_sdk_rules();
        match self.next.instance.stuck_reason.as_deref() {
            Some(COMMAND_REJECTED)
                if outlasts_rejections && !was_asleep && (is_before_pivot || is_asleep) =>
            {
                self.next
                    .clear_stuck("the participant accepts the command now");
                (self.next.instance.step_since, self.next.instance.attempt) = (self.next.now, 0);
            }
            // From the pivot on, the flag is all that happens at the limit.
            Some(TIME_IS_UP)
                if !is_before_pivot && self.next.now >= self.next.deadline(self.step) => {}
            Some(TIME_IS_UP | COMMAND_REJECTED) if is_asleep => {
                self.next.clear_stuck("the participant has the command");
            }
            _ => {}
        }
        let delay = self.next.ask_delay(self.step);
        self.next.set_timer(delay, self.step);
    }

    pub(crate) fn send_failed(&mut self, command_id: &str, kind: SendFailure) -> Judgement {
        if !self.next.instance.awaits(command_id) {
            return Judgement::Ignored;
        }
        if matches!(kind, SendFailure::Rejected(_)) && self.next.definition.has_sdk_rules() {
            // As after a restore, only an ack lets the saga give this step up.
            self.suspect_restore();
        }
        let timing = self.next.definition.timing();
        let may_give_up = self.next.may_give_up_unanswered(self.step);
        let why = self.next.lasting_reason(self.step);
        match kind {
            SendFailure::CannotConnect => {
                self.next.set_wait(Wait::CannotConnect, why);
                let wait = self.next.jitter.of(timing.cap_cannot_connect);
                self.next.set_timer(wait, self.step);
            }
            SendFailure::Rejected(why) if may_give_up => {
                let name = self.step.name;
                self.give_up(Failure::new(COMMAND_REJECTED, format!("{name}: {why}")));
            }
            // This error replaces the ack, without which the timer of a resumed saga does not give up.
            SendFailure::NoAck
                if may_give_up
                    && self.next.may_be_restored()
                    && self.next.now >= self.next.deadline(self.step) =>
            {
                self.time_is_up();
            }
            SendFailure::NoAck | SendFailure::Rejected(_) => {
                self.next.instance.attempt = self.next.instance.attempt.saturating_add(1);
                let attempt = self.next.instance.attempt;
                self.next.set_wait(Wait::NoAck, why);
                let ceiling = timing.no_ack_ceiling(attempt, self.next.may_give_up(self.step));
                let wait = self.next.jitter.of(ceiling);
                self.next.set_timer(wait, self.step);
                if let SendFailure::Rejected(why) = kind {
                    self.next.flag_stuck(COMMAND_REJECTED, &why);
                } else if self
                    .next
                    .definition
                    .has_spent_attempts(self.step, &self.next.instance)
                {
                    self.attempts_exhausted(attempt, may_give_up);
                }
            }
        }
        Judgement::Applied
    }

    fn time_is_up(&mut self) {
        let budget = self.next.describe_budget(self.step);
        let mut detail = format!("{}: no outcome within {budget}", self.step.name);
        let reason = self.next.instance.waiting_reason.as_deref();
        if reason.is_some_and(|reason| self.next.definition.lacks_may_wait(self.step.name, reason))
        {
            detail.push_str("; its handler waits, but the step lacks may_wait");
        }
        self.give_up(Failure::new(TIME_IS_UP, detail));
    }

    fn attempts_exhausted(&mut self, attempt: u32, may_give_up: bool) {
        let detail = if self.next.definition.has_sdk_rules() {
            format!("{attempt} attempts have failed")
        } else {
            format!("{attempt} consecutive sends without an ack")
        };
        if may_give_up {
            let message = format!("{}: {detail}", self.step.name);
            self.give_up(Failure::new(NO_ACK, message));
        } else if self.next.instance.stuck_reason.is_none() {
            self.next.flag_stuck(NO_ACK, &detail);
        }
    }

    /// The epoch was raised. If another engine raised it on this row, its send or the timer follows. If the
    /// row is older than what the participant saw, its database was restored.
    pub(crate) fn stale_epoch(
        &mut self,
        command_id: &str,
        highest: i64,
    ) -> Result<Judgement, Unrunnable> {
        if !self.next.instance.awaits(command_id) || self.next.instance.epoch >= highest {
            return Ok(Judgement::Ignored);
        }
        self.next.instance.epoch = highest.saturating_add(1);
        let detail = format!("the participant had epoch {highest}; sent again under the next one");
        self.next.log_about(Entry::EpochRaised, command_id, detail);
        self.next.resend(self.step)?;
        Ok(Judgement::Applied)
    }

    pub(crate) fn already_undone(&mut self, command_id: &str) -> Judgement {
        if !self.next.instance.awaits(command_id) {
            return Judgement::Ignored;
        }
        self.next.set_wait(Wait::NoAck, None);
        let cap = self.next.definition.timing().cap_elsewhere;
        self.next.instance.next_action_at = Some(later(self.next.now, cap));
        self.next.flag_stuck(
            RESTORED,
            "the participant undid this step, but not for this saga",
        );
        Judgement::Applied
    }

    pub(crate) fn timer(&mut self) -> Result<Judgement, Unrunnable> {
        let due = self
            .next
            .instance
            .next_action_at
            .is_some_and(|at| at <= self.next.now);
        if !self.next.instance.status.is_live() || !due {
            return Ok(Judgement::Ignored);
        }
        // A step that starts leaves an earlier timer as it is, so that a saga without retries never updates
        // the index. If the timer then fires too early, it only moves.
        let own = self.next.first_due(self.step);
        if self.next.instance.wait == Wait::Sent
            && self.next.instance.asks == 0
            && own > self.next.now
        {
            self.next.instance.next_action_at = Some(own);
            return Ok(Judgement::Applied);
        }
        self.retry_or_give_up()?;
        Ok(Judgement::Applied)
    }

    pub(crate) fn resume(&mut self) -> Result<Judgement, Unrunnable> {
        if !self.next.instance.status.is_live() {
            return Ok(Judgement::Ignored);
        }
        self.next.instance.epoch = self.next.instance.epoch.saturating_add(1);
        let detail = format!("resumed under epoch {}", self.next.instance.epoch);
        self.next.log(Entry::Resumed, detail);
        self.retry_or_give_up()?;
        Ok(Judgement::Applied)
    }

    fn retry_or_give_up(&mut self) -> Result<(), Unrunnable> {
        if self.next.no_engine_was_running() {
            self.suspect_restore();
        }
        // An engine of a version without this long wait has marked the saga.
        let is_overdue = self.next.instance.stuck_reason.as_deref() == Some(TIME_IS_UP);
        if is_overdue && self.next.is_long_wait(self.step) {
            self.next.clear_stuck(LONG_WAIT);
        }
        if self.next.now < self.next.deadline(self.step) {
            return self.next.retry(self.step);
        }
        if self.next.is_asleep() && self.next.may_give_up(self.step) {
            if self.next.instance.next_action_at <= Some(self.next.deadline(self.step)) {
                return self.ask_a_last_time();
            }
        } else if self.next.no_engine_was_running()
            && (self.next.is_before_pivot(self.step) || !self.next.is_asleep())
        {
            return self.restart_budget();
        }
        if self.next.may_give_up_unanswered(self.step) {
            self.time_is_up();
            return Ok(());
        }
        if self.next.instance.stuck_reason.is_none() {
            let budget = self.next.describe_budget(self.step);
            let detail = format!("no outcome within {budget}; the command is still resent");
            self.next.flag_stuck(TIME_IS_UP, &detail);
        }
        self.next.retry(self.step)
    }

    /// A sleeping saga has not asked for its outcome, whose event may be lost. The timer is set beyond the deadline,
    /// so the step is given up when it fires. Any answer but the outcome makes it due at once.
    fn ask_a_last_time(&mut self) -> Result<(), Unrunnable> {
        let detail = format!(
            "{} has waited to its limit; asked once more",
            self.step.name
        );
        self.next.log(Entry::AskedAgain, detail);
        // A restore during the sleep leaves no late timer.
        self.suspect_restore();
        self.next.instance.wait = Wait::Sent;
        let patience = self.next.definition.timing().ask_cap;
        self.next.instance.next_action_at = Some(later(self.next.now, patience));
        self.next.resend(self.step)
    }

    /// The participant may have decided long ago; if this database was restored, the saga may even have
    /// finished. Time without a running engine is no reason to give up a step, or to call an operator.
    fn restart_budget(&mut self) -> Result<(), Unrunnable> {
        let detail = "its budget was spent while no engine was running, and starts again";
        self.next.log(Entry::Waiting, detail.to_owned());
        self.next.instance.step_since = self.next.now;
        self.restart_waits()
    }

    /// Sends the outstanding command, with the waits of a first send.
    pub(crate) fn restart_waits(&mut self) -> Result<(), Unrunnable> {
        self.next.instance.attempt = 0;
        self.next.instance.asks = 0;
        self.next.instance.wait = Wait::Sent;
        self.next.instance.waiting_reason = self.next.lasting_reason(self.step);
        let first = self
            .next
            .definition
            .first_try(self.step, self.next.instance.direction);
        self.next.set_timer(first, self.step);
        self.next.resend(self.step)
    }

    pub(crate) fn cancel(&mut self, failure: Failure) -> Judgement {
        match (self.next.instance.status, self.step.class) {
            (Status::Running, Class::Compensatable) if self.next.is_behind => Judgement::TooEarly,
            (Status::Running, Class::Compensatable) => {
                let detail = failure.message.clone();
                self.next.log(Entry::CancelRequested, detail);
                self.give_up(failure);
                Judgement::Applied
            }
            (Status::Running, Class::Pivot | Class::Retriable) => Judgement::TooLate,
            _ => Judgement::Ignored,
        }
    }

    /// Compensates without an outcome of the step. It may have taken effect, so it is undone too.
    pub(crate) fn give_up(&mut self, failure: Failure) {
        let detail = format!(
            "outcome of {} no longer awaited; undone in case it took effect",
            self.step.name
        );
        if !self.step.is_delay() {
            self.next.log(Entry::StepUnknown, detail);
        }
        self.next.compensate(failure, self.index + 1);
    }
}
