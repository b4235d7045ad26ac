//! What an operator can do with a saga. Each action is recorded with who requested it and why.

use std::sync::Arc;

use sqlx::PgConnection;
use uuid::Uuid;

use super::handle::{Engine, FollowUp};
use crate::{
    error::Error,
    intervention::Intervention,
    outline::Outline,
    store::{self, Request},
    transitions::{Operation, Sharing, Tx, intervene},
};

impl<S, P> Engine<S, P> {
    /// Applies an operator's intervention, and records who requested it and why. The same request is refused
    /// the second time: the first one changed the version.
    ///
    /// # Errors
    /// [`Error::Refused`] says why it is not possible. Or there is no such saga, or its row cannot be run
    /// here.
    pub async fn intervene(&self, intervention: Intervention) -> Result<(), Error> {
        let (request, operation) = intervention.into_parts();
        self.operate(request, operation).await
    }

    /// Continues a saga that is stuck after its pivot or at an undo without that one command, and records it as
    /// [`intervene`](Self::intervene) does. A skipped step has no result.
    ///
    /// # Errors
    /// The errors are those of [`intervene`](Self::intervene).
    pub async fn skip(
        &self,
        saga_id: Uuid,
        expected_version: i64,
        actor: &str,
        reason: &str,
    ) -> Result<(), Error> {
        let request = Request {
            saga_id,
            expected_version,
            actor: actor.to_owned(),
            reason: reason.to_owned(),
        };
        self.operate(request, Operation::Skip).await
    }

    /// Returns the steps of a saga, and what an operator may do with it.
    ///
    /// # Errors
    /// There is no such saga, or its row cannot be run here.
    pub async fn outline(&self, saga_id: Uuid) -> Result<Outline, Error> {
        let row = store::read(&mut *self.parts.pool.acquire().await?, saga_id).await?;
        self.registry().kind_of(&row)?.outline(row)
    }

    async fn operate(&self, request: Request, operation: Operation) -> Result<(), Error> {
        let parts = Arc::clone(&self.parts);
        let transaction = async move {
            let (transitions, request, operation) = (&*parts.transitions, &request, &operation);
            let work = |mut tx: Tx| async move {
                (
                    intervene(transitions, &mut tx, request, operation.clone()).await,
                    tx,
                )
            };
            let applied = transitions
                .commit("saga.intervene", Sharing::Alone, &work)
                .await?;
            transitions.follow_up(applied);
            Ok(())
        };
        self.parts.tasks.transaction(transaction).await
    }

    /// Applies an intervention as [`intervene`](Self::intervene) does, but in the caller's transaction. That must not
    /// commit after an error.
    ///
    /// # Errors
    /// The errors are those of [`intervene`](Self::intervene).
    pub async fn intervene_in(
        &self,
        conn: &mut PgConnection,
        intervention: Intervention,
    ) -> Result<FollowUp<S>, Error> {
        let (request, operation) = intervention.into_parts();
        let applied = intervene(&self.parts.transitions, conn, &request, operation).await;
        applied.map(FollowUp::new)
    }
}
