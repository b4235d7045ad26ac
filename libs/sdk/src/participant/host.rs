//! What the handlers of one process share, and the two ways of their replies.
//!
//! A reply to a saga that this process runs moves that saga directly. Any other reply is an event in the outbox. Either
//! way the guard keeps a copy, so a saga in flight can change from one way to the other.

use std::borrow::Cow;

use futures::future::BoxFuture;
use serde_json::json;
use sqlx::{PgConnection, PgPool};
use tercet_batching::Job;
use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_participant::{CommandKey, Direction, Event, OpenCommand, Participant, Transaction};
use tercet_saga_postgres::{Engine, OutcomeEvent};
use tercet_statements::solo::{Backend, Solo, Turn};
use tercet_work::{Board, call_failed, sqlstate, wrote};
use tokio_util::task::TaskTracker;
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use super::{
    handler::of_author,
    request::{Follows, Request},
    store,
};
use crate::{
    command::{Reply, outcome_event},
    error::{ErrorKind, Result},
};

/// PostgreSQL's answer to every statement after one that has failed.
const IN_FAILED_TRANSACTION: &str = "25P02";
const IGNORED_FAILURE: &str = "it has ignored a failed statement; return that error, or refuse";
/// Of a record, for its key and its headers.
const HEADER_BYTES: usize = 10_000;

/// Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) board: Board,
    pub(crate) participant: Participant,
    pub(crate) pool: PgPool,
    pub(crate) solo: Solo,
    /// Handlers, outside attempts, and replies on their way to the engine.
    pub(crate) tasks: TaskTracker,
    /// The engine of the sagas in the same database.
    pub(crate) engine: Option<Engine>,
    pub(crate) has_broker: bool,
    pub(crate) record_bytes_max: usize,
}

/// A transaction that the author's code has.
pub(super) struct Lent {
    pub(super) backend: Backend,
    /// Ends what the code has done, and keeps it.
    release: &'static str,
    /// Takes it back after a failed statement, so that a refusal can still be stored. A batch cannot do that.
    roll_back: Option<Cow<'static, str>>,
}

impl Lent {
    /// For code that has had the transaction from its start. It needs no savepoint.
    pub(super) fn from_start(backend: Backend, turn: &Turn) -> Self {
        Self {
            backend,
            release: "",
            roll_back: Some(turn.start_again().into()),
        }
    }
}

/// How a reply reaches its saga.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// In this transaction if the saga runs here, and otherwise as an event.
    InTransaction,
    /// After a crash in between, the saga repeats its command, and the guard answers.
    AfterCommit,
    Event,
}

impl Route {
    /// Returns the route on which a reply does not share its commit with its saga.
    pub(super) fn separate(follows: Follows) -> Self {
        match follows {
            Follows::Unknown => Self::Event,
            Follows::NoLocalStep | Follows::PerhapsLocalStep => Self::AfterCommit,
        }
    }
}

/// A reply with its command, which is the aggregate of its event.
#[derive(Clone)]
pub(super) struct Answer {
    pub(super) command: OpenCommand,
    pub(super) reply: Reply,
    /// 1, or 2 for the decision after a wait.
    pub(super) version: i64,
    pub(super) span: Span,
    pub(super) route: Route,
    /// `None` for a decision.
    pub(super) subject_id: Option<Uuid>,
    pub(super) may_cause_local_step: bool,
}

impl Answer {
    /// The first reply of a command: its outcome, or that it waits.
    pub(super) fn to(job: &Job<Request>, reply: Reply) -> Self {
        Self {
            command: job.item.command(),
            version: 1,
            span: job.span.clone(),
            route: Route::InTransaction,
            subject_id: Some(job.item.subject_id),
            // A wait may have its decision already.
            may_cause_local_step: job.item.follows != Follows::NoLocalStep
                || !matches!(reply, Reply::Done(_)),
            reply,
        }
    }

    /// The same for an outside handler. A local step gets a transaction of its own, so that its wait or its failure
    /// cannot repeat the call.
    pub(super) fn outside(job: &Job<Request>, reply: Reply) -> Self {
        let mut answer = Self::to(job, reply);
        if answer.may_cause_local_step {
            answer.route = Route::separate(job.item.follows);
        }
        answer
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
    /// With its own share of the connections.
    pub(crate) fn for_other_work(&self) -> Self {
        Self {
            solo: self.solo.other_kind(),
            ..self.clone()
        }
    }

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

    /// Runs `work` to its end, outside of any RPC, whose limits are shorter than a handler's. A shutdown waits for it.
    pub(super) fn spawn(&self, work: BoxFuture<'static, ()>) {
        self.tasks
            .spawn(self.board.clone().scope(work).in_current_span());
    }

    /// Waits until no task is left.
    pub(crate) async fn finish(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// Before the author's code gets the transaction of so many commands. In a batch, a savepoint for each would double
    /// the round trips. If a statement fails there, so does the batch, and each command runs again alone.
    pub(super) async fn lend(&self, conn: &mut PgConnection, commands: usize) -> Result<Lent> {
        let (then, release, roll_back) = match commands {
            1 => (
                "SAVEPOINT tercet_handler",
                "RELEASE tercet_handler",
                Some("ROLLBACK TO tercet_handler; RELEASE tercet_handler".into()),
            ),
            _ => ("SET LOCAL lock_timeout = 50", "", None),
        };
        let backend = self.solo.settings().lend(conn, then).await?;
        Ok(Lent {
            backend,
            release,
            roll_back,
        })
    }

    /// After that code has returned. The local steps that its replies cause still have what it has set, such as a tenant.
    pub(super) async fn take_back_and_reply(
        &self,
        tx: &mut Transaction,
        Lent {
            backend,
            release,
            roll_back,
        }: Lent,
        answers: Vec<Answer>,
    ) -> Result {
        let continues = self.engine.is_some() && answers.iter().any(|it| it.may_cause_local_step);
        let settings = self.solo.settings();
        let take_back = async |conn: &mut PgConnection, first: &str| {
            if continues {
                settings.suspend(conn, first).await
            } else {
                settings.reset(conn, first).await
            }
        };
        match self
            .solo
            .watch_statement(backend, take_back(tx.conn(), release))
            .await
        {
            // A failed statement, such as an insert that meets a unique constraint, aborts a transaction.
            Err(sqlx::Error::Database(error))
                if error.code().as_deref() == Some(IN_FAILED_TRANSACTION) =>
            {
                let is_refused = answers
                    .iter()
                    .all(|it| matches!(it.reply, Reply::Refused(_)));
                let roll_back = roll_back.filter(|_| is_refused).ok_or(IGNORED_FAILURE)?;
                take_back(tx.conn(), &roll_back).await?;
            }
            released => released.map_err(|it| of_author(&it.into()))?,
        }
        self.reply(tx, answers).await?;
        if continues {
            let close = self.solo.settings().close(tx.conn());
            self.solo
                .watch_statement(backend, close)
                .await
                .map_err(|it| of_author(&it.into()))?;
        }
        Ok(())
    }

    /// Ends the transaction of a first send whose saga moves afterwards, in one round trip instead of three. That takes
    /// SQL without parameters, so the values are written in hexadecimal.
    pub(super) async fn commit_first(
        &self,
        mut tx: Transaction,
        backend: Backend,
        key: &CommandKey,
        answer: &Answer,
    ) -> Result {
        let values = json!([
            key.saga_id,
            key.step,
            key.command_id,
            key.epoch,
            answer.command.outcome(answer.event())
        ]);
        let admit = format!("tercet_admit('{}')", hex::encode(values.to_string()));
        let commit = self.solo.settings().reset_and_commit(tx.conn(), &admit);
        if let Err(error) = durable(
            "participant.execute",
            self.solo.watch_statement(backend, commit),
        )
        .await
        {
            self.solo.settings().abandon(tx.conn()).await;
            return Err(match sqlstate(&error).as_deref() {
                Some(IN_FAILED_TRANSACTION) => IGNORED_FAILURE.into(),
                Some(code) if matches!(code.get(..2), Some("22" | "23" | "40" | "P0")) => {
                    of_author(&error.into())
                }
                _ => error.into(),
            });
        }
        if let Some(engine) = self.engine.clone() {
            let (outcome, span) = answer.outcome();
            self.tasks.spawn(deliver(engine, outcome).instrument(span));
        }
        Ok(())
    }

    /// Adds replies to different sagas to the transaction.
    pub(super) async fn reply(&self, tx: &mut Transaction, mut answers: Vec<Answer>) -> Result {
        for answer in &mut answers {
            if let (Reply::Waiting(_), Some(subject_id)) = (&answer.reply, answer.subject_id)
                && let Some(decision) =
                    store::take_decision(tx.conn(), subject_id, &answer.command).await?
            {
                answer.reply = decision;
            }
        }
        let applied = self.apply(tx, &answers).await?;
        for (answer, is_applied) in answers.into_iter().zip(applied) {
            let (event, is_published) = (answer.event(), self.has_broker && !is_applied);
            if answer.subject_id.is_none() && !is_applied {
                self.require_publishable(&answer.reply)?;
            }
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

    /// Sends notices to sagas, whose commands stay open. A command may have many, so each is an aggregate of its own.
    pub(super) async fn wake(&self, tx: &mut Transaction, notices: Vec<Answer>) -> Result {
        let applied = self.apply(tx, &notices).await?;
        for (notice, is_applied) in notices.into_iter().zip(applied) {
            if self.has_broker && !is_applied {
                let (event_type, body) = notice.reply.to_event();
                let event = Event::new("notice", Uuid::now_v7(), 1, event_type, body);
                (notice.span).in_scope(|| tx.report_progress(&notice.command, event));
            }
        }
        Ok(())
    }

    /// A decision is final, so one that does not fit a Kafka record would leave its saga asleep.
    pub(crate) fn require_publishable(&self, decision: &Reply) -> Result {
        let bytes = decision.to_event().1.to_string().len();
        let limit = self.record_bytes_max - HEADER_BYTES.min(self.record_bytes_max / 2);
        if bytes > limit {
            return Err(ErrorKind::Invalid.error(format!(
                "the decision has {bytes} bytes as JSON, and the limit is {limit}; pass a reference instead"
            )));
        }
        Ok(())
    }

    /// Moves the sagas that this process runs. Returns for each answer whether its saga is one of them.
    async fn apply(&self, tx: &mut Transaction, answers: &[Answer]) -> Result<Vec<bool>> {
        let Some(engine) = self.engine.clone().filter(|_| !answers.is_empty()) else {
            return Ok(vec![false; answers.len()]);
        };
        let by = |route| {
            answers
                .iter()
                .filter(|it| it.route == route)
                .map(Answer::outcome)
                .collect::<Vec<_>>()
        };
        let (now, later) = (by(Route::InTransaction), by(Route::AfterCommit));
        let follow_ups = if now.is_empty() {
            Vec::new()
        } else {
            engine.outcomes_in(tx.conn(), &now).await?
        };
        let mut are_here = follow_ups.iter().map(Option::is_some);
        let applied = answers.iter().map(|it| match it.route {
            Route::InTransaction => are_here.next().unwrap_or(false),
            Route::AfterCommit => true,
            Route::Event => false,
        });
        let (applied, tasks) = (applied.collect(), self.tasks.clone());
        tx.after_commit(move || {
            for follow_up in follow_ups.into_iter().flatten() {
                engine.follow_up(follow_up);
            }
            for (outcome, span) in later {
                tasks.spawn(deliver(engine.clone(), outcome).instrument(span));
            }
        });
        Ok(applied)
    }
}

async fn deliver(engine: Engine, outcome: OutcomeEvent) {
    if let Err(error) = engine.own_outcome(outcome).await {
        tracing::warn!(
            error = chain(&error),
            "command outcome not saved, will retry"
        );
    }
}
