//! A saga definition with its participants. For the engine it is a [`Kind`], without its types, so that
//! one engine runs all of them.

use std::{
    any::{Any, TypeId},
    fmt,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::{DefinitionId, Direction, Input, Judgement, Status, Timing};
use tracing::Span;

use crate::{
    error::Error,
    outline::Outline,
    participants::{Abandoned, Ack, BoxError, OnCommit, OutcomeEvent, SagaRef, SendError, Stuck},
    store::{KeptDecision, SagaRow, Save},
};

/// A registered definition. The row of a saga says which one runs it.
pub(crate) trait Kind: Send + Sync {
    fn definition(&self) -> &DefinitionId;

    fn timing(&self) -> &Timing;

    fn is_delay(&self, step: &str) -> bool;

    /// The steps at which a saga may sleep for days.
    fn sleeping_steps(&self) -> Vec<&'static str>;

    fn needs_timeline(&self, row: &SagaRow) -> bool;

    /// [`Saga::LONG_WAITS`](tercet_saga::Saga::LONG_WAITS).
    fn long_waits(&self) -> &'static [&'static str];

    /// Whether this is the definition of that `Saga` type.
    fn is(&self, saga_type: TypeId) -> bool;

    /// The first transition of a saga, and its data as JSON. `data` is `Saga::Data` of the type that
    /// [`is`](Self::is) accepts.
    fn start(
        self: Arc<Self>,
        saga: SagaRef,
        data: Box<dyn Any + Send>,
    ) -> Result<(Change, Value), Error>;

    /// The transition by `input` of the saga of this row. Changes nothing yet.
    fn advance(self: Arc<Self>, row: SagaRow, input: Input<&OutcomeEvent>)
    -> Result<Change, Error>;

    /// The transition of an operator's skip. Changes nothing yet.
    fn skip(self: Arc<Self>, row: SagaRow, actor: &str) -> Result<Change, Error>;

    /// The transition of a decision for a wait. Changes nothing yet.
    fn decide(self: Arc<Self>, row: SagaRow, decision: &KeptDecision) -> Result<Change, Error>;

    fn outline(&self, row: SagaRow) -> Result<Outline, Error>;

    /// Runs local steps of this kind, in the transaction that saves their transitions.
    fn run_local_steps<'a>(
        &'a self,
        conn: &'a mut PgConnection,
        steps: Vec<LocalSteps>,
    ) -> BoxFuture<'a, Result<OnCommit, BoxError>>;

    fn report<'a>(
        &'a self,
        conn: &'a mut PgConnection,
        report: &'a Report,
    ) -> BoxFuture<'a, Result<OnCommit, BoxError>>;

    /// [`Participants::span`](crate::Participants::span).
    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span;

    /// [`Participants::committed`](crate::Participants::committed).
    fn committed(&self);
}

/// A transition: to be saved, then run in the same transaction, then followed up after the commit.
pub(crate) struct Change {
    pub(crate) judgement: Judgement,
    /// `None`: nothing changed.
    pub(crate) save: Option<Save>,
    /// [`LocalSteps::steps`].
    pub(crate) local_steps: Option<Box<dyn Any + Send>>,
    pub(crate) reports: Vec<Report>,
    pub(crate) after_commit: AfterCommit,
}

impl Change {
    pub(crate) fn turns_back(&self) -> bool {
        let mut log = self.save.iter().flat_map(|save| &save.log);
        log.any(|line| line.entry == tercet_saga::Entry::TurnedBack)
    }
}

/// What the [`Participants`](crate::Participants) learn in the transaction that saves a transition.
pub(crate) enum Report {
    /// It became stuck, or has a new reason.
    Stuck(Stuck),
    Abandoned(Abandoned),
}

/// The local steps of one transition, in order.
pub(crate) struct LocalSteps {
    pub(crate) saga: SagaRef,
    /// The caller's span.
    pub(crate) span: Span,
    /// `(S::Data, Vec<S::Local>)` of the kind's saga type.
    pub(crate) steps: Box<dyn Any + Send>,
}

/// The work that is left once a transition has committed.
#[expect(
    clippy::struct_excessive_bools,
    reason = "independent facts about a transition"
)]
pub(crate) struct AfterCommit {
    pub(crate) kind: Arc<dyn Kind>,
    pub(crate) saga: SagaRef,
    pub(crate) ran_local_steps: bool,
    /// Of the sagas whose local steps ran together, the first has it.
    pub(crate) on_commit: OnCommit,
    pub(crate) command: Option<Command>,
    /// The transition started the saga.
    pub(crate) is_start: bool,
    /// Whether it waited for a person before the transition, and after it.
    pub(crate) was_asleep: bool,
    pub(crate) is_asleep: bool,
    /// Its participant has queued its command behind others.
    pub(crate) is_queued: bool,
    /// The step whose outcome moved the saga.
    pub(crate) answered: Option<String>,
    /// How the saga finished, and how long after its start.
    pub(crate) finished: Option<(Status, Duration)>,
}

/// A saved command, ready to be sent.
pub(crate) struct Command {
    pub(crate) id: String,
    pub(crate) step: &'static str,
    pub(crate) direction: Direction,
    /// Sent before, according to the saga's row.
    pub(crate) again: bool,
    pub(crate) epoch: i64,
    /// The mutex only makes it `Sync`, for callers that borrow a [`FollowUp`](crate::FollowUp) in a task.
    pub(super) call: Mutex<Box<dyn Fn() -> Call + Send>>,
}

type Call = BoxFuture<'static, Result<Ack, SendError>>;

impl Command {
    /// A call to the participant.
    pub(crate) fn call(&self) -> Call {
        (self.call.lock().unwrap_or_else(PoisonError::into_inner))()
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Command")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
