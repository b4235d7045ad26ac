//! Starts sagas: their rows, their timelines, and the local steps before their first commands.
//!
//! If a service saved an order and then started its saga, a crash in between would leave an order that nothing
//! completes. So a saga starts in the caller's transaction:
//!
//! 1. [`Started::new`] computes the first transition of each saga, in memory.
//! 2. [`Started::insert_in`] adds the rows to the caller's statement. Each row names its first command, and has a
//!    timer.
//! 3. [`Started::finish`] runs the local steps that come before that command.
//! 4. The caller commits. A crash before that leaves neither the order nor the saga.
//! 5. The caller passes the follow-ups to the engine, which queues the commands. After a crash, the timers send them.

use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::Saga;
use tercet_statements::Statement;
use tracing::Span;

use super::advance::{only, run_own_code};
use crate::{
    error::Error,
    participants::SagaRef,
    registry::{AfterCommit, Change, Registry},
    store::{self, New},
};

/// Describes a saga that [`Engine::start_all`](crate::Engine::start_all) is to start.
#[derive(Clone, Debug)]
pub struct NewSaga<D> {
    /// The saga's id, its subject and its trace.
    pub saga: SagaRef,
    /// The data that the saga starts with, of the type [`Saga::Data`].
    pub data: D,
    /// The caller's span. The saga's log lines and local steps belong to it.
    pub span: Span,
}

/// Holds new sagas, each after its first transition.
pub(crate) struct Started {
    changes: Vec<(Change, Span)>,
    /// The data of each saga as JSON, in the order of `changes`.
    data: Vec<Value>,
}

impl Started {
    /// Computes the first transition of each saga, in memory. Nothing is written yet.
    pub(crate) fn new<S: Saga>(
        registry: &Registry,
        sagas: Vec<NewSaga<S::Data>>,
    ) -> Result<Self, Error> {
        let mut started = Self {
            changes: Vec::new(),
            data: Vec::new(),
        };
        for NewSaga { saga, data, span } in sagas {
            let kind = registry.kind_for::<S>(&data)?;
            let (change, data) = span.in_scope(|| kind.start(saga, Box::new(data)))?;
            started.changes.push((change, span));
            started.data.push(data);
        }
        Ok(started)
    }

    /// Inserts the sagas with a statement of their own, and then calls [`finish`](Self::finish).
    pub(crate) async fn insert(self, conn: &mut PgConnection) -> Result<Vec<AfterCommit>, Error> {
        store::insert(conn, &self.rows()).await?;
        self.finish(conn).await
    }

    /// Starts one saga, in the current span.
    pub(crate) async fn one<S: Saga>(
        registry: &Registry,
        conn: &mut PgConnection,
        saga: SagaRef,
        data: S::Data,
    ) -> Result<AfterCommit, Error> {
        let span = Span::current();
        let started = Self::new::<S>(registry, vec![NewSaga { saga, data, span }])?;
        only(started.insert(conn).await?)
    }

    /// Adds the sagas' rows and timelines to `statement`.
    pub(crate) fn insert_in(&self, statement: &mut Statement) {
        store::insert_in(statement, &self.rows());
    }

    /// Runs the local steps that come before each saga's first command. Call it after the rows are inserted.
    pub(crate) async fn finish(self, conn: &mut PgConnection) -> Result<Vec<AfterCommit>, Error> {
        let started = run_own_code(conn, self.changes).await?;
        Ok(started.into_iter().map(|(_, started)| started).collect())
    }

    fn rows(&self) -> Vec<New<'_>> {
        let sagas = self.changes.iter().zip(&self.data);
        let rows = sagas.filter_map(|((change, _), data)| {
            Some(New {
                definition: change.after_commit.kind.definition(),
                saga: &change.after_commit.saga,
                save: change.save.as_ref()?,
                data,
            })
        });
        rows.collect()
    }
}
