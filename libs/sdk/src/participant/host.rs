//! What the handlers of one process share, and the two ways of their replies.
//!
//! A reply to a saga that this process runs moves that saga in the handler's own transaction. Any other reply is an
//! event in the outbox. Either way the guard keeps a copy, so a saga in flight can change from one way to the other.

use sqlx::{PgConnection, PgPool};
use tercet_participant::{Direction, Event, OpenCommand, Participant, Transaction};
use tercet_saga_postgres::{Engine, OutcomeEvent};
use tercet_work::{Board, call_failed, wrote};
use tracing::Span;

use super::store;
use crate::{
    command::{Reply, outcome_event},
    error::Result,
    search_path::SearchPath,
};

/// PostgreSQL's answer to every statement after one that has failed.
const IN_FAILED_TRANSACTION: &str = "25P02";

/// Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) board: Board,
    pub(crate) participant: Participant,
    pub(crate) pool: PgPool,
    pub(crate) path: SearchPath,
    /// The engine of the sagas in the same database.
    pub(crate) engine: Option<Engine>,
    pub(crate) has_broker: bool,
}

/// A reply with its command, which is the aggregate of its event.
pub(super) struct Answer {
    pub(super) command: OpenCommand,
    pub(super) reply: Reply,
    /// 1, or 2 for the decision after a wait.
    pub(super) version: i64,
    pub(super) span: Span,
}

impl Answer {
    /// The first reply of a command, in the current span: its outcome, or that it waits.
    pub(super) fn first(command: OpenCommand, reply: Reply) -> Self {
        Self {
            command,
            reply,
            version: 1,
            span: Span::current(),
        }
    }

    fn event(&self) -> Event {
        let (event_type, body) = self.reply.to_event();
        Event::new(
            "command",
            &self.command.command_id,
            self.version,
            event_type,
            body,
        )
    }

    fn outcome(&self) -> (OutcomeEvent, Span) {
        let (event_type, body) = self.reply.to_event();
        let command = &self.command;
        let outcome = outcome_event(command.saga_id, &command.command_id, event_type, &body);
        (outcome, self.span.clone())
    }
}

impl Host {
    /// Shows a write in the service's health, although the application's task has no board.
    pub(crate) async fn reported<T>(
        &self,
        name: &str,
        write: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let report = async {
            let result = write.await;
            match &result {
                Ok(_) => wrote(name),
                Err(error) => call_failed(name, error.get_ref()),
            }
            result
        };
        self.board.clone().scope(report).await
    }

    /// Before the author's code gets the transaction, for one command.
    pub(super) async fn lend(&self, conn: &mut PgConnection) -> Result {
        Ok(self
            .path
            .use_application(conn, "SAVEPOINT tercet_handler")
            .await?)
    }

    /// After that code has returned `reply`. A failed statement, such as an insert that meets a unique constraint,
    /// aborts a transaction. The savepoint lets a refusal be stored all the same.
    pub(super) async fn take_back(&self, conn: &mut PgConnection, reply: &Reply) -> Result {
        match self
            .path
            .use_libraries(conn, "RELEASE tercet_handler")
            .await
        {
            Err(sqlx::Error::Database(error))
                if error.code().as_deref() == Some(IN_FAILED_TRANSACTION) => {}
            released => return Ok(released?),
        }
        if !matches!(reply, Reply::Refused(_)) {
            return Err("it has ignored a failed statement; return that error, or refuse".into());
        }
        let discard = "ROLLBACK TO tercet_handler; RELEASE tercet_handler";
        Ok(self.path.use_libraries(conn, discard).await?)
    }

    /// Adds replies to different sagas to the transaction.
    pub(super) async fn reply(&self, tx: &mut Transaction, answers: Vec<Answer>) -> Result {
        if answers.is_empty() {
            return Ok(());
        }
        let applied = self.apply(tx, &answers).await?;
        for (answer, is_applied) in answers.into_iter().zip(applied) {
            let (event, is_published) = (answer.event(), self.has_broker && !is_applied);
            let Answer {
                command,
                reply,
                span,
                ..
            } = answer;
            if let Reply::Waiting(reason) = reply {
                store::begin_wait(tx.conn(), &command, &reason).await?;
                if is_published {
                    span.in_scope(|| tx.report_progress(&command, event));
                }
                continue;
            }
            if command.direction == Direction::Backward {
                store::end_wait(tx.conn(), &command).await?;
            }
            if is_published {
                span.in_scope(|| tx.finish(command, event));
            } else {
                tx.finish_unpublished(command, event);
            }
        }
        Ok(())
    }

    /// Moves the sagas that this process runs. Returns for each answer whether its saga is one of them.
    async fn apply(&self, tx: &mut Transaction, answers: &[Answer]) -> Result<Vec<bool>> {
        let Some(engine) = self.engine.clone() else {
            return Ok(vec![false; answers.len()]);
        };
        let outcomes: Vec<_> = answers.iter().map(Answer::outcome).collect();
        let follow_ups = engine.outcomes_in(tx.conn(), &outcomes).await?;
        let applied = follow_ups.iter().map(Option::is_some).collect();
        tx.after_commit(move || {
            for follow_up in follow_ups.into_iter().flatten() {
                engine.follow_up(follow_up);
            }
        });
        Ok(applied)
    }
}
