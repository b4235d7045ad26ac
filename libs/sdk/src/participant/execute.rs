//! The transaction of a command. A handler that has only the database runs inside it.

use std::sync::Arc;

use serde_json::Value;
use tercet_participant::{self as guarded, Direction, Event, OpenCommand, Outcome, Transaction};
use uuid::Uuid;

use super::{
    handler::{AnyHandler, OutsideCall},
    outside::Outside,
    rules::Next,
    store,
};
use crate::{
    command::Reply,
    error::{Error, Result},
};

/// One named command.
#[derive(Clone)]
pub(crate) struct Named {
    pub(crate) name: &'static str,
    pub(crate) direction: Direction,
    pub(crate) handler: Arc<dyn AnyHandler>,
    /// The system that the handler calls, if it runs outside the transaction.
    pub(crate) outside: Option<Outside>,
}

/// What a request has beside its context.
#[derive(Clone)]
pub(crate) struct Arguments {
    pub(super) subject_id: Uuid,
    pub(super) payload: String,
}

impl Arguments {
    pub(super) fn call(&self, command: &OpenCommand, result: Option<Value>) -> OutsideCall {
        OutsideCall {
            id: format!("{}:{}", command.saga_id, command.step),
            subject_id: self.subject_id,
            result,
        }
    }
}

impl guarded::Handler for Named {
    type Command = Arguments;
    type Error = Error;
    const CRASH_POINT: &'static str = "participant.execute";

    fn direction(&self) -> Direction {
        self.direction
    }

    fn bytes(&self, arguments: &Arguments) -> usize {
        arguments.payload.len()
    }

    /// The reply is added by [`add_reply`], as in the later transactions of a command.
    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &guarded::AdmittedCommand<'_, Arguments>,
    ) -> Result<Outcome> {
        if self.outside.is_none() {
            self.run(tx, call).await?;
        }
        Ok(Outcome::Later)
    }

    /// An undo may have found an outside attempt running.
    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &guarded::AdmittedCommand<'_, Arguments>,
    ) -> Result {
        if self.outside.is_some() || self.direction == Direction::Forward {
            return Ok(());
        }
        guarded::lock_step(tx.conn(), call.key.saga_id, &call.key.step).await?;
        self.run(tx, call).await
    }
}

impl Named {
    async fn run(
        &self,
        tx: &mut Transaction,
        call: &guarded::AdmittedCommand<'_, Arguments>,
    ) -> Result {
        let command = call.open_command();
        let (next, result) = match self.direction {
            Direction::Forward => (Next::RunHandler, None),
            Direction::Backward => {
                let (step, result) = store::read_step(tx.conn(), &command).await?;
                (step.next_for_undo(), result)
            }
        };
        let reply = match next {
            Next::Leave => return Ok(()),
            Next::NothingToUndo => Reply::done(),
            Next::RunHandler => {
                let arguments = call.command;
                let call = arguments.call(&command, result);
                (self.handler.run(Some(tx.conn()), call, &arguments.payload)).await?
            }
        };
        add_reply(tx, command, &reply).await
    }
}

/// Adds the first reply of a command to the transaction: its outcome, or that it waits.
pub(super) async fn add_reply(tx: &mut Transaction, command: OpenCommand, reply: &Reply) -> Result {
    let event = event(&command, 1, reply);
    if let Reply::Waiting(reason) = reply {
        store::begin_wait(tx.conn(), &command, reason).await?;
        tx.report_progress(&command, event);
        return Ok(());
    }
    if command.direction == Direction::Backward {
        store::end_wait(tx.conn(), &command).await?;
    }
    tx.finish(command, event);
    Ok(())
}

/// The aggregate of a reply is its command.
pub(super) fn event(command: &OpenCommand, version: i64, reply: &Reply) -> Event {
    let (event_type, body) = reply.to_event();
    Event::new("command", &command.command_id, version, event_type, body)
}
