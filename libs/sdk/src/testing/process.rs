//! The orchestrator and its participants, from a start to the saga's end or to a crash.
//!
//! They are the real engine, guards and handlers, on a runtime of their own. Commands are direct calls, and replies
//! come with the acks. Nothing runs in the background: [`Process::drive`] sends the commands and fires the timers.

use std::{collections::HashMap, sync::Arc, time::Duration};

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

use super::fault::{FaultyHandler, Moment, Script, Trouble};
use crate::{
    command::{Command, Reply, Sql},
    error::Result,
    orchestrator::{Orchestrator, definition},
    participant::{Commands, Decision, Named},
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
    pub(super) participants: Vec<(&'static str, PgConnectOptions, Vec<Named>)>,
    pub(super) saga: SagaRef,
    pub(super) data: S::Data,
    pub(super) decide: Decide,
    pub(super) script: Script,
}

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
    participants: Arc<Direct>,
}

impl Process {
    async fn start<S>(plan: &Plan<S>) -> Result<Self>
    where
        S: Saga<Command = Command, Local = Sql, Reply = Reply>,
    {
        let participants = Arc::new(Direct::start(plan).await?);
        let pool = PgPoolOptions::new().connect_lazy_with(plan.orchestrator.clone());
        let orchestrator = Orchestrator {
            transport: Arc::clone(&participants) as Arc<dyn Transport>,
            pool: pool.clone(),
            topic: TOPIC.to_owned(),
            wake: Wake::default(),
        };
        let definition = definition::<S>(without_waits())?;
        let engine = Engine::builder(pool.clone(), "faults").saga(definition, orchestrator);
        Ok(Self {
            pool,
            engine: engine.build(),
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
            for (commands, _) in self.participants.by_name.values() {
                commands.attempts.finish().await;
            }
            let saga = self.find(plan).await?.ok_or("the saga is gone")?;
            let Some(command_id) = &saga.command_id else {
                return Ok(saga);
            };
            if plan.script.pass(&Moment::Pause(saga.step.clone())) == Some(Trouble::Cancel) {
                let mut tx = self.pool.begin().await?;
                let why = Failure::new("TEST", "the test cancels");
                let cancelled = self.engine.cancel(&mut tx, id, why).await;
                (self.engine).follow_up(commit("faults.cancel", tx, cancelled).await?.1);
            } else if saga.stuck_reason.is_some() {
                plan.script.repair();
                self.retry(&saga).await?;
            } else {
                if saga
                    .waiting_reason
                    .is_some_and(|reason| reason != OUTCOME_PENDING)
                {
                    self.participants.decide(command_id, &plan.decide).await?;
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

/// The participants, without gRPC.
struct Direct {
    by_name: HashMap<&'static str, (Commands, Participant)>,
    script: Script,
}

impl Direct {
    async fn start<S: Saga>(plan: &Plan<S>) -> Result<Self> {
        let faulty = |named: &Named| Named {
            handler: Arc::new(FaultyHandler {
                handler: Arc::clone(&named.handler),
                direction: named.direction,
                script: plan.script.clone(),
            }),
            ..named.clone()
        };
        let mut by_name = HashMap::new();
        for (name, database, handlers) in &plan.participants {
            let pool = PgPoolOptions::new().connect_lazy_with(database.clone());
            // As if the time had passed in which a crashed process may still have been calling.
            let expire =
                "UPDATE outside_calls SET running_until = NULL WHERE running_until IS NOT NULL";
            durable("faults.expire", sqlx::query(expire).execute(&pool)).await?;
            let participant = Participant::new(pool.clone(), Wake::default(), TOPIC);
            let handlers: Vec<Named> = handlers.iter().map(faulty).collect();
            let commands = Commands::new(&handlers, &pool, &participant, CancellationToken::new())?;
            by_name.insert(*name, (commands, participant));
        }
        Ok(Self {
            by_name,
            script: plan.script.clone(),
        })
    }

    /// Decides the command if it waits.
    async fn decide(&self, command_id: &str, decide: &Decide) -> Result {
        let Some(id) = command_id.strip_suffix(":forward") else {
            return Ok(());
        };
        for (_, participant) in self.by_name.values() {
            if let Some(decision) = Decision::begin(participant, id).await? {
                decide(decision).await?;
            }
        }
        Ok(())
    }
}

impl Transport for Direct {
    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        message: pb::ExecuteRequest,
    ) -> BoxFuture<'a, std::result::Result<pb::ExecuteResponse, Status>> {
        Box::pin(async move {
            let name = sent.command.participant;
            let unknown = || Status::unimplemented(format!("add {name} with Faults::participant"));
            let (commands, _) = self.by_name.get(name).ok_or_else(unknown)?;
            let trouble = self.script.pass(&Moment::Send(sent.command.name));
            if trouble == Some(Trouble::CommandLost) {
                return Err(Status::deadline_exceeded("the command is lost"));
            }
            let response = commands.execute(request(message, DEADLINE)).await;
            if trouble == Some(Trouble::ReplyLost) {
                return Err(Status::deadline_exceeded("the reply is lost"));
            }
            response.map(tonic::Response::into_inner)
        })
    }
}
