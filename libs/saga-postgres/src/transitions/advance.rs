//! Advances any number of sagas in one transaction, and does what must follow its commit.
//!
//! Outcomes, timers and operators can reach the same saga concurrently, also in different processes. They all take
//! this path:
//!
//! 1. The caller locks the sagas' rows, so each input sees what the one before it has committed.
//! 2. [`Transitions::advance_all`] computes the transitions, saves them, and runs their local steps.
//! 3. The caller commits. A crash before that leaves the sagas as they were, and nothing was sent.
//! 4. [`Transitions::follow_up`] queues the commands. After a crash, the sagas' timers send them.
//!
//! A command is never sent before the commit. Otherwise a participant could execute a step of which the saga, after a
//! rollback, has no record.

use std::{mem, ptr, sync::Arc};

use sqlx::{AssertSqlSafe, PgConnection};
use tercet_saga::{Entry, Input, Judgement, LogEntry};
use tercet_statements::{BatchPool, solo::Solo};
use tokio::sync::broadcast;
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use crate::{
    admission::Gate,
    error::Error,
    participants::{OutcomeEvent, SagaRef},
    queue::Queue,
    registry::{AfterCommit, Change, Command, Kind, LocalSteps, Registry},
    store::{self, IfLocked, KeptDecision, Lease, SagaRow, Save},
    watchers::Watchers,
};

/// The part of the engine that changes sagas.
pub(crate) struct Transitions {
    pub(crate) registry: Registry,
    pub(crate) batches: BatchPool,
    /// [`EngineBuilder::restore_check`](crate::EngineBuilder::restore_check)
    pub(crate) restore_check: Option<&'static str>,
    /// [`EngineBuilder::solo`](crate::EngineBuilder::solo)
    pub(crate) solo: Option<Solo>,
    /// Learns of each committed transition.
    pub(crate) gate: Arc<Gate>,
    /// Gets their commands.
    pub(crate) queue: Arc<Queue<Queued>>,
    /// [`Engine::settled_subjects`](crate::Engine::settled_subjects)
    pub(crate) settled: broadcast::Sender<Uuid>,
    /// [`Engine::watch`](crate::Engine::watch)
    pub(crate) watchers: Watchers,
}

/// A saved command that waits to be sent.
pub(crate) struct Queued {
    pub(crate) kind: Arc<dyn Kind>,
    pub(crate) saga: SagaRef,
    pub(crate) command: Command,
}

impl Transitions {
    /// The saga's row, locked until the caller's transaction ends.
    pub(crate) async fn lock(conn: &mut PgConnection, saga_id: Uuid) -> Result<SagaRow, Error> {
        let mut rows = store::lock(conn, &[saga_id], IfLocked::Wait).await?;
        rows.pop().ok_or(Error::Unknown { saga_id })
    }

    /// Adds to locked rows what their transitions need from their timelines.
    pub(crate) async fn recall(
        &self,
        conn: &mut PgConnection,
        mut rows: Vec<&mut SagaRow>,
    ) -> Result<(), Error> {
        rows.retain(|row| {
            self.registry
                .kind_of(row)
                .is_ok_and(|kind| kind.needs_timeline(row))
        });
        store::read_histories(conn, rows, self.restore_check).await
    }

    /// [`advance_all`](Self::advance_all) for one saga.
    pub(crate) async fn advance(
        &self,
        conn: &mut PgConnection,
        row: SagaRow,
        input: Input<&OutcomeEvent>,
    ) -> Result<(Judgement, AfterCommit), Error> {
        let input = vec![(row, input, Span::current())];
        only(self.advance_all(conn, input, None).await?)
    }

    /// Gives a decision to the saga of this locked row.
    pub(crate) async fn decide(
        &self,
        conn: &mut PgConnection,
        mut row: SagaRow,
        decision: &KeptDecision,
    ) -> Result<(Judgement, Option<AfterCommit>), Error> {
        store::read_histories(conn, vec![&mut row], self.restore_check).await?;
        let (status, kind) = (row.head.status, self.registry.kind_of(&row));
        let repeated = row.history.judge(decision, status);
        let change = match kind.and_then(|kind| kind.decide(row, decision)) {
            // The version of a finished saga may be gone for good, and its webhook must still get an answer.
            Err(error) if error.needs_other_release() && !status.is_live() => {
                return Ok((repeated.unwrap_or(Judgement::Late), None));
            }
            change => change?,
        };
        let (judgement, done) = only(
            self.save_all(conn, vec![(change, Span::current())], None)
                .await?,
        )?;
        Ok((judgement, Some(done)))
    }

    /// Gives one input to each saga of these locked rows, within its span: advances all, saves all, then
    /// runs their local steps. An error is one of the whole transaction.
    pub(crate) async fn advance_all(
        &self,
        conn: &mut PgConnection,
        mut inputs: Vec<(SagaRow, Input<&OutcomeEvent>, Span)>,
        lease: Option<Lease<'_>>,
    ) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
        self.recall(conn, inputs.iter_mut().map(|it| &mut it.0).collect())
            .await?;
        let mut changes = Vec::with_capacity(inputs.len());
        for (row, input, span) in inputs {
            let kind = self.registry.kind_of(&row)?;
            let change = span.in_scope(|| kind.advance(row, input))?;
            changes.push((change, span));
        }
        self.save_all(conn, changes, lease).await
    }

    /// Saves the transitions of locked sagas, then runs their local steps.
    pub(super) async fn save_all(
        &self,
        conn: &mut PgConnection,
        changes: Vec<(Change, Span)>,
        lease: Option<Lease<'_>>,
    ) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
        // A saga that needs no timeline has not passed this check yet. It must, before it turns back.
        if let Some(check) = self.restore_check
            && changes.iter().any(|(change, _)| change.turns_back())
        {
            let check = sqlx::query(AssertSqlSafe(format!("SELECT {check}")));
            check.execute(&mut *conn).await?;
        }
        let saves: Vec<&Save> = changes
            .iter()
            .filter_map(|(change, _)| change.save.as_ref())
            .collect();
        store::save(conn, &saves, lease).await?;
        run_own_code(conn, changes).await
    }

    /// Does what a committed transition asked for. Never blocks: a command that does not fit in the queue
    /// is sent by the saga's timer.
    pub(crate) fn follow_up(&self, done: AfterCommit) {
        self.gate.moved(&done);
        done.on_commit.run();
        if done.ran_local_steps {
            done.kind.committed();
        }
        if done.finished.is_some() || (done.is_asleep && !done.was_asleep) {
            // An error says only that no one listens.
            let _ = self.settled.send(done.saga.subject_id);
            self.watchers.wake(&done.saga);
        }
        let Some(command) = done.command else { return };
        let queued = Queued {
            kind: done.kind,
            saga: done.saga,
            command,
        };
        if let Some(Queued { command, .. }) = self.queue.push(queued, done.is_start) {
            tracing::warn!(
                tercet.command.id = command.id,
                "queue is full: command not sent, will retry"
            );
        }
    }
}

/// The result for a slice of one.
pub(super) fn only<T>(results: Vec<T>) -> Result<T, Error> {
    let result = results.into_iter().next();
    result.ok_or(Error::Database(sqlx::Error::RowNotFound))
}

/// The second half of transitions, once they are saved: local steps, and reports. Sagas of one kind run their local
/// steps together.
pub(super) async fn run_own_code(
    conn: &mut PgConnection,
    changes: Vec<(Change, Span)>,
) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
    let mut done = Vec::with_capacity(changes.len());
    let mut waiting = Vec::new();
    let mut reports = Vec::new();
    for (change, span) in changes {
        let after_commit = change.after_commit;
        let saga = &after_commit.saga;
        if let Some(save) = change.save {
            span.in_scope(|| log_timeline(saga.saga_id, &save.log));
        }
        for report in change.reports {
            reports.push((done.len(), report, span.clone()));
        }
        if let Some(steps) = change.local_steps {
            let saga = saga.clone();
            let steps = LocalSteps { saga, span, steps };
            waiting.push((Arc::clone(&after_commit.kind), steps));
        }
        done.push((change.judgement, after_commit));
    }
    while let Some((kind, first)) = waiting.first() {
        // Of several, any may have failed. Each is run again alone, and then this is its id.
        let kind = Arc::clone(kind);
        let saga_id = first.saga.saga_id;
        let (same, others): (Vec<_>, Vec<_>) = waiting
            .into_iter()
            .partition(|(other, _)| ptr::eq(other.definition(), kind.definition()));
        waiting = others;
        let steps = same.into_iter().map(|(_, steps)| steps).collect();
        let run = kind.run_local_steps(conn, steps).await;
        let on_commit = run.map_err(|source| Error::Local { saga_id, source })?;
        let mut follow_ups = done.iter_mut().map(|(_, after_commit)| after_commit);
        if let Some(first) = follow_ups.find(|follow_up| follow_up.saga.saga_id == saga_id) {
            first.on_commit = on_commit;
        }
    }
    for (index, report, span) in reports {
        let Some((_, after_commit)) = done.get_mut(index) else {
            continue;
        };
        let saga_id = after_commit.saga.saga_id;
        let report = after_commit
            .kind
            .report(conn, &report)
            .instrument(span)
            .await;
        let on_commit = report.map_err(|source| Error::Local { saga_id, source })?;
        after_commit.on_commit = mem::take(&mut after_commit.on_commit).then(on_commit);
    }
    Ok(done)
}

fn log_timeline(saga_id: Uuid, log: &[LogEntry]) {
    for line in log {
        tracing::debug!(
            tercet.saga.id = %saga_id,
            tercet.saga.step = line.step,
            tercet.command.id = line.command_id,
            entry = %line.entry,
            "{}", line.detail
        );
        if line.entry == Entry::Stuck {
            tracing::error!(
                tercet.saga.id = %saga_id,
                tercet.saga.step = line.step,
                "saga stuck, an operator must act: {}", line.detail
            );
        }
    }
}
