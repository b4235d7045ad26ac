//! The moves that a transition is made of: to the next step, back to the one before, or the same command again.
//!
//! The builder changes a copy of the saga, and collects the effects and the timeline's new lines. It executes nothing,
//! so the engine can save all of it in one transaction.
//!
//! A move passes over local steps, because they run in that transaction. It ends at the next command or at the end of
//! the saga. A command becomes outstanding together with a timer, so a saga whose process crashes before the send
//! still continues.

use time::OffsetDateTime;

use crate::{
    definition::Definition,
    effect::{Effect, Entry, LogEntry, SendCommand, Transition},
    error::Unrunnable,
    input::{EndState, Judgement, MAY_BE_BEHIND, RESTORED},
    instance::{Direction, Failure, Instance, Status, Wait, command_id, truncate},
    results::Results,
    retry::Jitter,
    step::{Action, Saga, Step, Undo},
    terms::Terms,
};

#[expect(
    clippy::struct_excessive_bools,
    reason = "independent facts about a saga"
)]
pub(crate) struct TransitionBuilder<'a, S: Saga> {
    pub(crate) definition: &'a Definition<S>,
    pub(crate) instance: Instance<S::Data>,
    pub(crate) now: OffsetDateTime,
    pub(crate) jitter: Jitter,
    pub(crate) is_start: bool,
    /// [`Saved::left_out`](crate::Saved::left_out)
    pub(crate) left_out: &'a [String],
    /// [`Saved::blocked`](crate::Saved::blocked)
    pub(crate) was_blocked: bool,
    /// [`Saved::restored`](crate::Saved::restored)
    pub(crate) was_restored: bool,
    /// [`Saved::behind`](crate::Saved::behind)
    pub(crate) is_behind: bool,
    /// [`Saved::terms`](crate::Saved::terms)
    pub(crate) terms: Option<&'a Terms>,
    /// [`Saved::results`](crate::Saved::results), and that of the step which has just succeeded.
    pub(crate) results: Results,
    /// [`Saved::former_data`](crate::Saved::former_data)
    pub(crate) former_data: &'a [(String, S::Data)],
    effects: Vec<Effect<S::Command, S::Local>>,
    log: Vec<LogEntry>,
}

impl<'a, S: Saga> TransitionBuilder<'a, S> {
    pub(crate) fn new(
        definition: &'a Definition<S>,
        instance: Instance<S::Data>,
        now: OffsetDateTime,
        jitter: Jitter,
    ) -> Self {
        Self {
            definition,
            instance,
            now,
            jitter,
            is_start: false,
            left_out: &[],
            was_blocked: false,
            was_restored: false,
            is_behind: false,
            terms: None,
            results: Results::new(),
            former_data: &[],
            effects: Vec::new(),
            log: Vec::new(),
        }
    }

    pub(crate) fn build(self, judgement: Judgement) -> Transition<S> {
        let Self {
            instance,
            effects,
            log,
            ..
        } = self;
        Transition {
            instance,
            effects,
            log,
            judgement,
        }
    }

    /// Runs the steps from `index` on: local ones immediately, up to the first command.
    pub(crate) fn run_from(&mut self, index: usize) {
        for step in self.definition.steps().iter().skip(index) {
            match step.forward {
                _ if !step.applies_with(self.instance.current(), &self.results) => {
                    self.move_to(step, Direction::Forward);
                    self.log(
                        Entry::NothingToUndo,
                        format!("{} is left out: its condition does not hold", step.name),
                    );
                }
                Action::Command(_) | Action::Delay(_) => {
                    return self.make_outstanding(step, Direction::Forward);
                }
                Action::Local(local) => {
                    let local = local(self.instance.current());
                    self.run_locally(step, Direction::Forward, local);
                }
            }
        }
        self.log(Entry::Completed, "all steps done".to_owned());
        self.finish(Status::Completed);
    }

    /// Undoes what the steps before `end` did, or may have done. The saga never goes forward again.
    pub(crate) fn compensate(&mut self, failure: Failure, end: usize) {
        let failure = failure.bounded();
        self.log(
            Entry::TurnedBack,
            format!("{}: {}", failure.reason, failure.message),
        );
        self.clear_stuck("the saga compensates");
        self.instance.status = Status::Compensating;
        self.instance.failure = Some(failure);
        self.undo_before(end);
    }

    /// Undoes the steps before `end`, the last one first: local ones immediately, up to a command.
    pub(crate) fn undo_before(&mut self, end: usize) {
        for step in self.definition.steps().iter().take(end).rev() {
            match &step.undo {
                _ if self.was_left_out(step.name) => {}
                Some(Undo::By(Action::Command(_))) => {
                    return self.make_outstanding(step, Direction::Backward);
                }
                Some(Undo::By(Action::Local(local))) => {
                    let local = local(self.data_for_undo(step));
                    self.run_locally(step, Direction::Backward, local);
                }
                // A pivot or retriable step has no undo, and no saga compensates after its pivot.
                Some(Undo::Nothing | Undo::By(Action::Delay(_))) | None => {
                    self.move_to(step, Direction::Backward);
                    let detail = format!("{} has nothing to undo", step.name);
                    self.log(Entry::NothingToUndo, detail);
                }
            }
        }
        self.run_compensated();
        let skipped = self.instance.failure.as_ref().map(Failure::skipped_undos);
        let detail = match skipped.unwrap_or_default().join(", ").as_str() {
            "" => "all steps undone".to_owned(),
            steps => format!("not undone: {steps}"),
        };
        self.log(Entry::Compensated, detail);
        self.finish(Status::Compensated);
    }

    /// Makes the step's command the outstanding one, the only one whose outcome is applied.
    fn make_outstanding(&mut self, step: &'a Step<S>, direction: Direction) {
        self.move_to(step, direction);
        self.instance.command_id = Some(command_id(self.instance.saga_id, step.name, direction));
        self.instance.wait = Wait::Sent;
        self.instance.waiting_reason = None;
        self.instance.stuck_reason = None;
        self.instance.attempt = 0;
        self.instance.asks = 0;
        self.instance.step_since = self.now;
        let first = self.first_due(step);
        // An earlier timer stays as it is (see `timer`). A later one would be too late, and one that has just
        // fired would fire for nothing.
        let fits = |at: OffsetDateTime| self.now < at && at <= first;
        if !self.instance.next_action_at.is_some_and(fits) {
            self.instance.next_action_at = Some(first);
        }
        match direction {
            Direction::Forward => self.log(Entry::StepStarted, format!("{} started", step.name)),
            Direction::Backward => {
                self.log(Entry::UndoStarted, format!("undo of {} started", step.name));
            }
        }
        if let (Direction::Forward, Action::Delay(delay)) = (direction, &step.forward) {
            return self.sleep(step, delay);
        }
        self.push_send(step, false);
    }

    pub(crate) fn was_left_out(&self, step: &str) -> bool {
        self.left_out.iter().any(|name| name == step)
    }

    fn run_locally(&mut self, step: &'a Step<S>, direction: Direction, local: S::Local) {
        self.move_to(step, direction);
        self.effects.push(Effect::RunLocal(local));
        let (entry, what) = match direction {
            Direction::Forward => (Entry::LocalStepDone, "done"),
            Direction::Backward => (Entry::LocalUndoDone, "undone"),
        };
        self.log(entry, format!("{} {what}", step.name));
    }

    fn move_to(&mut self, step: &Step<S>, direction: Direction) {
        step.name.clone_into(&mut self.instance.step);
        self.instance.direction = direction;
        self.instance.command_id = None;
    }

    pub(crate) fn finish(&mut self, status: Status) {
        self.instance.status = status;
        self.instance.command_id = None;
        self.instance.waiting_reason = None;
        self.instance.stuck_reason = None;
        self.instance.next_action_at = None;
        self.effects.push(Effect::Finish(status));
    }

    /// [`Saga::compensated`]
    fn run_compensated(&mut self) {
        if let Some(failure) = &self.instance.failure
            && let Some(local) = S::compensated(self.instance.current(), failure)
        {
            self.effects.push(Effect::RunLocal(local));
        }
    }

    /// Runs the local steps, or undoes, that are left at the outstanding step, and sends nothing: an operator
    /// closes the saga.
    pub(crate) fn run_remaining_locals(&mut self, outstanding: usize, end: EndState) {
        let steps = self.definition.steps();
        match end {
            // Also while the saga compensates: what is after the outstanding step has been undone.
            EndState::Done => {
                for step in steps.iter().skip(outstanding + 1) {
                    if let Action::Local(local) = step.forward
                        && !self.was_left_out(step.name)
                        && step.applies_with(self.instance.current(), &self.results)
                    {
                        let local = local(self.instance.current());
                        self.run_locally(step, Direction::Forward, local);
                    }
                }
            }
            EndState::Undone => {
                for step in steps.iter().take(outstanding).rev() {
                    if let Some(Undo::By(Action::Local(local))) = &step.undo
                        && !self.was_left_out(step.name)
                    {
                        let local = local(self.data_for_undo(step));
                        self.run_locally(step, Direction::Backward, local);
                    }
                }
                self.run_compensated();
            }
        }
    }

    /// Sends the outstanding command again, under the same id, and sets the next wait.
    pub(crate) fn retry(&mut self, step: &'a Step<S>) -> Result<(), Unrunnable> {
        let timing = self.definition.timing();
        let wait = match self.instance.wait {
            Wait::Sent | Wait::Acked => {
                self.instance.asks = self.instance.asks.saturating_add(1);
                self.ask_delay(step)
            }
            // The whole wait: if this send fails too, its report sets the jittered one.
            Wait::NoAck => {
                let next = self.instance.attempt.saturating_add(1);
                timing.no_ack_ceiling(next, self.is_before_pivot(step))
            }
            Wait::CannotConnect => timing.cap_cannot_connect,
        };
        self.set_timer(wait, step);
        let count = self.instance.asks.max(self.instance.attempt);
        // Logarithmic, so that the timeline of a saga that waits for weeks stays readable.
        if count.is_power_of_two() && self.instance.wait != Wait::CannotConnect && !self.is_queued()
        {
            let what = match self.instance.direction {
                Direction::Forward => "command",
                Direction::Backward => "undo",
            };
            let detail = format!("{what} of {} sent again ({count})", step.name);
            self.log(Entry::AskedAgain, detail);
        }
        self.resend(step)
    }

    /// Sends the outstanding command again and leaves the timer as it is.
    pub(crate) fn resend(&mut self, step: &'a Step<S>) -> Result<(), Unrunnable> {
        if self.push_send(step, true) {
            Ok(())
        } else {
            Err(Unrunnable::NoSuchCommand {
                step: step.name.to_owned(),
            })
        }
    }

    fn push_send(&mut self, step: &'a Step<S>, again: bool) -> bool {
        let direction = self.instance.direction;
        let command = match direction {
            Direction::Forward => step.command(self.instance.current()),
            Direction::Backward => step.undo_command(self.data_for_undo(step)),
        };
        let Some((command, command_id)) = command.zip(self.instance.command_id.clone()) else {
            return false;
        };
        self.effects.push(Effect::Send(SendCommand {
            command_id,
            step: step.name,
            direction,
            epoch: self.instance.epoch,
            again,
            begin_by: self.begin_by(step),
            command,
        }));
        true
    }

    pub(crate) fn sends(&self) -> bool {
        matches!(self.effects.last(), Some(Effect::Send(_)))
    }

    pub(crate) fn learn(&mut self, step: &str, reply: &S::Reply) {
        let mut data = self.instance.current().clone();
        S::learn_from(step, &mut data, reply);
        // That shows an engine that the saga has former data, also if it has come back to the data of its start.
        let keeps = self.instance.learned.is_some() && self.definition.needs_former_data();
        self.instance.learned = (keeps || data != self.instance.data).then_some(data);
    }

    /// A step has run with the data that the first change since then has replaced.
    fn data_for_undo(&self, step: &Step<S>) -> &S::Data {
        let index = |name: &str| self.definition.find(name).map(|(index, _)| index);
        let mut changes = self.former_data.iter();
        let first = changes.find(|(changed_by, _)| index(changed_by) >= index(step.name));
        let at_step = first.map_or(self.instance.current(), |(_, data)| data);
        step.data_for_undo(&self.instance.data, at_step)
    }

    /// Sets the state of the outstanding command. Logged when it is new.
    pub(crate) fn set_wait(&mut self, wait: Wait, why: Option<String>) {
        let shown = |instance: &Instance<S::Data>| {
            instance
                .waiting_reason
                .clone()
                .unwrap_or_else(|| instance.wait.to_string())
        };
        let before = shown(&self.instance);
        self.instance.wait = wait;
        self.instance.waiting_reason = why;
        let after = shown(&self.instance);
        if before != after {
            self.log(Entry::Waiting, after);
        }
    }

    /// Marks the live saga for an operator. The same reason is logged once. [`RESTORED`] is not replaced by
    /// another reason: only an outcome or an operator removes it.
    pub(crate) fn flag_stuck(&mut self, reason: &str, why: &str) {
        let reason = truncate(reason.to_owned(), Failure::REASON_CHARS_MAX);
        let before = self.instance.stuck_reason.as_deref();
        if before != Some(&reason) && before != Some(RESTORED) {
            self.log(Entry::Stuck, format!("{reason}: {why}"));
            self.instance.stuck_reason = Some(reason);
        }
    }

    pub(crate) fn clear_stuck(&mut self, why: &str) {
        // `watch_restore` ends that one.
        if self
            .instance
            .stuck_reason
            .take_if(|reason| reason != MAY_BE_BEHIND)
            .is_some()
        {
            self.log(Entry::Unstuck, why.to_owned());
        }
    }

    pub(crate) fn log(&mut self, entry: Entry, detail: String) {
        let command_id = self.instance.command_id.clone();
        self.push_log(entry, command_id, detail);
    }

    pub(crate) fn log_about(&mut self, entry: Entry, command_id: &str, detail: String) {
        self.push_log(entry, Some(command_id.to_owned()), detail);
    }

    fn push_log(&mut self, entry: Entry, command_id: Option<String>, detail: String) {
        self.log.push(LogEntry {
            entry,
            step: self.instance.step.clone(),
            direction: self.instance.direction,
            command_id,
            detail: truncate(detail, LogEntry::DETAIL_CHARS_MAX),
        });
    }
}
