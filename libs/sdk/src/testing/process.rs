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

use futures::future::{BoxFuture, join_all};
use sqlx::{
    Postgres, Transaction,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tercet_connect::{Variables, kafka::KafkaSettings};
use tercet_crash_point::{durable, halt_this_thread_after};
use tercet_outbox::Wake;
use tercet_participant::Participant;
use tercet_saga::{
    Class, Definition, Direction, Failure, OUTCOME_PENDING, Saga, TIME_IS_UP, Timing,
};
use tercet_saga_postgres::{
    Action, Engine, EngineOptions, Intervention, Outgoing, SagaRef, SendError,
    admin::{self, SagaView},
};
use tercet_statements::solo::{self, Solo};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use uuid::Uuid;

use super::{
    database::paths,
    fault::{FaultyHandler, Moment, Script, Trouble},
};
use crate::{
    command::{Command, Reply},
    error::{Error, ErrorKind, Result},
    local::Local,
    orchestrator::Orchestrator,
    participant::{
        Commands, Decision, Host, Named, Outside, State, Systems, early, request::Request,
    },
    running,
    transport::{Heard, Transport, call_local},
    wait,
};

/// Each round sends a command. A saga that needs more never ends.
const ROUNDS_PER_STEP_MAX: usize = 30;
const TOPIC: &str = "faults";
const RECORD_LIMIT: &str = "KAFKA_MESSAGE_MAX_BYTES";

/// What the author does with a command that waits.
pub(super) type Decide = Arc<dyn Fn(Decision) -> BoxFuture<'static, Result> + Send + Sync>;

#[derive(Clone)]
pub(super) struct StepDecision {
    /// `None` for a wait.
    pub(super) participant: Option<&'static str>,
    pub(super) step: &'static str,
    pub(super) reply: std::result::Result<Reply, String>,
}

/// What a process starts from.
pub(super) struct Plan<S: Saga> {
    pub(super) orchestrator: PgConnectOptions,
    pub(super) participants: Vec<Handlers>,
    /// They run together.
    pub(super) sagas: Vec<(SagaRef, S::Data)>,
    pub(super) decide: Decide,
    pub(super) decisions: Vec<StepDecision>,
    /// For local steps.
    pub(super) state: State,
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

type Participants = HashMap<&'static str, (Commands, Host, Systems)>;

/// Blocks until the sagas have ended, or returns `None` after a crash.
pub(super) fn run<S>(plan: &Plan<S>) -> Result<Option<Vec<SagaView>>>
where
    S: Saga<Command = Command, Local = Local, Reply = Reply>,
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
    host: Host,
    engine: Engine,
    participants: Arc<Participants>,
}

impl Process {
    async fn start<S>(plan: &Plan<S>) -> Result<Self>
    where
        S: Saga<Command = Command, Local = Local, Reply = Reply>,
    {
        let transport = Arc::new(Direct {
            participants: OnceLock::new(),
            script: plan.script.clone(),
        });
        let mut local = host(plan.orchestrator.clone(), &KafkaSettings::default()).await?;
        let orchestrator = Orchestrator {
            name: TOPIC,
            transport: Arc::clone(&transport) as Arc<dyn Transport>,
            pool: local.pool.clone(),
            solo: local.solo.clone(),
            state: plan.state.clone(),
            topic: Some(TOPIC.to_owned()),
            wake: Wake::default(),
            abandoned: tokio::sync::watch::Sender::new(()),
        };
        let definition = Definition::<S>::build(without_waits())?.without_delays();
        let mut options = EngineOptions::new("faults");
        options.timer_interval = None;
        let engine = Engine::builder(local.pool.clone(), options).solo(local.solo.clone());
        let engine = engine.saga(definition, orchestrator).build();
        (local.engine, local.has_broker) = (Some(engine.clone()), false);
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
            host: local,
            engine,
            participants,
        })
    }

    async fn drive<S: Saga>(&self, plan: &Plan<S>) -> Result<Vec<SagaView>> {
        for (saga, data) in &plan.sagas {
            if self.find(saga.saga_id).await?.is_none() {
                let start = |mut tx: Transaction<'static, Postgres>| async move {
                    (
                        self.engine
                            .start::<S>(&mut tx, saga.clone(), data.clone())
                            .await,
                        tx,
                    )
                };
                self.engine.follow_up(
                    self.host
                        .solo
                        .commit("faults.start", &start, |_| false)
                        .await?,
                );
                for decision in &plan.decisions {
                    if plan.script.pass(&Moment::Ahead(decision.step)).is_some() {
                        self.decide_step(saga.saga_id, decision).await?;
                    }
                }
            }
        }
        for _ in 0..ROUNDS_PER_STEP_MAX * S::steps().len() {
            join_all(plan.sagas.iter().map(|_| self.engine.drain())).await;
            for (_, host, _) in self.participants.values() {
                host.finish().await;
            }
            let mut ended = Vec::new();
            for (saga, _) in &plan.sagas {
                ended.extend(self.push(plan, saga.saga_id).await?);
            }
            if ended.len() == plan.sagas.len() {
                return Ok(ended);
            }
        }
        Err("the saga does not end".into())
    }

    /// Does what the saga waits for, or returns it if it has ended.
    async fn push<S: Saga>(&self, plan: &Plan<S>, id: Uuid) -> Result<Option<SagaView>> {
        let saga = self.find(id).await?.ok_or("the saga is gone")?;
        let Some(command_id) = &saga.command_id else {
            return Ok(Some(saga));
        };
        let steps = S::steps();
        let step = steps.iter().find(|step| step.name() == saga.step);
        let step = step.ok_or("the saga is at an unknown step")?;
        let reason = saga.waiting_reason.as_deref();
        let waits = reason.is_some_and(|reason| reason != OUTCOME_PENDING);
        if let Some(reason) = reason.filter(|_| saga.direction == Direction::Forward.as_str())
            && Definition::<S>::build(Timing::default())?.lacks_may_wait(&saga.step, reason)
        {
            return Err(format!(
                "the handler of {} replies that it waits, but its step lacks may_wait, so the default budget of five \
                 minutes would end that wait; add .may_wait(limit), or make the step a Wait",
                saga.step
            )
            .into());
        }
        let may_expire =
            step.is_wait() || (step.has_wait_limit() && step.class() != Class::Compensatable);
        if plan.script.pass(&Moment::Pause(saga.step.clone())) == Some(Trouble::Cancel) {
            cancel(&self.engine, &self.host, id).await?;
        } else if waits
            && saga.stuck_reason.is_none()
            && may_expire
            && plan
                .script
                .pass(&Moment::Sleep(saga.step.clone()))
                .is_some()
        {
            let age = sqlx::query(
                "UPDATE sagas SET step_since = now() - interval '100 years', next_action_at = least(next_action_at, now())
                  WHERE id = $1",
            );
            durable("faults.age", age.bind(id).execute(&self.host.pool)).await?;
            self.engine.fire_due_timers().await?;
        } else if saga
            .stuck_reason
            .as_ref()
            .is_some_and(|it| !waits || it != TIME_IS_UP)
        {
            plan.script.repair();
            self.retry(&saga).await?;
        } else {
            if waits {
                match plan.decisions.iter().find(|it| it.step == saga.step) {
                    Some(decision) => self.decide_step(id, decision).await?,
                    None if step.is_wait() => return Err(undecided(step.name())),
                    None => self.decide(command_id, &plan.decide).await?,
                }
                self.engine.ask_now(id, command_id).await?;
            }
            self.engine.fire_due_timers().await?;
        }
        Ok(None)
    }

    async fn find(&self, id: Uuid) -> Result<Option<SagaView>> {
        Ok(admin::find(&mut *self.host.pool.acquire().await?, id).await?)
    }

    async fn decide_step(&self, id: Uuid, decision: &StepDecision) -> Result {
        let Some(participant) = decision.participant else {
            let reply = decision.reply.clone()?;
            let decide = wait::decide(&self.host, &self.engine, id, decision.step, reply);
            return Box::pin(decide).await.map(drop);
        };
        let unknown = || format!("{participant} is no participant of this test");
        let (_, host, _) = self.participants.get(participant).ok_or_else(unknown)?;
        Box::pin(early::decide(
            host,
            id,
            decision.step,
            decision.reply.clone()?,
        ))
        .await
        .map(drop)
    }

    /// Decides the command if it waits.
    async fn decide(&self, command_id: &str, decide: &Decide) -> Result {
        let Some(id) = command_id.strip_suffix(":forward") else {
            return Ok(());
        };
        for (_, host, _) in self.participants.values() {
            match Decision::begin(host, id).await {
                Ok(Some(decision)) => decide(decision).await?,
                // The step may be another participant's.
                Err(error) if error.kind() != ErrorKind::TooEarly => return Err(error),
                _ => {}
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

fn undecided(wait: &str) -> Error {
    format!("the wait {wait} needs a decision: add it with Faults::decide_step").into()
}

/// Each timer is due as soon as it is set, and the third error gives a step up.
fn without_waits() -> Timing {
    let none = Duration::from_micros(1);
    Timing {
        first_try: none,
        cap_before_pivot: none,
        cap_elsewhere: none,
        cap_cannot_connect: none,
        attempts_max: Some(3),
        ask_first: none,
        ask_cap: none,
        ..Timing::default()
    }
}

async fn cancel(engine: &Engine, host: &Host, saga_id: Uuid) -> Result {
    running::cancel(
        host,
        engine,
        saga_id,
        &Failure::new("TEST", "the test cancels"),
    )
    .await
    .map(drop)
}

/// For a separate participant. Kafka's other variables, and an invalid limit, may be the application's own.
fn with_record_limit() -> KafkaSettings {
    let limit = Variables::from_env()
        .get(RECORD_LIMIT)
        .map(|it| (RECORD_LIMIT, it.to_owned()));
    KafkaSettings::read(&limit.into_iter().collect()).unwrap_or_default()
}

/// Of a participant that runs no sagas.
async fn host(database: PgConnectOptions, kafka: &KafkaSettings) -> Result<Host> {
    let pool = PgPoolOptions::new().connect_lazy_with(database);
    let mut options = solo::Options::default();
    options.search_path = Some(paths().application);
    Ok(Host {
        board: tercet_work::Board::current(),
        participant: Participant::new(pool.clone(), Wake::default(), TOPIC),
        solo: Solo::new(&pool, options).await?,
        tasks: TaskTracker::new(),
        pool,
        has_broker: true,
        record_bytes_max: kafka.record_bytes_max(),
        engine: None,
    })
}

impl Handlers {
    async fn start(&self, local: &Host, script: &Script) -> Result<(Commands, Host, Systems)> {
        let host = match self.database.clone() {
            Some(database) => host(database, &with_record_limit()).await?,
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
            outside: named.outside.clone().map(Outside::without_pauses),
            ..named.clone()
        };
        let named: Vec<Named> = self.named.iter().map(faulty).collect();
        let handlers = named.iter().map(|named| (named, self.state.clone()));
        let systems = Systems::new(TOPIC, handlers, &host, &CancellationToken::new());
        Ok((
            Commands::new(&named, &self.state, &host, &systems)?,
            host,
            systems,
        ))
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
        request: Request,
    ) -> BoxFuture<'a, std::result::Result<Heard, SendError>> {
        Box::pin(async move {
            let lost = |why: &str| SendError::NoAck(why.to_owned());
            let name = sent.command.participant;
            let all = self.participants.get().and_then(Weak::upgrade);
            let all = all.ok_or_else(|| lost("the process has stopped"))?;
            let (commands, host, systems) = all.get(name).ok_or_else(|| {
                let methods = "Faults::participant or Faults::local_participant";
                SendError::Rejected(format!("add {name} with {methods}"))
            })?;
            if let Some(engine) = &host.engine
                && sent.command_id.ends_with(":forward")
                && self.script.pass(&Moment::InFlight(sent.step.to_owned()))
                    == Some(Trouble::Cancel)
            {
                let cancelled = cancel(engine, host, sent.saga_id).await;
                cancelled.map_err(|why| lost(&why.to_string()))?;
            }
            let trouble = self.script.pass(&Moment::Send(sent.command.name));
            if trouble == Some(Trouble::CommandLost) {
                return Err(lost("the command is lost"));
            }
            let response = call_local(commands, sent, request, Duration::MAX).await;
            let dispatched = Box::pin(systems.dispatch_once()).await;
            dispatched.map_err(|why| lost(&why.to_string()))?;
            if host.engine.is_some() {
                // An attempt moves the saga. If it raced with the ack, two runs would pass different moments.
                host.finish().await;
            }
            if trouble == Some(Trouble::ReplyLost) {
                return Err(lost("the reply is lost"));
            }
            response
        })
    }
}
