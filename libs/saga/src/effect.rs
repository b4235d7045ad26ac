//! The result of a transition: the saga's next state, the engine's effects, and the timeline's new lines.

use std::fmt;

use time::OffsetDateTime;

use crate::{
    enum_names::enum_names,
    input::{CALL_QUEUED, COMMAND_REJECTED, Judgement},
    instance::{Direction, Instance, Status},
    step::Saga,
};

/// A saga after an input, and what the engine must do.
#[must_use]
pub struct Transition<S: Saga> {
    /// The saga as it must be saved, before anything is sent.
    pub instance: Instance<S::Data>,
    /// The actions that the engine must carry out, in this order. At most one of them is a send, and it comes last.
    pub effects: Vec<Effect<S::Command, S::Local>>,
    /// The new lines of the timeline. Write them in the transaction that saves the saga.
    pub log: Vec<LogEntry>,
    /// The judgement says whether the input was applied, and why not.
    pub judgement: Judgement,
}

// A derived implementation would require `S: Debug`.
impl<S: Saga> fmt::Debug for Transition<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transition")
            .field("instance", &self.instance)
            .field("effects", &self.effects)
            .field("log", &self.log)
            .field("judgement", &self.judgement)
            .finish()
    }
}

/// An action for the engine. The timer is not an effect: it is `instance.next_action_at`.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect<C, L> {
    /// Run this local step inside the transaction that saves the transition, in the order given.
    RunLocal(L),
    /// Send this command *after* the transition has been committed. If that fails, the timer sends it again.
    Send(SendCommand<C>),
    /// The saga is finished.
    Finish(Status),
}

/// A command to be sent to a participant.
#[derive(Clone, Debug, PartialEq)]
pub struct SendCommand<C> {
    /// The idempotency key: the same for every send of this command.
    pub command_id: String,
    /// The step's name.
    pub step: &'static str,
    /// Whether the command does the step or undoes it.
    pub direction: Direction,
    /// The saga's epoch, which the command carries as its fencing token.
    pub epoch: i64,
    /// Whether the command was sent before, according to this saga's state.
    pub again: bool,
    /// Up to the pivot, this is the saga's [deadline](Saga::DEADLINE). A participant that has not begun the work by then
    /// may refuse it.
    pub begin_by: Option<OffsetDateTime>,
    /// The command to send.
    pub command: C,
}

/// This name stands in the place of an [`Entry`], for the lines that a long timeline leaves out when it is shown.
pub const NOT_SHOWN: &str = "NOT_SHOWN";

/// This name stands in the place of an [`Entry`], in an engine's line with the error that a command has ended with.
pub const STEP_ERROR: &str = "STEP_ERROR";

/// This name stands in the place of an [`Entry`], in an engine's line that an operator has skipped the step. If the
/// line's direction is backward, the undo was skipped.
pub const STEP_SKIPPED: &str = "STEP_SKIPPED";

/// A line [for a step whose condition did not hold](LogEntry::is_left_out) is stored and shown under this name.
pub const STEP_LEFT_OUT: &str = "STEP_LEFT_OUT";

/// One line of a saga's timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// The kind of entry.
    pub entry: Entry,
    /// The step that the line is about.
    pub step: String,
    /// The saga's direction when the line was written.
    pub direction: Direction,
    /// The command that the line is about, if any.
    pub command_id: Option<String>,
    /// A sentence that describes what happened.
    pub detail: String,
}

impl LogEntry {
    /// A detail longer than this is truncated: it may contain a participant's text.
    pub const DETAIL_CHARS_MAX: usize = 600;

    /// Returns the name under which the timeline stores and shows this line.
    pub fn name(&self) -> &'static str {
        if self.is_left_out() {
            STEP_LEFT_OUT
        } else {
            self.entry.as_str()
        }
    }

    /// Returns whether the line records that the step's [condition](crate::Step::only_if) did not hold.
    pub fn is_left_out(&self) -> bool {
        self.entry == Entry::NothingToUndo && self.direction == Direction::Forward
    }

    /// Returns whether the line records that a command was queued or rejected: see
    /// [`Saved::blocked`](crate::Saved::blocked).
    pub fn is_blocked(&self) -> bool {
        match self.entry {
            Entry::Waiting => self.detail == CALL_QUEUED,
            Entry::Stuck => self.detail.starts_with(COMMAND_REJECTED),
            _ => false,
        }
    }
}

/// Formats the line's name, step and detail in columns.
impl fmt::Display for LogEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<16} {:<14} {}", self.name(), self.step, self.detail)
    }
}

enum_names! {
    /// The kind of a line of the timeline.
    Entry, "timeline entry" {
        /// The saga started.
        SagaStarted = "SAGA_STARTED",
        /// A step's command became outstanding.
        StepStarted = "STEP_STARTED",
        /// An undo's command became outstanding.
        UndoStarted = "UNDO_STARTED",
        /// A step in the saga's own database is done.
        LocalStepDone = "LOCAL_STEP_DONE",
        /// An undo in the saga's own database is done.
        LocalUndoDone = "LOCAL_UNDO_DONE",
        /// The step leaves nothing behind.
        NothingToUndo = "NOTHING_TO_UNDO",
        /// The step took effect.
        StepSucceeded = "STEP_SUCCEEDED",
        /// The step is known to have left no effect.
        StepRefused = "STEP_REFUSED",
        /// It is unknown whether the step took effect, and its outcome is no longer awaited.
        StepUnknown = "STEP_UNKNOWN",
        /// The undo is done.
        UndoSucceeded = "UNDO_SUCCEEDED",
        /// The saga was cancelled.
        CancelRequested = "CANCEL_REQUESTED",
        /// The saga compensates from here on.
        TurnedBack = "TURNED_BACK",
        /// The wait for the outstanding command has a new reason.
        Waiting = "WAITING",
        /// The outstanding command was sent again.
        AskedAgain = "ASKED_AGAIN",
        /// An operator must act.
        Stuck = "STUCK",
        /// An operator need no longer act.
        Unstuck = "UNSTUCK",
        /// An outcome arrived for a command that is not outstanding, and was ignored.
        LateOutcome = "LATE_OUTCOME",
        /// An engine resumed the saga, which was orphaned.
        Resumed = "RESUMED",
        /// A participant had a higher epoch than the saga.
        EpochRaised = "EPOCH_RAISED",
        /// An operator had the outstanding command sent.
        Retried = "RETRIED",
        /// An operator closed the saga.
        ClosedByHand = "CLOSED_BY_HAND",
        /// Every step is done.
        Completed = "COMPLETED",
        /// Everything is undone, unless the detail names skipped undos.
        Compensated = "COMPENSATED",
    }
}
