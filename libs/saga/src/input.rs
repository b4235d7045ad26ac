//! The inputs of a saga, and how it judges them.

use crate::{enum_names::enum_names, instance::Failure};

/// `STUCK`: the outstanding command's budget is spent.
pub const TIME_IS_UP: &str = "TIME_IS_UP";
/// `STUCK`: too many consecutive sends without an ack. Also the failure of a saga that compensates for it.
pub const NO_ACK: &str = "NO_ACK";
/// `STUCK`: the participant rejects the command. Also the failure of a saga that compensates for it.
pub const COMMAND_REJECTED: &str = "COMMAND_REJECTED";
/// `STUCK`: the participant says that the step was undone, and this saga did not undo it: one of the
/// databases was restored from a backup. An operator must decide; no timeout does.
pub const RESTORED: &str = "RESTORED";
/// `WAITING`: the participant has the command and has no outcome yet.
pub const OUTCOME_PENDING: &str = "OUTCOME_PENDING";
/// `WAITING`: the step is a [delay](crate::Step::delay), which ends with the saga's timer.
pub const DELAY: &str = "DELAY";
/// `WAITING`: the participant has queued the command behind others. That time is not spent from the step's budget.
pub const CALL_QUEUED: &str = "CALL_QUEUED";

/// An event that advances a saga.
#[derive(Clone, Debug)]
pub enum Input<R> {
    /// A participant's event about a command. [`Reply::verdict`](crate::Reply::verdict) says whether it is
    /// the outcome.
    Outcome {
        /// The command that the event names.
        command_id: String,
        /// The participant's reply.
        reply: R,
    },
    /// The participant has the command. Not needed for a first send.
    Acked {
        /// The command.
        command_id: String,
    },
    /// A send ended without an ack.
    SendFailed {
        /// The command.
        command_id: String,
        /// How.
        kind: SendFailure,
    },
    /// The participant has a higher epoch.
    StaleEpoch {
        /// The command.
        command_id: String,
        /// The highest epoch that the participant has seen.
        highest: i64,
    },
    /// The participant says that the forward step was undone before the command came.
    AlreadyUndone {
        /// The command.
        command_id: String,
    },
    /// `next_action_at` may be due.
    Timer,
    /// This engine resumes the saga, which was orphaned.
    Resume,
    /// Compensate, if that is still possible: a customer's request, or an operator's.
    Cancel(Failure),
    /// An operator wants the outstanding command sent now, by this engine only.
    Retry {
        /// Who; recorded in the timeline.
        actor: String,
    },
    /// An operator closes a stuck saga manually.
    Close(Closing),
}

impl<R> Input<R> {
    /// The same input, its reply converted by `read`.
    ///
    /// # Errors
    /// Those of `read`.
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
    /// Unavailable, deadline exceeded, cancelled: send again.
    NoAck,
    /// No connection: send again soon; the attempt is not counted.
    CannotConnect,
    /// An error that sending again will not change, for example an invalid argument.
    Rejected(String),
}

/// How an operator closes a saga that would stay stuck. Commands that are still open are not sent any more:
/// the operator has made sure of what they would have done.
#[derive(Clone, Debug, PartialEq)]
pub struct Closing {
    /// Who closes it; recorded in the timeline.
    pub actor: String,
    /// Why. It is also the saga's failure, if it is closed as undone and had none.
    pub why: Failure,
    /// How it ends.
    pub end: EndState,
}

enum_names! {
    /// How the saga's subject ends when an operator closes the saga. What is left to do in the saga's own
    /// database is done in the same transaction, so that it agrees.
    EndState, "end state" {
        /// As if every step were done.
        Done = "DONE",
        /// As if everything were undone.
        Undone = "UNDONE",
    }
}

/// How a saga takes an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// It changed the saga.
    Applied,
    /// An outcome of a command that is not outstanding: recorded in the timeline, otherwise ignored.
    Late,
    /// An outcome of a command that this saga has yet to send: its database was restored from a backup. Do
    /// not record it as seen: when the saga sends the command, the outcome comes again.
    Early,
    /// It no longer matters: nothing changed.
    Ignored,
    /// A cancel after the pivot was saved as outstanding, or a request to close a saga as undone after its
    /// pivot succeeded.
    TooLate,
    /// A request to close a saga that is not stuck: it may still finish.
    TooEarly,
}
