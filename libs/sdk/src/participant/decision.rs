//! The transaction that ends a command's wait.

use std::fmt;

use sqlx::{PgConnection, PgTransaction};
use tercet_participant::{Direction, OpenCommand, Transaction, lock_step};
use tercet_protocol::{command::command_id, v1 as pb};
use tercet_service_kit::owned;
use tercet_statements::solo::Turn;
use tracing::Span;
use uuid::Uuid;

use super::{
    host::{Answer, Host, Lent, Route},
    rules::Forward,
    store,
};
use crate::{
    command::Reply,
    error::{Error, ErrorKind, Result},
};

/// An open transaction that decides a waiting command, from `Running::decide(id)` with the handler's `call.id`. While
/// it is open, neither the command's undo nor another decision can run. Dropping it without [`finish`](Self::finish)
/// changes nothing.
pub struct Decision {
    tx: Transaction,
    command: OpenCommand,
    host: Host,
    lent: Option<Lent>,
    _turn: Turn,
}

impl Decision {
    /// `None` if that step does not wait.
    pub(crate) async fn begin(host: &Host, step_id: &str) -> Result<Option<Self>> {
        let parts = step_id.split_once(':');
        let parts = parts.and_then(|(saga, step)| Some((saga.parse().ok()?, step)));
        let invalid =
            || ErrorKind::Invalid.error(format!("{step_id:?} is not the `id` of a handler's call"));
        let (saga_id, step) = parts.ok_or_else(invalid)?;
        host.solo
            .run(
                |tx, turn| Self::new(host, saga_id, step, tx, turn).lock(),
                Error::is_conflict,
            )
            .await
    }

    /// Begins and finishes, also after a conflict, if that step waits.
    pub(super) async fn apply(host: &Host, saga_id: Uuid, step: &str, reply: &Reply) -> Result {
        let work = |tx, turn| async move {
            match Self::new(host, saga_id, step, tx, turn).lock().await {
                Ok(Some(decision)) => decision.commit(reply.clone()).await,
                Err(error) if error.kind() != ErrorKind::TooEarly => Err(error),
                _ => Ok(()),
            }
        };
        host.solo.run(work, Error::is_conflict).await
    }

    fn new(host: &Host, saga_id: Uuid, step: &str, tx: PgTransaction<'static>, turn: Turn) -> Self {
        let command = OpenCommand::new(
            saga_id,
            step,
            &command_id(saga_id, step, pb::Direction::Forward),
            Direction::Forward,
        );
        Self {
            tx: host.participant.adopt(tx),
            command,
            host: host.clone(),
            lent: None,
            _turn: turn,
        }
    }

    async fn lock(mut self) -> Result<Option<Self>> {
        let (step_id, tx, command) = (self.id(), &mut self.tx, &self.command);
        lock_step(tx.conn(), command.saga_id, &command.step).await?;
        match store::read_step(tx.conn(), command).await {
            Ok(step) if step.is_abandoned || step.state.is_undone => return Ok(None),
            Ok(step) if step.state.forward == Forward::Waiting => {}
            // A third party's callback can be faster than the call that asked for it.
            Ok(step) if step.state.forward == Forward::Open => {
                return Err(ErrorKind::TooEarly.error(format!(
                    "the handler of {step_id} has not replied yet; try again"
                )));
            }
            Err(sqlx::Error::RowNotFound) if store::goes_forward(tx.conn(), command).await? => {
                return Err(ErrorKind::TooEarly.error(format!(
                    "{step_id} does not wait yet; try again, or use decide_step"
                )));
            }
            Ok(_) | Err(sqlx::Error::RowNotFound) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        store::end_wait(tx.conn(), command).await?;
        self.lent = Some(self.host.lend(tx.conn(), 1).await?);
        Ok(Some(self))
    }

    /// Returns the [`Call::id`](crate::Call::id) of the waiting command.
    pub fn id(&self) -> String {
        format!("{}:{}", self.command.saga_id, self.command.step)
    }

    /// Returns the decision's transaction, for your own statements. The reply is stored in the same transaction.
    pub fn db(&mut self) -> &mut PgConnection {
        self.tx.conn()
    }

    /// Commits the transaction with the final reply, which wakes the saga. After a refusal the step's undo does not
    /// run, so remove what its handler has left through [`db`](Self::db) first.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Invalid`] if the reply goes through Kafka and does not fit a record, which holds 990 kB
    /// by default. After a [conflict](Error::is_conflict), decide again.
    pub async fn finish(self, reply: Reply) -> Result {
        let (host, finish) = (
            self.host.clone(),
            Box::pin(self.commit(reply.into_decision()?)),
        );
        host.reported("decision", async { owned(finish).await? })
            .await
    }

    async fn commit(mut self, reply: Reply) -> Result {
        let answer = Answer {
            command: self.command,
            reply,
            version: 2,
            span: Span::current(),
            route: Route::InTransaction,
            subject_id: None,
            may_cause_local_step: true,
        };
        let replied = self
            .host
            .take_back_and_reply(
                &mut self.tx,
                self.lent.ok_or("it was not locked")?,
                vec![answer],
            )
            .await;
        if replied.is_err() {
            self.host.solo.settings().abandon(self.tx.conn()).await;
        }
        self.tx.commit("participant.decide", replied).await
    }
}

impl fmt::Debug for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Decision").field(&self.command).finish()
    }
}
