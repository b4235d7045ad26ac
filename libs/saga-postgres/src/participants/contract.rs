//! The trait to implement for a kind of saga: how its commands are sent, its outcomes read, its local steps run.

use std::{collections::BTreeMap, error::Error, fmt, future::Future, time::Instant};

use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::{Direction, Saga};
use tracing::{Instrument as _, Span};
use uuid::Uuid;

/// A boxed error of any type.
pub type BoxError = Box<dyn Error + Send + Sync + 'static>;

/// Sends commands, reads outcomes, and runs the steps in the saga's own database.
pub trait Participants<S: Saga>: Send + Sync + 'static {
    /// Sends one command. The engine calls it after the commit that saved it, never inside a transaction, and possibly
    /// several times for the same command. Give the call a deadline of its own: after
    /// [`send_timeout`](crate::EngineOptions::send_timeout) it is dropped and counts as one without an ack.
    fn send(
        &self,
        command: Outgoing<S::Command>,
    ) -> impl Future<Output = Result<Ack, SendError>> + Send;

    /// Parses an outcome into the saga's reply. With the saga's data, it can check that the outcome is about the same
    /// things.
    ///
    /// # Errors
    /// The outcome can never be read, so the message belongs with the dead letters.
    fn read(&self, outcome: &OutcomeEvent, data: &S::Data) -> Result<S::Reply, ReadError>;

    /// Returns what to keep of the reply of a step that has succeeded. [`admin::results`](crate::admin::results)
    /// returns it by the step's name, from the transaction that applies the reply on.
    fn result_of(&self, _reply: &S::Reply) -> Option<Value> {
        None
    }

    /// Returns what to store of a step's command and its undo when the step starts. This is for `tercet-sdk`.
    #[doc(hidden)]
    fn arguments_of(&self, _step: &S::Command, _undo: &S::Command) -> Option<Value> {
        None
    }

    /// Returns whether this participant is another service, whose results may have fields that the saga ignores.
    fn is_separate(&self, _participant: &str) -> bool {
        true
    }

    /// Returns the name of the participant that gets this command, for an [`Outline`](crate::Outline).
    fn participant_of(&self, _command: &S::Command) -> Option<&'static str> {
        None
    }

    /// Runs a local step inside the transaction that saves the transition. The saga's row is locked.
    fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &S::Data,
        local: S::Local,
    ) -> impl Future<Output = Result<(), BoxError>> + Send;

    /// Runs the local steps of all sagas that advance in one transaction, in this order. By default one after the
    /// other, with [`run_local`](Self::run_local). Implement it if one statement can change the rows of all.
    ///
    /// After an error, the transaction is rolled back, and each saga is advanced again in one of its own.
    fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, S>>,
    ) -> impl Future<Output = Result<OnCommit, BoxError>> + Send {
        async move {
            for step in steps {
                let run = self.run_local(conn, step.saga, step.data, step.local);
                run.instrument(step.span.clone()).await?;
            }
            Ok(OnCommit::default())
        }
    }

    /// The engine calls this in the transaction that flags a saga as stuck, or gives it a new reason. It is the place
    /// to write an event to an outbox. The saga's row is locked.
    fn stuck(
        &self,
        _conn: &mut PgConnection,
        _stuck: &Stuck,
    ) -> impl Future<Output = Result<OnCommit, BoxError>> + Send {
        async { Ok(OnCommit::default()) }
    }

    /// The engine calls this in the transaction in which a saga leaves a step without the outcome of its command or its
    /// undo: an operator skips it or closes the saga, or it is given up and has no undo. The saga's row is locked.
    fn abandoned(
        &self,
        _conn: &mut PgConnection,
        _step: &Abandoned,
    ) -> impl Future<Output = Result<OnCommit, BoxError>> + Send {
        async { Ok(OnCommit::default()) }
    }

    /// Returns the span for the saga's log lines and its trace where there is no caller's span. The `occasion` is
    /// `timer`, `resume`, or `answer` (to a command).
    fn span(&self, _saga: &SagaRef, _occasion: &'static str) -> Span {
        Span::none()
    }

    /// The engine calls this after a transaction with a local step has committed, for example to wake a relay. A crash
    /// may prevent the call, so nothing may depend on it.
    fn committed(&self) {}
}

/// Identifies a saga, its subject and its trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SagaRef {
    /// The saga's id.
    pub saga_id: Uuid,
    /// The id of what the saga is about, for example an order.
    pub subject_id: Uuid,
    /// The W3C trace context that the saga continues.
    pub traceparent: Option<String>,
}

impl SagaRef {
    /// Creates the reference for a new saga about this subject, with a new id and without a trace.
    pub fn new(subject_id: Uuid) -> Self {
        Self {
            saga_id: Uuid::now_v7(),
            subject_id,
            traceparent: None,
        }
    }
}

/// A saga that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stuck {
    /// The saga that is stuck.
    pub saga: SagaRef,
    /// The name of the saga's definition, which is [`Saga::NAME`] by default.
    pub kind: String,
    /// The step at which the saga is stuck.
    pub step: String,
    /// The reason why the saga is stuck, in `UPPER_SNAKE` case.
    pub reason: String,
}

/// A step whose command may still be open at its participant.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Abandoned {
    /// The saga that has left the step.
    pub saga_id: Uuid,
    /// The step's name.
    pub step: &'static str,
    /// The participant that gets the step's command, if [`Participants::participant_of`] names one.
    pub participant: Option<&'static str>,
}

/// A local step to be run, with its saga.
pub struct LocalStep<'a, S: Saga> {
    /// The saga that the step belongs to. Its row is locked.
    pub saga: &'a SagaRef,
    /// The saga's data.
    pub data: &'a S::Data,
    /// The action to run in the saga's own database.
    pub local: S::Local,
    /// The span of the outcome, call or timer that caused the step.
    pub span: &'a Span,
}

impl<S: Saga> fmt::Debug for LocalStep<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalStep")
            .field("saga", self.saga)
            .field("local", &self.local)
            .finish_non_exhaustive()
    }
}

/// The work that [`Participants::run_local_all`] leaves for after the commit, for example events to be handed to a
/// relay. After a rollback or a crash it is not run. The default does nothing.
#[derive(Default)]
pub struct OnCommit(Option<Box<dyn FnOnce() + Send + Sync>>);

impl OnCommit {
    /// Wraps an `action` to run after the commit. It must not block.
    pub fn new(action: impl FnOnce() + Send + Sync + 'static) -> Self {
        Self(Some(Box::new(action)))
    }

    /// This action, and then `next`.
    pub(crate) fn then(self, next: Self) -> Self {
        Self::new(|| {
            self.run();
            next.run();
        })
    }

    pub(crate) fn run(self) {
        if let Some(action) = self.0 {
            action();
        }
    }
}

impl fmt::Debug for OnCommit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OnCommit").finish_non_exhaustive()
    }
}

/// A command to be sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Outgoing<C> {
    /// The saga that sends the command.
    pub saga_id: Uuid,
    /// The saga's subject.
    pub subject_id: Uuid,
    /// The idempotency key: the same for every send of this command.
    pub command_id: String,
    /// The step's name.
    pub step: &'static str,
    /// Whether the step is done or undone.
    pub direction: Direction,
    /// The saga's epoch, which the command carries as its fencing token.
    pub epoch: i64,
    /// The W3C trace context that the saga continues.
    pub traceparent: Option<String>,
    /// Up to the pivot, this is the saga's [deadline](Saga::DEADLINE). A participant that has not begun the work by then
    /// may refuse it.
    pub begin_by: Option<Instant>,
    /// Whether the saga has sent this command before.
    pub is_repeat: bool,
    /// Whether the saga [may be behind](tercet_saga::Saved::behind).
    pub is_behind: bool,
    /// The command itself.
    pub command: C,
}

/// A participant's event about a command: from a topic, or stored by the participant and returned with an
/// ack. It counts once, by whichever way it comes first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutcomeEvent {
    /// The event's id, by which the inbox recognises a duplicate.
    pub event_id: Uuid,
    /// The payload's type.
    pub event_type: String,
    /// The saga that the event names.
    pub saga_id: Uuid,
    /// The command that the event names, not the one whose ack returned it.
    pub command_id: String,
    /// The event's body.
    pub payload: Vec<u8>,
    /// The event's own headers.
    pub headers: BTreeMap<String, String>,
}

/// A participant's answer to a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ack {
    /// The command is new to the participant. Its outcome will come as an event.
    Accepted,
    /// The command was accepted before, and is still in progress.
    InProgress,
    /// The command is finished, and this is the outcome. With the header `ce_outcome: info`, the command is still in
    /// progress, and the event says why.
    Decided(OutcomeEvent),
}

/// A send that ended without an ack. None of these proves that the command did not arrive.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The call failed or timed out. The saga sends the command again.
    #[error("no ack: {0}")]
    NoAck(String),
    /// The guard has admitted the command, and its handler has failed. The saga sends it again. Unlike a timeout, this
    /// proves that the command has no outcome.
    #[error("no ack: {0}")]
    HandlerFailed(String),
    /// The participant was not reached, or a proxy has answered in its place. The saga sends again soon, and does not count the attempt.
    #[error("cannot connect: {0}")]
    CannotConnect(String),
    /// The participant has rejected the command. Sending it again will not change the answer.
    #[error("rejected: {0}")]
    Rejected(String),
    /// The participant has a higher epoch of this saga.
    #[error("stale epoch: the saga is at epoch {highest}")]
    StaleEpoch {
        /// The participant's epoch.
        highest: i64,
    },
    /// The step was undone before this forward command came.
    #[error("the step was already undone")]
    AlreadyUndone,
}

/// The error for an outcome that can never be read.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub struct ReadError {
    /// A description of the problem.
    pub what: String,
    /// The underlying error, if there is one.
    #[source]
    pub source: Option<BoxError>,
}
