//! Executes a saga's command once, however often it arrives. Read from top to bottom: [`Endpoint::submit`],
//! `run_transaction`, `execute`, [`Transaction::commit`].
//!
//! A saga sends a command again whenever it has no outcome, and it may send the undo while the command is still on its
//! way. So one transaction does all of this:
//!
//! 1. The guard admits the command. A repeat gets the stored outcome, if there is one yet, and is not executed. A
//!    command whose undo came first is rejected.
//! 2. The service's handler makes its changes.
//! 3. The outcome is stored in the outbox, for Kafka, and in the guard, for repeats.
//!
//! A crash before the commit leaves nothing, so the saga's next send is executed as the first. A crash after the commit
//! loses at most the ack: the relay still publishes the outcome, and the next send finds it in the guard.
//!
//! Commands that arrive together share that transaction; a single command is a batch of one.

use std::{fmt, mem, sync::Arc, time::Duration};

use sqlx::{PgConnection, PgPool, Postgres};
use tercet_batching::{Batch, Batcher, Job, Limits, detached};
use tercet_command_guard::{
    Admission, BackwardAdmission, CommandKey, DecidedCommand, Direction, Kept, KeptOutcome,
    admit_backward_all, admit_executed_in, admit_forward_all, keep_outcomes_in,
};
use tercet_outbox::{Appended, Enqueued, NewEvent, Wake, enqueue_in};
use tercet_statements::{BatchPool, Statement};
use uuid::Uuid;

use crate::{AdmittedCommand, Error, Event, FINAL, Handler, INFO, OpenCommand, Outcome};

/// These limits bound the time for which a batch keeps its locks.
const LIMITS: Limits = Limits {
    items_max: 128,
    bytes_max: 64 * 1024,
};
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);
/// Batches have this many connections beside the pool. Each handler usually runs one batch at a time.
const BATCH_CONNECTIONS: u32 = 4;

/// A service that executes the commands of sagas in its database, and publishes their outcomes to its topic. It is
/// cheap to clone.
#[derive(Debug, Clone)]
pub struct Participant {
    pool: BatchPool,
    wake: Wake,
    topic: Arc<str>,
    lock_timeout: Duration,
}

impl Participant {
    /// Creates a participant over the database of `pool`. `wake` belongs to the outbox relay of this process, which
    /// publishes the events to `topic`.
    ///
    /// Create it once: it opens up to four connections beside those of `pool`, as a [`BatchPool`].
    #[expect(clippy::needless_pass_by_value, reason = "a handle, like `wake`")]
    pub fn new(pool: PgPool, wake: Wake, topic: impl Into<String>) -> Self {
        Self {
            pool: BatchPool::new(&pool, BATCH_CONNECTIONS),
            wake,
            topic: topic.into().into(),
            lock_timeout: LOCK_TIMEOUT,
        }
    }

    /// Sets how many connections batches may open beside the pool. The default is four.
    #[must_use]
    pub fn with_batch_connections(mut self, pool: &PgPool, connections: u32) -> Self {
        self.pool = BatchPool::new(pool, connections);
        self
    }

    /// Sets how long a batch of several commands waits for a lock before each runs alone. The default is 50 ms.
    #[must_use]
    pub fn with_lock_timeout(mut self, lock_timeout: Duration) -> Self {
        self.lock_timeout = lock_timeout;
        self
    }

    /// Creates the endpoint for the commands of `handler`. Create it once: it forms the batches.
    pub fn endpoint<H: Handler>(&self, handler: H) -> Endpoint<H> {
        let participant = self.clone();
        let commands = Commands {
            participant,
            handler,
        };
        Endpoint(Batcher::new(commands, LIMITS))
    }

    /// Begins a transaction for this number of callers. Outside a handler, use it for a later outcome or any other
    /// event.
    pub async fn begin(&self, callers: usize) -> sqlx::Result<Transaction> {
        Ok(self.adopt(self.pool.begin(callers, self.lock_timeout).await?))
    }

    /// Wraps a transaction that has already begun. Use it in place of [`begin`](Self::begin) if you need other
    /// settings.
    pub fn adopt(&self, tx: sqlx::Transaction<'static, Postgres>) -> Transaction {
        Transaction {
            tx,
            participant: self.clone(),
            last_statement: Statement::new(),
            events: Vec::new(),
            outcomes: Vec::new(),
            unguarded: None,
            after_commit: Vec::new(),
        }
    }
}

/// The reply to a command.
#[derive(Debug, Clone, PartialEq)]
pub enum Ack {
    /// The command has arrived for the first time. Its outcome is published on Kafka.
    Accepted,
    /// The command has arrived before, and is not decided yet.
    InProgress,
    /// The command was decided before, with this outcome.
    Decided(Box<KeptOutcome>),
}

/// Receives the commands of one handler. It is cheap to clone.
pub struct Endpoint<H: Handler>(Batcher<Commands<H>>);

impl<H: Handler> Endpoint<H> {
    /// Executes the command unless the guard has seen it or its undo, and returns after the commit. The transaction
    /// finishes even if this future is dropped.
    pub async fn submit(&self, key: CommandKey, command: H::Command) -> Result<Ack, H::Error> {
        let batcher = self.0.clone();
        match detached(async move { batcher.submit((key, command)).await }).await {
            Some(Ok(ack)) => Ok(ack?),
            Some(Err(tercet_batching::Error::Failed(error))) => Err(error),
            Some(Err(tercet_batching::Error::Aborted)) | None => Err(Error::Aborted.into()),
        }
    }
}

struct Commands<H> {
    participant: Participant,
    handler: H,
}

type Submitted<H> = (CommandKey, <H as Handler>::Command);

/// A batch returns one ack for each command. An error here is the guard's rejection of that command, and does not fail
/// the batch.
type Acks = Vec<Result<Ack, Error>>;

impl<H: Handler> Batch for Commands<H> {
    type Item = Submitted<H>;
    type Key = Uuid;
    type Output = Result<Ack, Error>;
    type Error = H::Error;

    fn key(&self, (key, _): &Submitted<H>) -> Uuid {
        key.saga_id
    }

    fn bytes(&self, (_, command): &Submitted<H>) -> usize {
        self.handler.bytes(command)
    }

    /// Executes a batch in one transaction. After an error, the batcher runs each command again, alone.
    async fn run(&self, jobs: &[Job<Submitted<H>>]) -> Result<Acks, H::Error> {
        let error = match run_transaction(&self.participant, &self.handler, jobs).await {
            Ok(acks) => return Ok(acks),
            Err(error) => error,
        };
        let fallback = self.handler.fallback(&error).ok_or(error)?;
        run_transaction(&self.participant, &fallback, jobs).await
    }
}

/// Executes the commands and commits. The transaction of a repeated command is committed too, because it may have
/// raised the guard's epoch.
async fn run_transaction<H: Handler>(
    participant: &Participant,
    handler: &H,
    jobs: &[Job<Submitted<H>>],
) -> Result<Acks, H::Error> {
    let mut tx = participant.begin(jobs.len()).await?;
    let acks = execute(&mut tx, handler, jobs).await;
    tx.commit(H::CRASH_POINT, acks).await
}

/// Admits the commands, passes the fresh ones to the handler, and adds their outcomes to the transaction.
async fn execute<H: Handler>(
    tx: &mut Transaction,
    handler: &H,
    jobs: &[Job<Submitted<H>>],
) -> Result<Acks, H::Error> {
    let direction = handler.direction();
    let keys: Vec<&CommandKey> = jobs.iter().map(|job| &job.item.0).collect();
    let decisions = admit(tx.conn(), direction, &keys).await?;

    let mut fresh = Vec::new();
    let mut acks = Vec::with_capacity(jobs.len());
    for (job, decision) in jobs.iter().zip(decisions) {
        let (key, command) = &job.item;
        let call = AdmittedCommand {
            key,
            command,
            nothing_to_undo: decision.nothing_to_undo,
            span: &job.span,
            direction,
        };
        match decision.admission {
            Admission::Fresh => fresh.push(call),
            Admission::Open => handler.resume(tx, &call).await?,
            _ => {}
        }
        acks.push(ack(decision.admission));
    }
    if fresh.is_empty() {
        return Ok(acks);
    }

    let outcomes = handler.execute_all(tx, &fresh).await?;
    // A command without an outcome would stay open for ever.
    assert_eq!(outcomes.len(), fresh.len(), "one outcome for each command");
    for (call, outcome) in fresh.iter().zip(outcomes) {
        if let Outcome::Now(event) = outcome {
            call.span.in_scope(|| tx.finish(call.open_command(), event));
        }
    }
    Ok(acks)
}

fn ack(admission: Admission) -> Result<Ack, Error> {
    match admission {
        Admission::Fresh => Ok(Ack::Accepted),
        Admission::Open => Ok(Ack::InProgress),
        Admission::Decided(outcome) => Ok(Ack::Decided(Box::new(outcome))),
        Admission::Undone => Err(Error::AlreadyUndone),
        Admission::StaleEpoch { highest } => Err(Error::StaleEpoch { highest }),
    }
}

/// The guard's decision about one command, in the same form for both directions.
struct GuardDecision {
    admission: Admission,
    /// The handler gets this as [`AdmittedCommand::nothing_to_undo`].
    nothing_to_undo: bool,
}

impl From<Admission> for GuardDecision {
    fn from(admission: Admission) -> Self {
        Self {
            admission,
            nothing_to_undo: false,
        }
    }
}

/// Inserts the guards, which are the transaction's first locks, and returns the decision for each command.
async fn admit(
    conn: &mut PgConnection,
    direction: Direction,
    keys: &[&CommandKey],
) -> Result<Vec<GuardDecision>, Error> {
    if direction == Direction::Forward {
        let admissions = admit_forward_all(conn, keys).await?;
        return Ok(admissions.into_iter().map(GuardDecision::from).collect());
    }
    // This marks the forward commands as undone. For one that has not arrived, the mark is its tombstone.
    let admissions = admit_backward_all(conn, keys).await?;
    let decision = |undo| match undo {
        BackwardAdmission::Fresh { forward_ran } => Ok(GuardDecision {
            admission: Admission::Fresh,
            nothing_to_undo: !forward_ran,
        }),
        BackwardAdmission::Open => Ok(Admission::Open.into()),
        BackwardAdmission::Decided(outcome) => Ok(Admission::Decided(outcome).into()),
        // This fails the whole transaction, because a former owner's flag must be rolled back.
        BackwardAdmission::StaleEpoch { highest } => Err(Error::StaleEpoch { highest }),
    };
    admissions.into_iter().map(decision).collect()
}

/// A database transaction and its events. The events are stored by [`commit`](Self::commit), in the order in which
/// they were added. Each continues the trace of the span in which it was added.
pub struct Transaction {
    tx: sqlx::Transaction<'static, Postgres>,
    participant: Participant,
    last_statement: Statement,
    /// These events are appended to the outbox at the commit.
    events: Vec<NewEvent>,
    /// These outcomes are stored in their commands' guards at the commit.
    outcomes: Vec<(OpenCommand, KeptOutcome)>,
    /// The guard of this command is inserted at the commit.
    unguarded: Option<CommandKey>,
    after_commit: Vec<Box<dyn FnOnce() + Send>>,
}

impl Transaction {
    /// Returns the connection on which this transaction's statements run.
    pub fn conn(&mut self) -> &mut PgConnection {
        &mut self.tx
    }

    /// Admits commands of different sagas without an [`Endpoint`], and returns the answer for each. Execute those that
    /// are [`Ack::Accepted`] in this transaction.
    pub async fn admit(
        &mut self,
        direction: Direction,
        keys: &[&CommandKey],
    ) -> Result<Vec<Result<Ack, Error>>, Error> {
        let decisions = admit(self.conn(), direction, keys).await?;
        Ok(decisions
            .into_iter()
            .map(|decision| ack(decision.admission))
            .collect())
    }

    /// Admits the transaction's only command at the commit, with one write for its guard and its outcome. The commit
    /// fails unless that forward command is new, so it must have no effect outside this transaction.
    pub fn admit_at_commit(&mut self, key: CommandKey) {
        self.unguarded = Some(key);
    }

    /// Returns the statement that stores the events, just before the commit. A write whose result is not needed saves a
    /// round trip as a part of it. The aggregates of the events must be new, or locked before.
    pub fn last_statement(&mut self) -> &mut Statement {
        &mut self.last_statement
    }

    /// Adds the outcome of `command`. If it has one already, the commit fails.
    ///
    /// Outside a handler, call [`lock_step`](crate::lock_step) before you lock the aggregate: an undo locks in this
    /// order.
    pub fn finish(&mut self, command: OpenCommand, event: Event) {
        let message = command.reply(event, &self.participant.topic, FINAL);
        self.outcomes.push((command, copy_of(&message)));
        self.events.push(message);
    }

    /// Adds the outcome of `command` as [`finish`](Self::finish) does, but not to the outbox. Use it for a saga that
    /// gets the outcome in this same transaction. The guard still returns the outcome to repeats.
    pub fn finish_unpublished(&mut self, command: OpenCommand, event: Event) {
        let outcome = command.outcome(event);
        self.outcomes.push((command, outcome));
    }

    /// Adds an event that informs the saga about `command`, which stays open.
    pub fn report_progress(&mut self, command: &OpenCommand, event: Event) {
        let message = command.reply(event, &self.participant.topic, INFO);
        self.events.push(message);
    }

    /// Adds an event that replies to no command.
    pub fn publish(&mut self, event: Event) {
        let message = event.into_message(&self.participant.topic);
        self.events.push(message);
    }

    /// Runs `action` after the commit, and never after a rollback. A crash can lose it, so use it only to start
    /// work sooner that is also found in the database.
    pub fn after_commit(&mut self, action: impl FnOnce() + Send + 'static) {
        self.after_commit.push(Box::new(action));
    }

    /// Sends the last statement, commits at the crash point `name`, and hands the events over to the relay. If `result`
    /// is an error, it rolls back instead.
    pub async fn commit<T, E>(mut self, name: &'static str, result: Result<T, E>) -> Result<T, E>
    where
        E: From<Error> + From<sqlx::Error>,
    {
        let store = async {
            let value = result?;
            let events = self.send_last_statement().await?;
            Ok::<_, E>((value, events))
        };
        let stored = store.await;
        let (value, events) = tercet_crash_point::commit(name, self.tx, stored).await?;
        // After a crash here, the relay reads the events from the outbox.
        if !events.is_empty() {
            self.participant.wake.committed(events);
        }
        for action in self.after_commit {
            action();
        }
        Ok(value)
    }

    /// Appends the events to the outbox. Each outcome is also copied to its command's guard, which returns it to
    /// duplicates.
    async fn send_last_statement(&mut self) -> Result<Vec<Appended>, Error> {
        let mut statement = mem::take(&mut self.last_statement);
        let (events, outcomes) = (mem::take(&mut self.events), mem::take(&mut self.outcomes));
        let enqueued = (!events.is_empty())
            .then(|| enqueue_in(&mut statement, events))
            .transpose()?;
        let added_fields = enqueued.is_some().then_some(Enqueued::ADDED_FIELDS);
        let kept = match &self.unguarded {
            Some(key) => Some(admit_executed_in(
                &mut statement,
                key,
                outcomes.first().map(|(_, outcome)| outcome),
                added_fields,
            )),
            None => (!outcomes.is_empty()).then(|| keep(&mut statement, &outcomes, added_fields)),
        };
        let results = statement.execute(self.conn()).await?;
        if let Some(kept) = kept {
            kept.check(&results)?;
        }
        Ok(enqueued.map_or(Ok(Vec::new()), |enqueued| enqueued.appended(&results))?)
    }
}

fn copy_of(event: &NewEvent) -> KeptOutcome {
    KeptOutcome {
        event_id: event.event_id,
        event_type: event.event_type.clone(),
        payload: event.payload.clone(),
        headers: event.headers.clone(),
    }
}

fn keep(
    statement: &mut Statement,
    outcomes: &[(OpenCommand, KeptOutcome)],
    added_fields: Option<&'static str>,
) -> Kept {
    let decisions = outcomes.iter().map(|(command, outcome)| DecidedCommand {
        saga_id: command.saga_id,
        step: &command.step,
        direction: command.direction,
        outcome,
    });
    let decisions: Vec<DecidedCommand<'_>> = decisions.collect();
    keep_outcomes_in(statement, &decisions, added_fields)
}

impl<H: Handler> Clone for Endpoint<H> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<H: Handler> fmt::Debug for Endpoint<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Endpoint").field(&H::CRASH_POINT).finish()
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("events", &self.events)
            .finish_non_exhaustive()
    }
}
