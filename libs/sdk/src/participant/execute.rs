//! The transaction of a command. A handler that has only the database runs inside it.
//!
//! Usually the guard comes first, and says whether the handler may run. But a command's first send is almost always
//! new. So its handler runs first, and the guard is written once, with the outcome. If a repeat or the undo was faster,
//! that write fails, the effect is rolled back, and the command runs again in the usual order.

use std::sync::Arc;

use serde_json::Value;
use sqlx::PgConnection;
use tercet_batching::{Batch, Job};
use tercet_participant::{Ack, Direction, Transaction, lock_step};
use tercet_statements::solo::{Backend, Interrupted, Lock, Turn};
use tercet_work::sqlstate;
use tracing::Instrument as _;
use uuid::Uuid;

use super::{
    handler::{Named, OutsideCall, State},
    host::{Answer, Host, Lent, Route},
    request::{Follows, NoAck, Request, Response},
    rules::Next,
    store,
    system::{Caller, System},
};
use crate::{
    command::Reply,
    error::{Error, Result},
};

const CRASH_POINT: &str = "participant.execute";
/// The SQLSTATE of a write in a read-only transaction.
const READ_ONLY: &str = "25006";

/// An error in here is about one command, and does not fail the others.
pub(super) type Admitted = std::result::Result<Response, NoAck>;
/// A command whose handler must run, with the result of its step.
type Due<'a> = (&'a Job<Request>, Option<Value>);

/// Executes the commands of one name.
#[derive(Clone)]
pub(super) struct Executor {
    pub(super) named: Named,
    pub(super) host: Host,
    pub(super) state: State,
    /// If the handler calls another system.
    pub(super) system: Option<(Arc<System>, Arc<Caller>)>,
}

impl Batch for Executor {
    type Item = Request;
    type Key = Uuid;
    type Output = Admitted;
    type Error = Error;

    fn key(&self, request: &Request) -> Uuid {
        request.key.saga_id
    }

    fn bytes(&self, request: &Request) -> usize {
        request.payload.len()
    }

    /// Unless the handler shares its transactions or needs none, there is one job.
    async fn run(&self, jobs: &[Job<Request>]) -> Result<Vec<Admitted>> {
        if let Some((system, caller)) = &self.system {
            let mut tx = self.host.participant.begin(jobs.len()).await?;
            let admit = async {
                let mut acks = self.admit(&mut tx, jobs).await?;
                system.admit(caller, &mut tx, jobs, &mut acks).await?;
                Ok(acks)
            };
            let acks = admit.await;
            return tx.commit(CRASH_POINT, acks).await;
        }
        let only = match jobs {
            [job] => Some(&job.item),
            _ => None,
        };
        let work = |tx, turn: Turn| async move {
            let tx = self.host.participant.adopt(tx);
            match (self.execute_and_commit(tx, &turn, jobs).await, only) {
                // In the usual order, a handler's `SET TRANSACTION READ ONLY` ends with its savepoint.
                (Err(error), Some(request))
                    if turn.lent.is_some()
                        && (sqlstate(error.get_ref()).as_deref() == Some(READ_ONLY)
                            || !store::is_new(&self.host.pool, request).await?) =>
                {
                    Err(Interrupted::Conflict(error.to_string()).into())
                }
                (acks, _) => acks,
            }
        };
        // A batch that fails is retried by its batcher, one command at a time.
        let is_retried = |error: &Error| only.is_some() && error.is_conflict();
        let (lock, is_first) = (
            only.map(step_lock),
            only.is_some_and(|request| request.is_first),
        );
        self.host
            .solo
            .run_locked(lock, is_first, work, is_retried)
            .await
    }
}

/// Without a guard, only this makes a repeat or an undo on another replica wait for a running handler.
fn step_lock(request: &Request) -> Lock {
    let hash = Uuid::new_v5(&request.key.saga_id, request.key.step.as_bytes());
    let (high, middle, low, _) = hash.as_fields();
    Lock([high, u32::from(middle) << 16 | u32::from(low)])
}

impl Executor {
    async fn admit(&self, tx: &mut Transaction, jobs: &[Job<Request>]) -> Result<Vec<Admitted>> {
        let keys: Vec<_> = jobs.iter().map(|job| &job.item.key).collect();
        let acks = tx.admit(self.named.direction, &keys).await?.into_iter();
        let rejected = |error| Error::from(error).into();
        Ok(acks
            .map(|ack| ack.map(Response::Ack).map_err(rejected))
            .collect())
    }

    async fn execute_and_commit(
        &self,
        mut tx: Transaction,
        turn: &Turn,
        jobs: &[Job<Request>],
    ) -> Result<Vec<Admitted>> {
        let acks = match self.execute(&mut tx, turn, jobs).await {
            Ok((acks, Some((lent, answers)))) => {
                if let (Some(backend), [job], [only]) = (turn.lent, jobs, &*answers)
                    && only.route == Route::AfterCommit
                {
                    return self
                        .host
                        .commit_first(tx, backend, &job.item.key, only)
                        .await
                        .map(|()| acks);
                }
                self.host
                    .take_back_and_reply(&mut tx, lent, answers)
                    .await
                    .map(|()| acks)
            }
            executed => executed.map(|(acks, _)| acks),
        };
        if acks.is_err() {
            self.host.solo.settings().abandon(tx.conn()).await;
        }
        tx.commit(CRASH_POINT, acks).await
    }

    /// Admits the commands, and returns the answers of those that were due.
    async fn execute(
        &self,
        tx: &mut Transaction,
        turn: &Turn,
        jobs: &[Job<Request>],
    ) -> Result<(Vec<Admitted>, Option<(Lent, Vec<Answer>)>)> {
        let acks = match (jobs, turn.lent) {
            ([job], Some(_)) => {
                tx.admit_at_commit(job.item.key.clone());
                vec![Ok(Response::Ack(Ack::Accepted))]
            }
            _ => self.admit(tx, jobs).await?,
        };
        let (mut answers, mut due) = (Vec::new(), Vec::new());
        for (job, ack) in jobs.iter().zip(&acks) {
            match self.next(tx.conn(), turn, &job.item, ack).await? {
                (Next::Leave, _) => {}
                (Next::NothingToUndo, _) => answers.push(Answer::to(job, Reply::done())),
                (Next::RunHandler, result) => due.push((job, result)),
            }
        }
        if answers.is_empty() && due.is_empty() {
            return Ok((acks, None));
        }
        if let [job] = jobs
            && turn.is_retry
            && turn.has_one_snapshot
            && self.host.engine.is_some()
        {
            // The saga's timer would change its row during every try of a slow handler.
            store::lock_saga(tx.conn(), job.item.key.saga_id).await?;
        }
        let lent = match turn.lent {
            Some(backend) => Lent::from_start(backend, turn),
            None => self.host.lend(tx.conn(), jobs.len()).await?,
        };
        self.run_handlers(tx.conn(), lent.backend, due, &mut answers)
            .await?;
        // Under load, the sagas' own rows cost far less in the engine's batches, and cause no conflicts there.
        if let ([job], [only]) = (jobs, answers.as_mut_slice())
            && (turn.has_one_snapshot || self.host.solo.is_busy())
            && matches!(
                (job.item.follows, &only.reply),
                (Follows::NoLocalStep, Reply::Done(_))
            )
        {
            only.route = Route::AfterCommit;
        }
        Ok((acks, Some((lent, answers))))
    }

    /// What to do with a command, and the result of its step.
    async fn next(
        &self,
        conn: &mut PgConnection,
        turn: &Turn,
        request: &Request,
        ack: &Admitted,
    ) -> Result<(Next, Option<Value>)> {
        match (self.named.direction, ack) {
            (Direction::Forward, Ok(Response::Ack(Ack::Accepted))) => {
                return Ok((Next::RunHandler, None));
            }
            (Direction::Backward, Ok(Response::Ack(Ack::Accepted))) => {}
            // It has found an outside attempt running before.
            (Direction::Backward, Ok(Response::Ack(Ack::InProgress))) => {
                lock_step(conn, request.key.saga_id, &request.key.step).await?;
            }
            _ => return Ok((Next::Leave, None)),
        }
        let command = request.command();
        if turn.has_one_snapshot {
            store::require_latest_attempt(conn, &command).await?;
        }
        let step = store::read_step(conn, &command).await?;
        Ok((step.state.next_for_undo(), step.result))
    }

    async fn run_handlers(
        &self,
        conn: &mut PgConnection,
        backend: Backend,
        due: Vec<Due<'_>>,
        answers: &mut Vec<Answer>,
    ) -> Result {
        for (job, result) in due {
            let call = OutsideCall::new(&job.item, &self.state, result);
            let reply = self
                .named
                .call(Some(conn), call, &job.item.payload)
                .instrument(job.span.clone());
            answers.push(Answer::to(
                job,
                self.host.solo.watch(backend, reply).await??,
            ));
        }
        Ok(())
    }
}
