//! Participants that answer with the outcome itself, written as one function.

use std::{collections::BTreeMap, convert::Infallible, fmt};

use serde::{Serialize, de::DeserializeOwned};
use sqlx::PgConnection;
use tercet_saga::Saga;
use uuid::Uuid;

use super::contract::{
    Ack, BoxError, OutcomeEvent, Outgoing, Participants, ReadError, SagaRef, SendError,
};

/// Makes [`Participants`] from a function, for a saga whose participants answer each command with its outcome, as most
/// HTTP APIs do: `call` does one command and returns the reply. It may be called several times for the same command, so
/// it passes `command_id` on as the idempotency key. Such a saga has no steps in its own database: its `type Local` is
/// [`Infallible`].
pub fn participants_fn<C, R, F, A>(call: F) -> ParticipantsFn<F>
where
    F: Fn(Outgoing<C>) -> A,
    A: Future<Output = Result<R, SendError>>,
{
    ParticipantsFn(call)
}

/// The implementation of [`Participants`] that [`participants_fn`] returns.
#[derive(Clone, Copy)]
pub struct ParticipantsFn<F>(F);

impl<F> fmt::Debug for ParticipantsFn<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ParticipantsFn").finish_non_exhaustive()
    }
}

impl<S, F, A> Participants<S> for ParticipantsFn<F>
where
    S: Saga<Local = Infallible>,
    S::Reply: Serialize + DeserializeOwned,
    F: Fn(Outgoing<S::Command>) -> A + Send + Sync + 'static,
    A: Future<Output = Result<S::Reply, SendError>> + Send,
{
    async fn send(&self, command: Outgoing<S::Command>) -> Result<Ack, SendError> {
        let saga_id = command.saga_id;
        let command_id = command.command_id.clone();
        let reply = (self.0)(command).await?;
        let payload = serde_json::to_vec(&reply).map_err(|error| {
            SendError::Rejected(format!("the reply cannot be written as JSON: {error}"))
        })?;
        Ok(Ack::Decided(OutcomeEvent {
            // The same answer to the same command is the same event: it counts once.
            event_id: Uuid::new_v5(&saga_id, &[command_id.as_bytes(), &payload].concat()),
            event_type: S::NAME.to_owned(),
            saga_id,
            command_id,
            payload,
            headers: BTreeMap::new(),
        }))
    }

    fn read(&self, outcome: &OutcomeEvent, _: &S::Data) -> Result<S::Reply, ReadError> {
        serde_json::from_slice(&outcome.payload).map_err(|error| ReadError {
            what: format!("this is not a reply of {}", S::NAME),
            source: Some(error.into()),
        })
    }

    async fn run_local(
        &self,
        _: &mut PgConnection,
        _: &SagaRef,
        _: &S::Data,
        local: Infallible,
    ) -> Result<(), BoxError> {
        match local {}
    }
}
