//! The transactions of a command: its execution, and the decision if it waits.

use std::{fmt, sync::Arc};

use sqlx::PgConnection;
use tercet_participant::{
    self as guarded, Direction, Event, OpenCommand, Outcome, Participant, Transaction,
};
use tercet_protocol::{command::command_id, v1 as pb};
use tercet_service_kit::owned;
use uuid::Uuid;

use super::handler::{AnyHandler, Call};
use crate::{
    command::Reply,
    error::{Error, Result},
};

/// One named command.
#[derive(Clone)]
pub(crate) struct Named {
    pub(crate) direction: Direction,
    pub(crate) handler: Arc<dyn AnyHandler>,
}

impl guarded::Handler for Named {
    /// The saga's subject, and the payload.
    type Command = (Uuid, String);
    type Error = Error;
    const CRASH_POINT: &'static str = "participant.execute";

    fn direction(&self) -> Direction {
        self.direction
    }

    fn bytes(&self, (_, payload): &Self::Command) -> usize {
        payload.len()
    }

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &guarded::Call<'_, Self::Command>,
    ) -> Result<Outcome> {
        let (command, (subject_id, payload)) = (call.open_command(), call.command);
        if self.direction == Direction::Backward && !has_effect(tx.conn(), &command).await? {
            return Ok(Outcome::Now(event(&command, 1, &Reply::done())));
        }
        let call = Call {
            db: tx.conn(),
            id: format!("{}:{}", command.saga_id, command.step),
            subject_id: *subject_id,
        };
        let reply = self.handler.run(call, payload).await?;
        let Reply::Waiting(reason) = &reply else {
            return Ok(Outcome::Now(event(&command, 1, &reply)));
        };
        let wait = sqlx::query("INSERT INTO waiting_commands VALUES ($1, $2, $3)");
        let wait = wait.bind(command.saga_id).bind(&command.step).bind(reason);
        wait.execute(tx.conn()).await?;
        tx.report_progress(&command, event(&command, 1, &reply));
        Ok(Outcome::Later)
    }
}

/// Whether the step that `undo` undoes was done, or waits. It waits no longer.
async fn has_effect(conn: &mut PgConnection, undo: &OpenCommand) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "WITH waited AS (DELETE FROM waiting_commands WHERE saga_id = $1 AND step = $2 RETURNING 1)
         SELECT EXISTS (SELECT FROM waited) OR EXISTS (
             SELECT FROM command_guards WHERE saga_id = $1 AND step = $2 AND direction = 'FORWARD'
                AND outcome->>'event_type' = $3)",
    );
    let (done, _) = Reply::done().to_event();
    let query = query.bind(undo.saga_id).bind(&undo.step).bind(done);
    query.fetch_one(conn).await
}

/// The aggregate of a reply is its command.
fn event(command: &OpenCommand, version: i64, reply: &Reply) -> Event {
    let (event_type, body) = reply.to_event();
    Event::new("command", &command.command_id, version, event_type, body)
}

/// A waiting command that is being decided. Neither its undo nor another decision can come between. Dropping it
/// changes nothing.
pub struct Decision {
    tx: Transaction,
    command: OpenCommand,
}

impl Decision {
    /// `None` if the step `id` does not wait.
    pub(crate) async fn begin(participant: &Participant, id: &str) -> Result<Option<Self>> {
        let parts = id.split_once(':');
        let parts = parts.and_then(|(saga, step)| Some((saga.parse().ok()?, step)));
        let (saga_id, step) =
            parts.ok_or_else(|| format!("{id:?} is not the `id` of a handler's call"))?;
        let mut tx = participant.begin(1).await?;
        guarded::lock_step(tx.conn(), saga_id, step).await?;
        let end = sqlx::query("DELETE FROM waiting_commands WHERE saga_id = $1 AND step = $2");
        let ended = end.bind(saga_id).bind(step).execute(tx.conn()).await?;
        let id = command_id(saga_id, step, pb::Direction::Forward);
        let command = OpenCommand::new(saga_id, step, &id, Direction::Forward);
        Ok((ended.rows_affected() > 0).then_some(Self { tx, command }))
    }

    /// The transaction that also stores the reply.
    pub fn db(&mut self) -> &mut PgConnection {
        self.tx.conn()
    }

    /// Commits with the final reply, which wakes the saga. After a refusal the step is not undone, so remove here what
    /// its handler has left.
    pub async fn finish(mut self, reply: Reply) -> Result {
        if let Reply::Waiting(_) = reply {
            return Err("a decision must be done or refused".into());
        }
        let event = event(&self.command, 2, &reply);
        self.tx.finish(self.command, event);
        owned(self.tx.commit("participant.decide", Ok(()))).await?
    }
}

impl fmt::Debug for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Decision").field(&self.command).finish()
    }
}
