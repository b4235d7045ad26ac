//! One implementation of [`Participants`] for several versions of a saga.

use std::{fmt, marker::PhantomData};

use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::Saga;
use tracing::Span;

use super::contract::{
    Abandoned, Ack, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError,
    SagaRef, SendError, Stuck,
};

/// The participants of the saga `S`, for any other version of it that has the same data, commands and replies.
pub struct OtherVersion<S, P> {
    participants: P,
    saga: PhantomData<fn() -> S>,
}

impl<S: Saga, P: Participants<S>> OtherVersion<S, P> {
    /// Creates a wrapper that passes every call on to `participants`.
    pub fn new(participants: P) -> Self {
        Self {
            participants,
            saga: PhantomData,
        }
    }
}

impl<V, S, P> Participants<V> for OtherVersion<S, P>
where
    V: Saga<Data = S::Data, Command = S::Command, Local = S::Local, Reply = S::Reply>,
    S: Saga,
    P: Participants<S>,
{
    async fn send(&self, command: Outgoing<S::Command>) -> Result<Ack, SendError> {
        self.participants.send(command).await
    }

    fn read(&self, outcome: &OutcomeEvent, data: &S::Data) -> Result<S::Reply, ReadError> {
        self.participants.read(outcome, data)
    }

    fn result_of(&self, reply: &S::Reply) -> Option<Value> {
        self.participants.result_of(reply)
    }

    fn participant_of(&self, command: &S::Command) -> Option<&'static str> {
        self.participants.participant_of(command)
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        self.participants.stuck(conn, stuck).await
    }

    async fn abandoned(
        &self,
        conn: &mut PgConnection,
        step: &Abandoned,
    ) -> Result<OnCommit, BoxError> {
        self.participants.abandoned(conn, step).await
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &S::Data,
        local: S::Local,
    ) -> Result<(), BoxError> {
        self.participants.run_local(conn, saga, data, local).await
    }

    async fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, V>>,
    ) -> Result<OnCommit, BoxError> {
        let steps = steps.into_iter().map(|step| LocalStep::<S> {
            saga: step.saga,
            data: step.data,
            local: step.local,
            span: step.span,
        });
        let steps = steps.collect();
        self.participants.run_local_all(conn, steps).await
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        self.participants.span(saga, occasion)
    }

    fn committed(&self) {
        self.participants.committed();
    }
}

impl<S, P> fmt::Debug for OtherVersion<S, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OtherVersion").finish_non_exhaustive()
    }
}
