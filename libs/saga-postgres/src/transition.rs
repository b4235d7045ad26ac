//! Load, advance, save: the path of every input, for any number of sagas in one transaction of the caller's.
//! The work that must follow the commit is returned.

use std::{any::TypeId, ptr, sync::Arc};

use serde_json::Value;
use sqlx::{PgConnection, postgres::PgRow};
use tercet_saga::{Entry, Input, Judgement, LogEntry, Saga};
use tercet_statements::Statement;
use tracing::Span;
use uuid::Uuid;

use crate::{
    engine::NewSaga,
    error::Error,
    kind::{AfterCommit, Change, Kind, LocalSteps},
    participants::{OutcomeEvent, SagaRef},
    shared::Shared,
    store::{self, Lease, New, Rival, Save},
};

/// New sagas of one kind, each after its first transition.
pub(crate) struct Started {
    kind: Arc<dyn Kind>,
    changes: Vec<(Change, Span)>,
    /// The data of each.
    data: Vec<Value>,
}

impl Started {
    fn rows(&self) -> Vec<New<'_>> {
        let sagas = self.changes.iter().zip(&self.data);
        let rows = sagas.filter_map(|((change, _), data)| {
            Some(New {
                saga: &change.after_commit.saga,
                save: change.save.as_ref()?,
                data,
            })
        });
        rows.collect()
    }

    /// Adds their rows and timelines to `statement`.
    pub(crate) fn insert_in(&self, statement: &mut Statement) {
        store::insert_in(statement, self.kind.definition(), &self.rows());
    }

    /// Runs the local steps before their first commands, once they are inserted.
    pub(crate) async fn finish(self, conn: &mut PgConnection) -> Result<Vec<AfterCommit>, Error> {
        let started = run_local_steps(conn, self.changes).await?;
        Ok(started.into_iter().map(|(_, started)| started).collect())
    }
}

impl Shared {
    /// [`start_all`](Self::start_all) for one saga.
    pub(crate) async fn start<S: Saga>(
        &self,
        conn: &mut PgConnection,
        saga: SagaRef,
        data: S::Data,
    ) -> Result<AfterCommit, Error> {
        let span = Span::current();
        let new = NewSaga { saga, data, span };
        only(self.start_all::<S>(conn, vec![new]).await?)
    }

    /// Starts sagas: their rows, their timelines, and the local steps before their first commands.
    pub(crate) async fn start_all<S: Saga>(
        &self,
        conn: &mut PgConnection,
        sagas: Vec<NewSaga<S::Data>>,
    ) -> Result<Vec<AfterCommit>, Error> {
        let started = self.first_transitions::<S>(sagas)?;
        store::insert(conn, started.kind.definition(), &started.rows()).await?;
        started.finish(conn).await
    }

    /// Changes nothing yet.
    pub(crate) fn first_transitions<S: Saga>(
        &self,
        sagas: Vec<NewSaga<S::Data>>,
    ) -> Result<Started, Error> {
        let kind = self.kind_for(TypeId::of::<S>());
        let kind = kind.ok_or(Error::NotRegistered { kind: S::NAME })?;
        let (mut changes, mut all_data) = (Vec::new(), Vec::new());
        for NewSaga { saga, data, span } in sagas {
            let (change, data) = span.in_scope(|| Arc::clone(&kind).start(saga, Box::new(data)))?;
            changes.push((change, span));
            all_data.push(data);
        }
        Ok(Started {
            kind,
            changes,
            data: all_data,
        })
    }

    /// The saga's row, locked until the caller's transaction ends.
    pub(crate) async fn lock(&self, conn: &mut PgConnection, id: Uuid) -> Result<PgRow, Error> {
        let row = store::lock(conn, id, Rival::Wait).await?;
        row.ok_or(Error::Unknown { saga_id: id })
    }

    /// [`advance_all`](Self::advance_all) for one saga.
    pub(crate) async fn advance(
        &self,
        conn: &mut PgConnection,
        row: &PgRow,
        input: Input<&OutcomeEvent>,
        lease: Option<Lease<'_>>,
    ) -> Result<(Judgement, AfterCommit), Error> {
        let input = vec![(row, input, Span::current())];
        only(self.advance_all(conn, input, lease).await?)
    }

    /// Gives one input to each saga of these locked rows, within its span: advances all, saves all, then
    /// runs their local steps. An error is one of the whole transaction.
    pub(crate) async fn advance_all(
        &self,
        conn: &mut PgConnection,
        inputs: Vec<(&PgRow, Input<&OutcomeEvent>, Span)>,
        lease: Option<Lease<'_>>,
    ) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
        let mut changes = Vec::with_capacity(inputs.len());
        for (row, input, span) in inputs {
            let kind = self.kind_of(row)?;
            let change = span.in_scope(|| kind.advance(row, input))?;
            changes.push((change, span));
        }
        let saves: Vec<&Save> = changes
            .iter()
            .filter_map(|(it, _)| it.save.as_ref())
            .collect();
        store::save(conn, &saves, lease).await?;
        run_local_steps(conn, changes).await
    }
}

/// The result for a slice of one.
fn only<T>(results: Vec<T>) -> Result<T, Error> {
    let result = results.into_iter().next();
    result.ok_or(Error::Database(sqlx::Error::RowNotFound))
}

/// The second half of transitions, once they are saved. Sagas of one kind run their local steps together.
pub(crate) async fn run_local_steps(
    conn: &mut PgConnection,
    changes: Vec<(Change, Span)>,
) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
    let mut done = Vec::with_capacity(changes.len());
    let mut waiting = Vec::new();
    for (change, span) in changes {
        let after_commit = change.after_commit;
        let saga = &after_commit.saga;
        if let Some(save) = change.save {
            span.in_scope(|| log_timeline(saga.saga_id, &save.log));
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
        let (kind, saga_id) = (Arc::clone(kind), first.saga.saga_id);
        let (same, others): (Vec<_>, Vec<_>) = waiting
            .into_iter()
            .partition(|(other, _)| ptr::eq(other.definition(), kind.definition()));
        waiting = others;
        let steps = same.into_iter().map(|(_, steps)| steps).collect();
        let run = kind.run_local_steps(conn, steps).await;
        let on_commit = run.map_err(|source| Error::Local { saga_id, source })?;
        if let Some((_, first)) = done.iter_mut().find(|(_, it)| it.saga.saga_id == saga_id) {
            first.on_commit = on_commit;
        }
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
