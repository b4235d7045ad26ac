//! The ways to start sagas in the caller's transaction: one, many, or as a part of the caller's statement.

use std::fmt;

use sqlx::PgConnection;
use tercet_saga::Saga;
use tercet_statements::Statement;

use super::handle::{Engine, FollowUp};
use crate::{
    error::Error,
    participants::{Participants, SagaRef},
    transitions::{NewSaga, Started},
};

impl Engine {
    /// Starts a saga of the type `K` in the caller's transaction: its row, its timeline and the local steps
    /// before its first command. If the process dies after the commit, the saga's timer sends that command.
    ///
    /// # Errors
    /// Returns [`Error::SubjectBusy`] if the subject has a live saga; the transaction must not commit.
    /// Returns [`Error::NotRegistered`] if this engine does not have `K`.
    pub async fn start<K: Saga>(
        &self,
        conn: &mut PgConnection,
        saga: SagaRef,
        data: K::Data,
    ) -> Result<FollowUp, Error> {
        let started = Started::one::<K>(self.registry(), conn, saga, data).await;
        started.map(FollowUp::new)
    }

    /// Starts any number of sagas of one type with one statement, as [`start`](Self::start) does for one. Returns what
    /// is left to do for each, in their order.
    ///
    /// # Errors
    /// The errors are those of [`start`](Self::start), if any saga causes one.
    pub async fn start_all<K: Saga>(
        &self,
        conn: &mut PgConnection,
        sagas: Vec<NewSaga<K::Data>>,
    ) -> Result<Vec<FollowUp>, Error> {
        let started = Started::new::<K>(self.registry(), sagas)?;
        let started = started.insert(conn).await?;
        Ok(started.into_iter().map(FollowUp::new).collect())
    }

    /// Adds the work of [`start_all`](Self::start_all) to `statement`, which saves a round trip. Call it once for a
    /// statement. If a subject has a live saga, the statement fails.
    ///
    /// # Errors
    /// Returns [`Error::NotRegistered`] if this engine does not have `K`.
    pub fn start_in<K: Saga>(
        &self,
        statement: &mut Statement,
        sagas: Vec<NewSaga<K::Data>>,
    ) -> Result<Starting, Error> {
        let started = Started::new::<K>(self.registry(), sagas)?;
        started.insert_in(statement);
        Ok(Starting(started))
    }
}

impl<S: Saga, P: Participants<S>> Engine<S, P> {
    /// Starts a saga in the caller's transaction: its row, its timeline and the local steps before its first
    /// command. If the process dies after the commit, the saga's timer sends that command.
    ///
    /// # Errors
    /// Returns [`Error::SubjectBusy`] if the subject has a live saga; the transaction must not commit.
    pub async fn start(
        &self,
        conn: &mut PgConnection,
        saga: SagaRef,
        data: S::Data,
    ) -> Result<FollowUp<S>, Error> {
        let started = Started::one::<S>(self.registry(), conn, saga, data).await;
        started.map(FollowUp::new)
    }

    /// Starts any number of sagas with one statement, as [`start`](Self::start) does for one. Returns what is left to
    /// do for each, in their order.
    ///
    /// # Errors
    /// The errors are those of [`start`](Self::start), if any saga causes one.
    pub async fn start_all(
        &self,
        conn: &mut PgConnection,
        sagas: Vec<NewSaga<S::Data>>,
    ) -> Result<Vec<FollowUp<S>>, Error> {
        let started = Started::new::<S>(self.registry(), sagas)?;
        let started = started.insert(conn).await?;
        Ok(started.into_iter().map(FollowUp::new).collect())
    }
}

/// Sagas whose rows are a part of a statement: see [`Engine::start_in`].
#[must_use = "call `finish` after the statement"]
pub struct Starting(Started);

impl Starting {
    /// Runs the local steps before the first commands, if there are any. Call it after the statement, in its
    /// transaction. Returns what is left to do for each saga, in their order.
    ///
    /// # Errors
    /// A local step failed; the transaction must not commit.
    pub async fn finish(self, conn: &mut PgConnection) -> Result<Vec<FollowUp>, Error> {
        let started = self.0.finish(conn).await?;
        Ok(started.into_iter().map(FollowUp::new).collect())
    }
}

impl fmt::Debug for Starting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Starting").finish_non_exhaustive()
    }
}
