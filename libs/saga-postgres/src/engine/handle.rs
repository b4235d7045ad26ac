//! The engine as a program has it: it runs it, and passes outcomes and cancellations to it.

use std::{fmt, marker::PhantomData, sync::Arc};

use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::{DefinitionId, Failure, Input, Judgement, Saga};
use tokio::{
    sync::{broadcast, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;
use tracing::Span;
use uuid::Uuid;

use crate::{
    admission::{Admission, AdmissionLimits, Overloaded},
    delivery::Delivery,
    error::Error,
    participants::{OutcomeEvent, Participants},
    parts::Parts,
    registry::{AfterCommit, Registry},
    store::{self, Asking, KeptDecision},
    transitions::{Outcomes, Transitions},
    watchers::Watch,
};

/// Runs the sagas of one database: all kinds that are registered with it. Cheap to clone.
///
/// `Engine`, without type arguments, is made by [`builder`](Engine::builder) and runs any number of kinds.
/// `Engine<S, P>` is made by [`new`](Engine::new) and runs one, so that `start` needs no type.
pub struct Engine<S = AnyKind, P = AnyKind> {
    pub(super) parts: Arc<Parts>,
    pub(super) kind: PhantomData<fn() -> (S, P)>,
}

/// This type stands in the place of a saga type, and means any kind that is registered with the engine.
#[derive(Clone, Copy, Debug)]
pub enum AnyKind {}

/// The work that is left once the caller's transaction has committed: pass it to [`Engine::follow_up`]. After a
/// rollback, drop it.
#[must_use = "pass it to Engine::follow_up after the commit"]
pub struct FollowUp<S = AnyKind> {
    after_commit: AfterCommit,
    kind: PhantomData<fn() -> S>,
}

// It is only ever consumed, so no caller sees it after a panic.
impl<S> std::panic::UnwindSafe for FollowUp<S> {}
impl<S> std::panic::RefUnwindSafe for FollowUp<S> {}

impl<S: Saga, P: Participants<S>> Engine<S, P> {
    /// Returns the name, version and hash of the steps that this engine runs.
    pub fn definition(&self) -> &DefinitionId {
        static NONE: DefinitionId = DefinitionId {
            kind: String::new(),
            version: 0,
            hash: String::new(),
        };
        self.registry().definitions().next().unwrap_or(&NONE) // `new` registers it
    }
}

/// These methods work for every kind of saga.
impl<S, P> Engine<S, P> {
    pub(super) fn registry(&self) -> &Registry {
        &self.parts.transitions.registry
    }

    /// Stores the hash of each registered definition's steps, or compares it with the stored one. Call it
    /// before [`run`](Self::run): otherwise changed steps could continue sagas that the old ones started. It also
    /// warns of live sagas whose version is not registered, and tries those again whose rows could not be read.
    ///
    /// # Errors
    /// Returns [`Error::StepsChanged`] if a version's steps differ from the stored ones. Raise [`Saga::VERSION`], and
    /// register the old steps beside the new ones.
    pub async fn register(&self) -> Result<(), Error> {
        let parts = Arc::clone(&self.parts);
        let register = async move {
            for definition in parts.transitions.registry.definitions() {
                store::register(&parts.pool, definition).await?;
            }
            parts.timers.take_over().await
        };
        self.parts.tasks.transaction(register).await
    }

    /// Sends commands, fires timers and resumes orphaned sagas until `shutdown`; then finishes what is in
    /// progress, and sends queued commands for up to 2 s. The rest are sent by their timers, in any process.
    ///
    /// While the database is unavailable it keeps trying.
    ///
    /// # Errors
    /// This method returns no error at present.
    pub async fn run(&self, shutdown: CancellationToken) -> Result<(), Error> {
        self.parts.run(&shutdown).await;
        Ok(())
    }

    /// Sends the queued commands, and those that their answers cause, until none is left. A saga whose
    /// participants answer with outcomes is finished then. For tests and scripts, instead of
    /// [`run`](Self::run): it fires no timer.
    pub async fn drain(&self) {
        self.parts.sender.drain().await;
    }

    /// Asks whether a new saga could be finished soon. Call it before the transaction that starts one: it costs no
    /// query. Nothing is refused without this call, so work that must not wait, such as a cancellation, leaves it out.
    ///
    /// # Errors
    /// The engine is overloaded, or its backlog is full. An outage alone is no reason.
    pub fn admit(&self) -> Result<Admission, Overloaded> {
        self.parts.gate.admit()
    }

    /// Replaces the default limits of [`admit`](Self::admit).
    pub fn set_admission_limits(&self, limits: AdmissionLimits) {
        self.parts.gate.window().limits = limits;
    }

    /// Returns a receiver that has the last refusal of [`admit`](Self::admit) for five seconds. It is updated while
    /// [`run`](Self::run) runs.
    pub fn overload(&self) -> watch::Receiver<Option<Overloaded>> {
        self.parts.gate.overload.subscribe()
    }

    /// Subscribes to the subjects of the sagas that this engine finishes or puts to sleep, each right after the commit.
    /// Use it to answer a waiting client sooner, and poll as well: another engine may move the saga, and a receiver
    /// that lags misses some.
    pub fn settled_subjects(&self) -> broadcast::Receiver<Uuid> {
        self.parts.transitions.settled.subscribe()
    }

    /// Watches the saga with this id or this subject, as [`settled_subjects`](Self::settled_subjects) does for all.
    /// Call it before you read the saga, so that no commit falls between the two.
    pub fn watch(&self, id: Uuid) -> Watch {
        self.parts.transitions.watchers.add(id)
    }

    /// Returns whether this engine has lately queued a command of this saga, and has not seen it settle. It costs no
    /// query.
    pub fn is_moving(&self, saga_id: Uuid) -> bool {
        self.parts.gate.window().has(saga_id)
    }

    /// Compensates a saga in the caller's transaction, if that is still possible: see the judgement. Locks
    /// the saga's row; the caller locks its subject afterwards, never before.
    ///
    /// # Errors
    /// There is no such saga, or its row cannot be run here.
    pub async fn cancel(
        &self,
        conn: &mut PgConnection,
        saga_id: Uuid,
        failure: Failure,
    ) -> Result<(Judgement, FollowUp<S>), Error> {
        let row = Transitions::lock(conn, saga_id).await?;
        let cancel = Input::Cancel(failure);
        let (judgement, after_commit) = self.parts.transitions.advance(conn, row, cancel).await?;
        Ok((judgement, FollowUp::new(after_commit)))
    }

    /// Decides the saga's [wait](tercet_saga::Step::wait) `step` in the caller's transaction, and locks the saga's row.
    /// [`Participants::read`] gets the decision as an outcome with this type and JSON body.
    ///
    /// The first decision for a step counts. The judgement is [`Judgement::Applied`] if the step has this decision,
    /// from this call or an earlier one. It is [`Judgement::Early`] if the decision is stored until the saga reaches
    /// that step, and otherwise [`Judgement::Late`]. A refusal is [`Judgement::TooEarly`] while the saga is
    /// [behind](tercet_saga::Saved::behind). Commit after each of them.
    ///
    /// # Errors
    /// There is no such saga, its row cannot be run here, or the step [cannot take](Error::Undecidable) this decision.
    pub async fn decide(
        &self,
        conn: &mut PgConnection,
        saga_id: Uuid,
        step: &str,
        event_type: &str,
        body: &Value,
    ) -> Result<(Judgement, Option<FollowUp<S>>), Error> {
        let decision = KeptDecision {
            step: step.to_owned(),
            event_type: event_type.to_owned(),
            body: body.clone(),
        };
        let row = Transitions::lock(conn, saga_id).await?;
        let (judgement, after_commit) = self.parts.transitions.decide(conn, row, &decision).await?;
        Ok((judgement, after_commit.map(FollowUp::new)))
    }

    /// Does what a committed transaction asked for. Never blocks: a command that does not fit in the queue
    /// is sent by the saga's timer.
    pub fn follow_up(&self, follow_up: FollowUp<S>) {
        self.parts.transitions.follow_up(follow_up.after_commit);
    }

    /// Delivers an outcome to its saga, of any kind: inbox row, transition and local steps are one
    /// transaction, shared with other outcomes that wait at this moment. The next command is sent after the
    /// commit. If this engine cannot run the saga, it makes it due, so that one that can asks for the outcome again.
    ///
    /// # Errors
    /// Try again after a [transient](Error::is_transient) error. An outcome that is [`Error::Unreadable`] can never be
    /// delivered.
    pub async fn outcome(&self, outcome: OutcomeEvent) -> Result<Delivery, Error> {
        self.deliver(&self.parts.outcomes, outcome).await
    }

    /// Delivers an outcome as [`outcome`](Self::outcome) does, but without an inbox row. This is for `tercet-sdk`, whose
    /// handlers in this process pass each outcome once, and wait for it at a shutdown.
    #[doc(hidden)]
    pub async fn own_outcome(&self, outcome: OutcomeEvent) -> Result<Delivery, Error> {
        self.deliver(&self.parts.own_outcomes, outcome).await
    }

    async fn deliver(&self, outcomes: &Outcomes, outcome: OutcomeEvent) -> Result<Delivery, Error> {
        self.parts.gate.window().event_arrived(Instant::now());
        let saga_id = outcome.saga_id;
        let command_id = outcome.command_id.clone();
        let delivery = outcomes.submit(outcome).await?;
        if matches!(delivery, Delivery::OtherSteps | Delivery::Unrunnable) {
            let parts = Arc::clone(&self.parts);
            let hand_over = async move { parts.timers.hand_over(saga_id, command_id).await };
            self.parts.tasks.transaction(hand_over).await?;
        }
        Ok(delivery)
    }

    /// Applies outcomes of different sagas, each within its span, in the transaction of the participant that has just
    /// decided them. Locks the sagas' rows, and writes no inbox row.
    ///
    /// Returns what is left to do for each, in their order. That is `None` if its saga is not in this database, or this
    /// engine cannot run it. In the second case the saga is made due, so that another engine asks for the outcome.
    ///
    /// # Errors
    /// An outcome is unreadable, or a local step failed; the transaction must not commit.
    pub async fn outcomes_in(
        &self,
        conn: &mut PgConnection,
        outcomes: &[(OutcomeEvent, Span)],
    ) -> Result<Vec<Option<FollowUp<S>>>, Error> {
        self.parts.gate.window().event_arrived(Instant::now());
        let applied = self
            .parts
            .transitions
            .apply_directly(conn, outcomes)
            .await?;
        Ok(applied
            .into_iter()
            .map(|it| it.map(FollowUp::new))
            .collect())
    }

    /// Sends a saga's outstanding command again now, for example because an operator discarded the event with
    /// its outcome: the participant has stored that outcome. No effect if the command is not outstanding.
    ///
    /// # Errors
    /// The database is unavailable.
    pub async fn ask_now(&self, saga_id: Uuid, command_id: &str) -> Result<(), Error> {
        let parts = Arc::clone(&self.parts);
        let command_id = command_id.to_owned();
        let ask = async move {
            parts
                .timers
                .ask_now(saga_id, &command_id, Asking::Once)
                .await
        };
        self.parts.tasks.transaction(ask).await.map(drop)
    }

    /// Fires the timers that are due, a page at a time, and returns how many it read. If two engines
    /// fire the same timer, the second has no effect: it finds the row locked, or the timer moved.
    ///
    /// # Errors
    /// The database is unavailable.
    pub async fn fire_due_timers(&self) -> Result<usize, Error> {
        let parts = Arc::clone(&self.parts);
        let fire = async move { parts.timers.fire_timers(None).await };
        self.parts.tasks.run(fire).await
    }

    /// Resumes orphaned sagas, those whose timer is missing or long overdue, under a higher epoch. Returns
    /// how many. Goes through all of them, a page at a time.
    ///
    /// # Errors
    /// The database is unavailable.
    pub async fn resume_idle(&self) -> Result<usize, Error> {
        let parts = Arc::clone(&self.parts);
        let resume = async move { parts.timers.resume_orphaned(None).await };
        self.parts.tasks.run(resume).await
    }
}

impl<S, P> Clone for Engine<S, P> {
    fn clone(&self) -> Self {
        Self {
            parts: Arc::clone(&self.parts),
            kind: PhantomData,
        }
    }
}

impl<S, P> fmt::Debug for Engine<S, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let definitions: Vec<_> = self.registry().definitions().collect();
        f.debug_struct("Engine")
            .field("definitions", &definitions)
            .field("options", &self.parts.timers.options)
            .finish_non_exhaustive()
    }
}

impl<S> FollowUp<S> {
    pub(super) fn new(after_commit: AfterCommit) -> Self {
        Self {
            after_commit,
            kind: PhantomData,
        }
    }
}

impl<S> fmt::Debug for FollowUp<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FollowUp")
            .field("saga", &self.after_commit.saga)
            .field("command", &self.after_commit.command)
            .finish_non_exhaustive()
    }
}
