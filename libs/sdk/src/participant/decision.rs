//! The transaction that ends a command's wait.

use std::fmt;

use sqlx::PgConnection;
use tercet_participant::{Direction, OpenCommand, Transaction, lock_step};
use tercet_protocol::{command::command_id, current::v1 as pb};
use tercet_service_kit::owned;
use tercet_statements::solo::Turn;
use tracing::Span;

use super::{
    host::{Answer, Host, Lent, Route},
    rules::Forward,
    store,
};
use crate::{
    command::Reply,
    error::{Error, Result},
};

/// A waiting command that is being decided. Neither its undo nor another decision can come between. Dropping it
/// changes nothing.
pub struct Decision {
    tx: Transaction,
    command: OpenCommand,
    host: Host,
    lent: Option<Lent>,
    turn: Turn,
}

impl Decision {
    /// `None` if that step does not wait.
    pub(crate) async fn begin(host: &Host, step_id: &str) -> Result<Option<Self>> {
        let parts = step_id.split_once(':');
        let parts = parts.and_then(|(saga, step)| Some((saga.parse().ok()?, step)));
        let (saga_id, step) =
            parts.ok_or_else(|| format!("{step_id:?} is not the `id` of a handler's call"))?;
        let id = command_id(saga_id, step, pb::Direction::Forward);
        let command = OpenCommand::new(saga_id, step, &id, Direction::Forward);
        let lock = |tx, turn| {
            Self {
                tx: host.participant.adopt(tx),
                command: command.clone(),
                host: host.clone(),
                lent: None,
                turn,
            }
            .lock()
        };
        host.solo.run(lock, Error::is_conflict).await
    }

    async fn lock(mut self) -> Result<Option<Self>> {
        let (step_id, tx, command) = (self.id(), &mut self.tx, &self.command);
        lock_step(tx.conn(), command.saga_id, &command.step).await?;
        match store::read_step(tx.conn(), command).await {
            Ok((step, _)) if step.forward == Forward::Waiting && !step.is_undone => {}
            // A third party's callback can be faster than the call that asked for it.
            Ok((step, _))
                if step.forward == Forward::Open && step.attempts > 0 && !step.is_undone =>
            {
                return Err(
                    format!("the handler of {step_id} has not replied yet; try again").into(),
                );
            }
            Ok(_) | Err(sqlx::Error::RowNotFound) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        store::end_wait(tx.conn(), command).await?;
        self.lent = Some(self.host.lend(tx.conn(), 1).await?);
        Ok(Some(self))
    }

    /// The [`Call::id`](crate::Call::id) of the command.
    pub fn id(&self) -> String {
        format!("{}:{}", self.command.saga_id, self.command.step)
    }

    /// The transaction that also stores the reply.
    pub fn db(&mut self) -> &mut PgConnection {
        self.tx.conn()
    }

    /// Commits with the final reply, which wakes the saga. After a refusal the step is not undone, so remove here what
    /// its handler has left.
    ///
    /// # Errors
    /// After a [conflict](Error::is_conflict), decide again.
    pub async fn finish(self, reply: Reply) -> Result {
        if let Reply::Waiting(_) = reply {
            return Err("a decision must be done or refused".into());
        }
        let Self {
            mut tx,
            command,
            host,
            turn,
            lent,
        } = self;
        let answer = Answer {
            command,
            reply: reply.storable()?,
            version: 2,
            span: Span::current(),
            route: Route::InTransaction,
            may_cause_local_step: true,
        };
        let reporter = host.clone();
        let finish = async move {
            let _turn = turn;
            let replied = host
                .take_back_and_reply(&mut tx, lent.ok_or("it was not locked")?, vec![answer])
                .await;
            tx.commit("participant.decide", replied).await
        };
        let finish = Box::pin(finish);
        reporter
            .reported("decision", async { owned(finish).await? })
            .await
    }
}

impl fmt::Debug for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Decision").field(&self.command).finish()
    }
}
