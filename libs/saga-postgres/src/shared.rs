//! The state that all parts of one engine share.

use std::{
    any::TypeId,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use sqlx::{PgPool, Row as _, postgres::PgRow};
use tercet_batching::{Batcher, Limits};
use tercet_saga::DefinitionId;
use tercet_statements::BatchPool;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use crate::{
    admission::Overloaded,
    error::Error,
    kind::{AfterCommit, Command, Kind},
    metrics::Metrics,
    options::EngineOptions,
    parking::Unreachable,
    participants::SagaRef,
    queue::Queue,
    row,
    sender::Answers,
    tasks::Tasks,
    window::Window,
};

/// In a batch, one locked saga must not delay the others for long.
pub(crate) const LOCK_TIMEOUT: Duration = Duration::from_millis(50);

pub(crate) struct Shared {
    pub(crate) pool: PgPool,
    /// For transitions.
    pub(crate) batches: BatchPool,
    /// The registry. A saga is run only by the definition that started it.
    pub(crate) kinds: Vec<Arc<dyn Kind>>,
    pub(crate) options: EngineOptions,
    pub(crate) tasks: Tasks,
    pub(crate) metrics: Metrics,
    /// Outcomes that arrive together share a transaction.
    pub(crate) outcomes: Batcher<Outcomes>,
    /// So do the other answers to commands.
    pub(crate) answers: Batcher<Answers>,
    pub(crate) queue: Queue<Queued>,
    window: Mutex<Window>,
    /// The window or the queue may have room again.
    pub(crate) room: Notify,
    unreachable: Mutex<Unreachable>,
    last_refusal: Mutex<Option<(Instant, Overloaded)>>,
    pub(crate) overload: watch::Sender<Option<Overloaded>>,
}

/// Delivers outcomes of different sagas in one transaction.
pub(crate) struct Outcomes;

/// A command that waits to be sent.
pub(crate) struct Queued {
    pub(crate) kind: Arc<dyn Kind>,
    pub(crate) saga: SagaRef,
    pub(crate) command: Command,
}

impl Shared {
    pub(crate) fn new(
        pool: PgPool,
        kinds: Vec<Arc<dyn Kind>>,
        options: EngineOptions,
        batch_connections: u32,
    ) -> Self {
        Self {
            queue: Queue::new(options.queue_max),
            tasks: Tasks::new(&pool, options.answer_timeout),
            batches: BatchPool::new(&pool, batch_connections),
            pool,
            kinds,
            options,
            metrics: Metrics::new(),
            outcomes: Batcher::new(Outcomes, Limits::default()),
            answers: Batcher::new(Answers, Limits::default()),
            window: Mutex::new(Window::new(Instant::now())),
            room: Notify::new(),
            unreachable: Mutex::default(),
            last_refusal: Mutex::default(),
            overload: watch::Sender::new(None),
        }
    }

    pub(crate) fn window(&self) -> MutexGuard<'_, Window> {
        lock(&self.window)
    }

    pub(crate) fn unreachable(&self) -> MutexGuard<'_, Unreachable> {
        lock(&self.unreachable)
    }

    pub(crate) fn last_refusal(&self) -> MutexGuard<'_, Option<(Instant, Overloaded)>> {
        lock(&self.last_refusal)
    }

    /// The registered definitions.
    pub(crate) fn definitions(&self) -> impl Iterator<Item = &DefinitionId> {
        self.kinds.iter().map(|kind| kind.definition())
    }

    /// Their kinds, each once however many versions it has.
    pub(crate) fn kind_names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.definitions().map(|it| it.kind.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// The definition that runs the saga of this row.
    pub(crate) fn kind_of(&self, row: &PgRow) -> Result<Arc<dyn Kind>, Error> {
        let started_by = row::definition(row)?;
        let kind = self
            .kinds
            .iter()
            .find(|kind| *kind.definition() == started_by);
        let saga_id = row.try_get("id")?;
        kind.cloned()
            .ok_or_else(|| Error::unknown_definition(saga_id, &started_by))
    }

    /// The definition of that [`Saga`](tercet_saga::Saga) type.
    pub(crate) fn kind_for(&self, saga_type: TypeId) -> Option<Arc<dyn Kind>> {
        self.kinds.iter().find(|kind| kind.is(saga_type)).cloned()
    }

    /// Does what a committed transition asked for. Never blocks: a command that does not fit in the queue
    /// is sent by the saga's timer.
    pub(crate) fn follow_up(&self, after_commit: AfterCommit) {
        self.move_in_window(&after_commit);
        let AfterCommit {
            kind,
            saga,
            ran_local_steps,
            on_commit,
            command,
            is_start,
            finished,
            ..
        } = after_commit;
        if let Some((status, age)) = finished {
            self.metrics.finished(&kind.definition().kind, status, age);
        }
        if ran_local_steps {
            on_commit.run();
            kind.committed();
        }
        let Some(command) = command else { return };
        let queued = Queued {
            kind,
            saga,
            command,
        };
        if let Some(Queued { command, .. }) = self.queue.push(queued, is_start) {
            tracing::warn!(
                tercet.command.id = command.id,
                "queue is full: command not sent, will retry"
            );
        }
    }

    fn move_in_window(&self, moved: &AfterCommit) {
        let (now, saga_id) = (Instant::now(), moved.saga.saga_id);
        let mut window = self.window();
        if let Some(command) = &moved.command {
            window.enter(now, saga_id, command.step, moved.is_start);
        }
        if moved.finished.is_some() {
            window.finished(now, saga_id);
            self.room.notify_waiters();
        }
        if let Some(step) = &moved.answered {
            window.answered(now, step);
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
