//! The inputs of a saga, and how it judges them.

use crate::{enum_names::enum_names, instance::Failure};

/// A saga is stuck for this reason when its outstanding command's budget is spent.
pub const TIME_IS_UP: &str = "TIME_IS_UP";
/// A saga is stuck, or compensates, for this reason after too many consecutive sends without an ack.
pub const NO_ACK: &str = "NO_ACK";
/// A saga is stuck, or compensates, for this reason when the participant rejects its command.
pub const COMMAND_REJECTED: &str = "COMMAND_REJECTED";
/// A saga is stuck for this reason when the participant says that the step was undone, and this saga did not undo it.
/// One of the databases was restored from a backup. An operator must decide; no timeout does.
pub const RESTORED: &str = "RESTORED";
/// A saga is stuck for this reason while it [may have gone on](crate::Saved::behind) in the time that a restore has lost.
pub const MAY_BE_BEHIND: &str = "MAY_BE_BEHIND";
/// This is the detail of the timeline's line `RESUMED` from which on a saga is no longer [behind](crate::Saved::behind).
pub const CAUGHT_UP: &str = "CAUGHT_UP";
/// A saga waits for this reason while the participant has the command and no outcome yet.
pub const OUTCOME_PENDING: &str = "OUTCOME_PENDING";
/// A saga waits for this reason at a [delay](crate::Step::delay), which ends with the saga's timer.
pub const DELAY: &str = "DELAY";
/// A saga waits for this reason at a [wait](crate::Step::wait), which ends with a decision or with the saga's timer.
pub const DECISION: &str = "DECISION";
/// A saga waits for this reason while the participant has queued the command behind others. That time is not spent from
/// the step's budget.
pub const CALL_QUEUED: &str = "CALL_QUEUED";
/// A participant reports this in place of [`CALL_QUEUED`] if its queue is durable, and it will wake the saga. The saga
/// then sleeps, and asks only every [`cap_elsewhere`](crate::Timing::cap_elsewhere).
pub const CALL_STORED: &str = "CALL_STORED";
/// A participant reports this in place of [`CALL_STORED`] if another system keeps answering "not now". The saga is then
/// flagged as stuck too.
pub const CALL_PUT_OFF: &str = "CALL_PUT_OFF";

/// An event that advances a saga.
#[derive(Clone, Debug)]
pub enum Input<R> {
    /// A participant has sent an event about a command. [`Reply::verdict`](crate::Reply::verdict) says whether it is
    /// the outcome. The decision for a [wait](crate::Step::wait) has this form too.
    Outcome {
        /// The command that the event names.
        command_id: String,
        /// The participant's reply.
        reply: R,
    },
    /// The participant has acknowledged the command. An engine need not report the ack of a first send.
    Acked {
        /// The id of the command that was acknowledged.
        command_id: String,
    },
    /// A send ended without an ack.
    SendFailed {
        /// The id of the command that was sent.
        command_id: String,
        /// The way in which the send failed.
        kind: SendFailure,
    },
    /// The participant has rejected the command, because it has seen a higher epoch of this saga.
    StaleEpoch {
        /// The id of the rejected command.
        command_id: String,
        /// The highest epoch that the participant has seen.
        highest: i64,
    },
    /// The participant says that the forward step was undone before the command came.
    AlreadyUndone {
        /// The id of the rejected command.
        command_id: String,
    },
    /// The saga's timer, [`Instance::next_action_at`](crate::Instance::next_action_at), may be due.
    Timer,
    /// This engine resumes the saga, which was orphaned.
    Resume,
    /// A customer or an operator wants the saga compensated, if that is still possible.
    Cancel(Failure),
    /// An operator wants the outstanding command sent now, by this engine only.
    Retry {
        /// The operator's name, which is recorded in the timeline.
        actor: String,
    },
    /// An operator closes a stuck saga manually.
    Close(Closing),
}

impl<R> Input<R> {
    /// Returns the same input, with its reply converted by `read`.
    ///
    /// # Errors
    /// Returns the error of `read`.
    pub fn try_map<Q, E>(self, read: impl FnOnce(R) -> Result<Q, E>) -> Result<Input<Q>, E> {
        Ok(match self {
            Self::Outcome { command_id, reply } => Input::Outcome {
                command_id,
                reply: read(reply)?,
            },
            Self::Acked { command_id } => Input::Acked { command_id },
            Self::SendFailed { command_id, kind } => Input::SendFailed { command_id, kind },
            Self::StaleEpoch {
                command_id,
                highest,
            } => Input::StaleEpoch {
                command_id,
                highest,
            },
            Self::AlreadyUndone { command_id } => Input::AlreadyUndone { command_id },
            Self::Timer => Input::Timer,
            Self::Resume => Input::Resume,
            Self::Cancel(failure) => Input::Cancel(failure),
            Self::Retry { actor } => Input::Retry { actor },
            Self::Close(closing) => Input::Close(closing),
        })
    }
}

/// Why a send ended without an ack. None of these proves that the command did not arrive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SendFailure {
    /// The call failed, for example because its deadline was exceeded or it was cancelled. The saga sends again.
    NoAck,
    /// No connection could be made. The saga sends again soon, and does not count the attempt.
    CannotConnect,
    /// The participant returned an error that sending again will not change, for example an invalid argument.
    Rejected(String),
}

/// How an operator closes a saga that would stay stuck. Commands that are still open are not sent any more:
/// the operator has made sure of what they would have done.
#[derive(Clone, Debug, PartialEq)]
pub struct Closing {
    /// The operator who closes the saga. The name is recorded in the timeline.
    pub actor: String,
    /// The reason for closing. It also becomes the saga's failure, if the saga is closed as undone and had none.
    pub why: Failure,
    /// Whether the saga ends as done or as undone.
    pub end: EndState,
}

enum_names! {
    /// How the saga's subject ends when an operator closes the saga. What is left to do in the saga's own
    /// database is done in the same transaction, so that it agrees.
    EndState, "end state" {
        /// The saga ends as if every step were done.
        Done = "DONE",
        /// The saga ends as if everything were undone.
        Undone = "UNDONE",
    }
}

/// How a saga takes an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// The input changed the saga.
    Applied,
    /// The input is an outcome of a command that is not outstanding. It is recorded in the timeline, and otherwise
    /// ignored.
    Late,
    /// The input is an outcome of a command that this saga has yet to send: its database was restored from a backup. Do
    /// not record it as seen: when the saga sends the command, the outcome comes again.
    Early,
    /// The input no longer matters, and nothing changed.
    Ignored,
    /// The input is a cancel after the pivot was saved as outstanding, or a request to close a saga as undone after its
    /// pivot succeeded.
    TooLate,
    /// The input is a request to close a saga that is not stuck and may still finish, to skip a step that cannot be
    /// skipped now, or to undo a saga that is [behind](crate::Saved::behind).
    TooEarly,
}
