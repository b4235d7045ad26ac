//! The orchestrator and its participants, from a start to the saga's end or to a crash.
//!
//! They are the real engine, guards and handlers, on a runtime of their own. Commands are direct calls. The reply of
//! another service comes with an ack, and that of a local participant moves the saga in the handler's transaction.
//! Nothing runs in the background: [`Process::drive`] sends the commands and fires the timers.

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock, Weak},
    time::Duration,
};

use futures::future::BoxFuture;
use sqlx::{
    PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tercet_crash_point::{commit, durable, halt_this_thread_after};
use tercet_outbox::Wake;
use tercet_participant::Participant;
use tercet_protocol::current::v1::{
    self as pb, participant_service_server::ParticipantService as _,
};
use tercet_saga::{Failure, OUTCOME_PENDING, Saga, Timing};
use tercet_saga_postgres::{
    Action, Engine, Intervention, Outgoing, SagaRef,
    admin::{self, SagaView},
};
use tercet_service_kit::client::request;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use uuid::Uuid;

use super::{
    database::search_path,
    fault::{FaultyHandler, Moment, Script, Trouble},
};
use crate::{
    command::{Command, Reply, Sql},
    error::Result,
    orchestrator::{Orchestrator, definition},
    participant::{Commands, Decision, Host, Named, State},
    protocol::client::DEADLINE,
    transport::Transport,
};

/// Each round sends a command. A saga that needs more never ends.
const ROUNDS_PER_STEP_MAX: usize = 30;
const TOPIC: &str = "faults";

/// What the author does with a command that waits.
pub(super) type Decide = Arc<dyn Fn(Decision) -> BoxFuture<'static, Result> + Send + Sync>;

/// What a process starts from.
pub(super) struct Plan<S: Saga> {
    pub(super) orchestrator: PgConnectOptions,
    pub(super) participants: Vec<Handlers>,
    pub(super) saga: SagaRef,
    pub(super) data: S::Data,
    pub(super) decide: Decide,
    pub(super) script: Script,
}

/// What one participant starts from.
pub(super) struct Handlers {
    pub(super) participant: &'static str,
    /// `None` if it is local.
    pub(super) database: Option<PgConnectOptions>,
    pub(super) named: Vec<Named>,
    pub(super) state: State,
}

type Participants = HashMap<&'static str, (Commands, Host)>;

/// Blocks until the saga has ended, or returns `None` after a crash.
pub(super) fn run<S>(plan: &Plan<S>) -> Result<Option<SagaView>>
where
    S: Saga<Command = Command, Local = Sql, Reply = Reply>,
{
    let crash = CancellationToken::new();
    let (script, crashed) = (plan.script.clone(), crash.clone());
    halt_this_thread_after(move |name| {
        if script.pass(&Moment::Point(name)) == Some(Trouble::Crash) {
            crashed.cancel();
        }
        crashed.is_cancelled()
    });
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let life = async { Process::start(plan).await?.drive(plan).await };
    let ended = (runtime.enable_all().build()?).block_on(crash.run_until_cancelled(life));
    ended.transpose()
}

struct Process {
    pool: PgPool,
    engine: Engine,
    participants: Arc<Participants>,
}

impl Process {
    async fn start<S>(plan: &Plan<S>) -> Result<Self>
    where
        S: Saga<Command = Command, Local = Sql, Reply = Reply>,
    {
        let transport = Arc::new(Direct {
            participants: OnceLock::new(),
            script: plan.script.clone(),
        });
        let pool = PgPoolOptions::new().connect_lazy_with(plan.orchestrator.clone());
        let orchestrator = Orchestrator {
            transport: Arc::clone(&transport) as Arc<dyn Transport>,
            pool: pool.clone(),
            path: search_path(),
            topic: Some(TOPIC.to_owned()),
            wake: Wake::default(),
        };
        let definition = definition::<S>(without_waits())?;
        let engine = Engine::builder(pool.clone(), "faults").saga(definition, orchestrator);
        let engine = engine.build();
        let local = host(pool.clone(), Some(engine.clone()));
        let mut participants = Participants::new();
        for handlers in &plan.participants {
            let started = handlers.start(&local, &plan.script).await?;
            participants.insert(handlers.participant, started);
        }
        let participants = Arc::new(participants);
        transport
            .participants
            .get_or_init(|| Arc::downgrade(&participants));
        Ok(Self {
            pool,
            engine,
            participants,
        })
    }

    async fn drive<S: Saga>(&self, plan: &Plan<S>) -> Result<SagaView> {
        let id = plan.saga.saga_id;
        if self.find(plan).await?.is_none() {
            let mut tx = self.pool.begin().await?;
            let started = self
                .engine
                .start::<S>(&mut tx, plan.saga.clone(), plan.data.clone());
            let started = started.await;
            (self.engine).follow_up(commit("faults.start", tx, started).await?);
        }
        for _ in 0..ROUNDS_PER_STEP_MAX * S::steps().len() {
            self.engine.drain().await;
            for (commands, _) in self.participants.values() {
                commands.attempts.finish().await;
            }
            let saga = self.find(plan).await?.ok_or("the saga is gone")?;
            let Some(command_id) = &saga.command_id else {
                return Ok(saga);
            };
            if plan.script.pass(&Moment::Pause(saga.step.clone())) == Some(Trouble::Cancel) {
                cancel(&self.engine, &self.pool, id).await?;
            } else if saga.stuck_reason.is_some() {
                plan.script.repair();
                self.retry(&saga).await?;
            } else {
                if saga
                    .waiting_reason
                    .is_some_and(|reason| reason != OUTCOME_PENDING)
                {
                    self.decide(command_id, &plan.decide).await?;
                    self.engine.ask_now(id, command_id).await?;
                }
                self.engine.fire_due_timers().await?;
            }
        }
        Err("the saga does not end".into())
    }

    async fn find<S: Saga>(&self, plan: &Plan<S>) -> Result<Option<SagaView>> {
        Ok(admin::find(&mut *self.pool.acquire().await?, plan.saga.saga_id).await?)
    }

    /// Decides the command if it waits.
    async fn decide(&self, command_id: &str, decide: &Decide) -> Result {
        let Some(id) = command_id.strip_suffix(":forward") else {
            return Ok(());
        };
        for (_, host) in self.participants.values() {
            if let Some(decision) = Decision::begin(host, id).await? {
                decide(decision).await?;
            }
        }
        Ok(())
    }

    async fn retry(&self, saga: &SagaView) -> Result {
        let retry = Intervention {
            saga_id: saga.saga_id,
            expected_version: saga.version,
            actor: "the test".to_owned(),
            reason: "the cause is fixed".to_owned(),
            action: Action::Retry,
        };
        Ok(self.engine.intervene(retry).await?)
    }
}

/// Each timer is due as soon as it is set, and the third error gives a step up.
fn without_waits() -> Timing {
    let none = Duration::from_micros(1);
    Timing {
        first_try: none,
        cap_before_pivot: none,
        cap_elsewhere: none,
        cap_cannot_connect: none,
        attempts_max: 3,
        ask_first: none,
        ask_cap: none,
        ..Timing::default()
    }
}

async fn cancel(engine: &Engine, pool: &PgPool, saga_id: Uuid) -> Result {
    let mut tx = pool.begin().await?;
    let why = Failure::new("TEST", "the test cancels");
    let cancelled = engine.cancel(&mut tx, saga_id, why).await;
    engine.follow_up(commit("faults.cancel", tx, cancelled).await?.1);
    Ok(())
}

fn host(pool: PgPool, engine: Option<Engine>) -> Host {
    Host {
        board: tercet_work::Board::current(),
        participant: Participant::new(pool.clone(), Wake::default(), TOPIC),
        pool,
        path: search_path(),
        has_broker: engine.is_none(),
        engine,
    }
}

impl Handlers {
    async fn start(&self, local: &Host, script: &Script) -> Result<(Commands, Host)> {
        let host = match self.database.clone() {
            Some(database) => host(PgPoolOptions::new().connect_lazy_with(database), None),
            None => local.clone(),
        };
        // As if the time had passed in which a crashed process may still have been calling.
        let expire =
            "UPDATE outside_calls SET running_until = NULL WHERE running_until IS NOT NULL";
        durable("faults.expire", sqlx::query(expire).execute(&host.pool)).await?;
        let faulty = |named: &Named| Named {
            handler: Arc::new(FaultyHandler {
                handler: Arc::clone(&named.handler),
                direction: named.direction,
                script: script.clone(),
            }),
            ..named.clone()
        };
        let named: Vec<Named> = self.named.iter().map(faulty).collect();
        let commands = Commands::new(&named, self.state.clone(), &host, CancellationToken::new())?;
        Ok((commands, host))
    }
}

/// Calls the participants without gRPC.
struct Direct {
    /// Local ones have the engine, which has this transport. A cycle would keep connections open after a crash.
    participants: OnceLock<Weak<Participants>>,
    script: Script,
}

impl Transport for Direct {
    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        message: pb::ExecuteRequest,
    ) -> BoxFuture<'a, std::result::Result<pb::ExecuteResponse, Status>> {
        Box::pin(async move {
            let name = sent.command.participant;
            let all = self.participants.get().and_then(Weak::upgrade);
            let all = all.ok_or_else(|| Status::unavailable("the process has stopped"))?;
            let (commands, host) = all.get(name).ok_or_else(|| {
                let methods = "Faults::participant or Faults::local_participant";
                Status::unimplemented(format!("add {name} with {methods}"))
            })?;
            if let Some(engine) = &host.engine
                && sent.command_id.ends_with(":forward")
                && self.script.pass(&Moment::InFlight(sent.step.to_owned()))
                    == Some(Trouble::Cancel)
            {
                let cancelled = cancel(engine, &host.pool, sent.saga_id).await;
                cancelled.map_err(|why| Status::internal(why.to_string()))?;
            }
            let trouble = self.script.pass(&Moment::Send(sent.command.name));
            if trouble == Some(Trouble::CommandLost) {
                return Err(Status::deadline_exceeded("the command is lost"));
            }
            let response = commands.execute(request(message, DEADLINE)).await;
            if host.engine.is_some() {
                // An attempt moves the saga. If it raced with the ack, two runs would pass different moments.
                commands.attempts.finish().await;
            }
            if trouble == Some(Trouble::ReplyLost) {
                return Err(Status::deadline_exceeded("the reply is lost"));
            }
            response.map(tonic::Response::into_inner)
        })
    }
}
