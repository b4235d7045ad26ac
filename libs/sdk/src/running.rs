//! What a program does with a service that has started.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use futures::TryFutureExt as _;
use serde::Serialize;
use sqlx::{PgPool, Postgres, Transaction};
use tercet_error_chain::chain;
use tercet_saga::{Failure, Judgement, MAY_BE_BEHIND, Saga, StepRef};
use tercet_saga_postgres::{
    Engine,
    admin::{self, LogLine, SagaView, Selection, Sort},
};
use tercet_service_kit::{
    owned,
    shutdown::{Ended, Shutdown},
    startup::Application,
};
use tercet_statements::{acquire, solo::is_conflict};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use crate::{
    action::Outcome,
    command::Reply,
    deployment::{Decider, Program},
    error::{ErrorKind, Result},
    participant::{
        Decided, Decision, Host,
        early::{self, Whose},
    },
    report::Report,
    start::{
        OnRepeat::{ReturnFirst, StartAnother},
        Started, Starts,
    },
    stop::Stop,
    wait,
};

/// Between two looks at a saga, in case it gets stuck or another replica finishes it. The pause doubles from the
/// first to the second.
const PAUSES: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(500)];
/// In a shutdown, commands that still wait for a connection or a lock after this time are left to their sagas' timers.
const QUEUED_GRACE: Duration = Duration::from_secs(5);

/// A [`Service`](crate::Service) that has started. End it with [`stop`](Self::stop) or
/// [`until_signal`](Self::until_signal). A crash loses nothing either, but the sagas then wait for their timers.
///
/// If this value is dropped, the service stops in the background and closes its connections. Only a service with a gRPC
/// port continues to run, because others may be calling it.
#[derive(Debug)]
pub struct Running {
    grpc_addr: SocketAddr,
    stop: Stop,
    db: PgPool,
    engine: Engine,
    host: Host,
    cancels: Host,
    program: Arc<Program>,
    starts: Starts,
}

impl Running {
    #[expect(clippy::disallowed_methods, reason = "`stop` awaits it")]
    pub(crate) fn new(
        application: Application,
        shutdown: Shutdown,
        db: PgPool,
        engine: Engine,
        host: Host,
        program: Program,
    ) -> Self {
        let log = |error: &Ended| tracing::error!(error = chain(error), "service failed");
        let (grpc_addr, solo, begun) = (application.grpc_addr, host.solo.clone(), shutdown.begun());
        let end_queues = async move {
            begun.cancelled().await;
            sleep(QUEUED_GRACE).await;
            solo.close();
            std::future::pending().await
        };
        let run = async {
            tokio::select! { ended = application.run() => ended, never = end_queues => never }
        };
        Self {
            grpc_addr,
            stop: Stop::new(shutdown, tokio::spawn(run.inspect_err(log)), grpc_addr),
            db,
            starts: Starts::new(engine.clone(), host.for_other_work()),
            program: Arc::new(program),
            cancels: host.for_other_work(),
            engine,
            host,
        }
    }

    /// Returns the `http://` URL of the service's gRPC server, for an orchestrator, for `tercet saga` and for the
    /// console. The port is 0 if the service [does not listen](crate::Config::always_listens).
    pub fn url(&self) -> String {
        format!("http://{}", self.grpc_addr)
    }

    /// Returns a pool of connections to the service's database, for your own statements.
    pub fn db(&self) -> &PgPool {
        &self.db
    }

    /// Starts a saga about `subject_id`, unless that subject has or had one of this kind. So a client may repeat its
    /// request, if you derive the subject from that request. A repeat is recognized until the first saga is
    /// [deleted](crate::Config::retention).
    ///
    /// # Errors
    /// Fails with [`OtherData`](crate::OtherData) if the first start had other data, and for the same causes as
    /// [`start`](Self::start). An overloaded engine still answers a repeat, if the first start has committed.
    pub async fn start_once<S: Saga>(&self, subject_id: Uuid, data: S::Data) -> Result<Started> {
        self.starts()?
            .start::<S>(None, subject_id, data, ReturnFirst)
            .await
    }

    /// Starts a saga as [`start_once`](Self::start_once) does, but in your transaction, and commits it like
    /// [`commit_and_start`](Self::commit_and_start). A repeat rolls the transaction back, because your rows were saved
    /// with the first start.
    pub async fn commit_and_start_once<S: Saga>(
        &self,
        tx: Transaction<'static, Postgres>,
        subject_id: Uuid,
        data: S::Data,
    ) -> Result<Started> {
        self.starts()?
            .start::<S>(Some(tx), subject_id, data, ReturnFirst)
            .await
    }

    /// Starts a saga about `subject_id`, also if an earlier one has finished, and returns the saga's id.
    ///
    /// # Errors
    /// Fails if the engine is overloaded, the subject has a live saga, the data has more than 4,096 bytes as JSON, or
    /// the database is unavailable.
    pub async fn start<S: Saga>(&self, subject_id: Uuid, data: S::Data) -> Result<Uuid> {
        let start = self
            .starts()?
            .start::<S>(None, subject_id, data, StartAnother);
        Ok(start.await?.saga_id)
    }

    /// Starts a saga as [`start`](Self::start) does, but in your transaction, and commits it. So your rows and the saga
    /// are saved together or not at all. The transaction must come from [`db`](Self::db), or from your own pool with
    /// the same URL.
    pub async fn commit_and_start<S: Saga>(
        &self,
        tx: Transaction<'static, Postgres>,
        subject_id: Uuid,
        data: S::Data,
    ) -> Result<Uuid> {
        let start = self
            .starts()?
            .start::<S>(Some(tx), subject_id, data, StartAnother);
        Ok(start.await?.saga_id)
    }

    /// An application outlives a service that has failed inside it, and must not accept sagas that nothing runs.
    pub(crate) fn starts(&self) -> Result<&Starts> {
        if self.stop.has_begun() {
            return Err(
                ErrorKind::Unavailable.error("the service was stopped, or has failed: see its log")
            );
        }
        Ok(&self.starts)
    }

    /// Cancels the [`saga`](Self::saga) with this id, so that it compensates. Returns false if the saga has reached its
    /// pivot, compensates already, or is finished.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Unavailable`] while the saga may be behind after a restore.
    pub async fn cancel(&self, id: Uuid, why: Failure) -> Result<bool> {
        let found = admin::find(&mut *acquire(&self.host.pool).await?, id).await?;
        let is_finished = found.as_ref().is_some_and(|saga| !saga.status().is_live());
        let saga_id = found.map_or(id, |saga| saga.saga_id);
        let (host, engine) = (self.cancels.clone(), self.engine.clone());
        let cancel = async move { cancel(&host, &engine, saga_id, &why).await };
        let cancel = Box::pin(async { owned(cancel).await? });
        match self.host.reported("saga-cancel", cancel).await {
            // The version of a finished saga may be gone for good.
            Err(error) if is_finished && error.kind() == ErrorKind::Unavailable => Ok(false),
            cancelled => cancelled,
        }
    }

    /// Returns the saga with this id. If `id` is a subject's id, returns the latest saga about that subject.
    pub async fn saga(&self, id: Uuid) -> Result<SagaView> {
        let found = admin::find(&mut *acquire(&self.host.pool).await?, id).await?;
        found.ok_or_else(|| ErrorKind::no_saga(id))
    }

    /// Returns at most `limit` of the selected sagas, the newest first. For the next page, pass the last saga of this
    /// page as `after`.
    pub async fn list(
        &self,
        selection: &Selection,
        after: Option<&SagaView>,
        limit: u16,
    ) -> Result<Vec<SagaView>> {
        let (mut conn, after) = (
            acquire(&self.host.pool).await?,
            after.map(|it| (it.started_at, it.saga_id)),
        );
        Ok(admin::search(&mut conn, selection, Sort::NewestFirst, after, limit.into()).await?)
    }

    /// Waits until the saga is finished or stuck, and returns it. `id` is a saga's or a subject's id, as for
    /// [`saga`](Self::saga).
    pub async fn finished(&self, id: Uuid) -> Result<SagaView> {
        self.finished_with(id, PAUSES).await
    }

    pub(crate) async fn finished_with(&self, id: Uuid, pauses: [Duration; 2]) -> Result<SagaView> {
        let [mut pause, pause_max] = pauses;
        let mut watch = self.engine.watch(id);
        // Without a broker, its replies come to this process, so a look before its end would be in vain.
        if !self.host.has_broker && self.engine.is_moving(id) {
            let _ = timeout(pause_max, watch.settled()).await;
        }
        loop {
            let saga = self.saga(id).await?;
            if saga.command_id.is_none() || saga.stuck_reason.is_some() {
                return Ok(saga);
            }
            let _ = timeout(pause, watch.settled()).await;
            pause = pause_max.min(pause * 2);
        }
    }

    /// Returns the [`saga`](Self::saga) with this id as it is now: its step, its data, the results of its steps so far,
    /// and the cause of a failure. It does not wait.
    pub async fn report(&self, id: Uuid) -> Result<Report> {
        Report::read(&self.host.pool, self.saga(id).await?).await
    }

    /// Waits as [`finished`](Self::finished) does, and returns the saga's [`report`](Self::report).
    pub async fn finished_report(&self, id: Uuid) -> Result<Report> {
        let saga = self.finished(id).await?;
        Report::read(&self.host.pool, saga).await
    }

    /// Returns the log of what has happened to a saga, the oldest line first.
    pub async fn timeline(&self, saga: &SagaView) -> Result<Vec<LogLine>> {
        Ok(admin::timeline(&mut *acquire(&self.host.pool).await?, saga).await?)
    }

    /// Decides a [`Wait`](crate::Wait) of this subject's latest saga. Call it at the service that runs the saga.
    ///
    /// The first decision counts, and one that comes before its step is kept for it. A refusal makes the saga
    /// compensate, so it is possible only before the pivot.
    ///
    /// `step` may also be an [`Action`](crate::Action) whose handler replies [that it waits](Outcome::Waiting). Then call this at the
    /// service that has the handler. A refusal before the pivot runs that step's undo.
    ///
    /// # Errors
    /// Fails with [`ErrorKind::Invalid`] if the saga has no such step, another service must decide it, or the outcome
    /// exceeds 990 kB. Fails with [`ErrorKind::NotFound`] if there is no saga. After any other error, repeat the call.
    ///
    /// For a handler that waits, two kinds of service keep no early decision: one whose database lacks the saga, and
    /// one that has a broker, sagas and handlers of its own. They return [`ErrorKind::TooEarly`] until the step waits,
    /// or `NotFound` if a saga of the subject has left that step.
    pub async fn decide_step<R: Serialize>(
        &self,
        subject_id: Uuid,
        step: impl Into<StepRef<R>>,
        outcome: Outcome<R>,
    ) -> Result<Decided> {
        self.decide_for(Whose::Subject(subject_id), step.into(), outcome)
            .await
    }

    /// Decides a step as [`decide_step`](Self::decide_step) does, but takes the saga's id. So the decision never
    /// reaches another saga of the subject, and a participant whose database lacks the sagas also keeps an early one.
    pub async fn decide_saga_step<R: Serialize>(
        &self,
        saga_id: Uuid,
        step: impl Into<StepRef<R>>,
        outcome: Outcome<R>,
    ) -> Result<Decided> {
        self.decide_for(Whose::Saga(saga_id), step.into(), outcome)
            .await
    }

    /// The saga's own version says whether the step is a wait or has a handler, because a release may have changed that.
    async fn decide_for<R: Serialize>(
        &self,
        whose: Whose,
        step: StepRef<R>,
        outcome: Outcome<R>,
    ) -> Result<Decided> {
        let (step, declared, reply) = (step.name, step.participant, outcome.into_reply()?);
        if declared.is_none() && self.program.kinds.is_empty() {
            let why = format!("this service runs no saga; decide {step} at the service that does");
            return Err(ErrorKind::Invalid.error(why));
        }
        let (program, host) = (Arc::clone(&self.program), self.host.clone());
        let (of_waits, engine) = (self.cancels.clone(), self.engine.clone());
        let decide = Box::pin(async move {
            let mut saga = None;
            if !program.kinds.is_empty() {
                saga = wait::find_saga(&host, whose).await?;
            }
            let own = saga
                .as_ref()
                .and_then(|saga| program.decider_of(saga, step));
            let participant = match (own, declared) {
                (Some(Decider::Saga), _) => None,
                (Some(Decider::Handler(participant)), None) => Some(participant),
                _ => declared,
            };
            let Some(participant) = participant else {
                let (Whose::Subject(id) | Whose::Saga(id)) = whose;
                let saga_id = saga.ok_or_else(|| ErrorKind::no_saga(id))?.saga_id;
                let decide = Box::pin(wait::decide(&of_waits, &engine, saga_id, step, reply));
                return host.reported("decision", decide).await;
            };
            // It would be the step's decision for good, although the saga could not act on it.
            let is_behind = |saga: &SagaView| saga.stuck_reason.as_deref() == Some(MAY_BE_BEHIND);
            if let (Some(saga), Reply::Refused(_)) = (saga.filter(is_behind), &reply) {
                return Err(ErrorKind::behind(saga.saga_id));
            }
            match early::find_saga(&host, &program, whose, participant, step).await? {
                Some(saga_id) => early::decide(&host, saga_id, step, reply).await,
                None => Ok(Decided::TooLate),
            }
        });
        owned(decide).await?
    }

    /// Begins to decide a command whose handler has replied that it waits. `id` is that handler's
    /// [`Call::id`](crate::Call::id). Returns `None` if the command is decided or undone already, or if its saga has
    /// left the step.
    ///
    /// # Errors
    /// Fails if the database is unavailable, or if the step [does not wait yet](ErrorKind::TooEarly). In both cases,
    /// try again.
    pub async fn decide(&self, id: &str) -> Result<Option<Decision>> {
        let (host, id) = (self.host.clone(), id.to_owned());
        owned(async move { Decision::begin(&host, &id).await }).await?
    }

    /// Runs until SIGTERM or SIGINT, or until a part of the service fails. Then [stops](Self::stop) the service. The
    /// future keeps the service running, so it can be given to another task.
    pub fn until_signal(&self) -> impl Future<Output = Result> + Send + use<> {
        self.stop.until_signal()
    }

    /// Stops the service gracefully: it answers the calls in progress, finishes its work, and publishes the last
    /// events.
    pub async fn stop(self) -> Result {
        self.shut_down().await
    }

    /// Stops the service as [`stop`](Self::stop) does, but through a shared reference, for example from the state of a
    /// web server. Later attempts to start a saga fail.
    pub async fn shut_down(&self) -> Result {
        self.stop.shut_down().await
    }
}

pub(crate) async fn cancel(
    host: &Host,
    engine: &Engine,
    saga_id: Uuid,
    why: &Failure,
) -> Result<bool> {
    let work = |mut tx: Transaction<'static, Postgres>| async move {
        (engine.cancel(&mut tx, saga_id, why.clone()).await, tx)
    };
    let (judgement, follow_up) = host
        .solo
        .commit("orchestrator.cancel", &work, |it| is_conflict(it))
        .await?;
    engine.follow_up(follow_up);
    match judgement {
        Judgement::TooEarly => Err(ErrorKind::behind(saga_id)),
        _ => Ok(judgement == Judgement::Applied),
    }
}
