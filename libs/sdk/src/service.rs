//! Builds a service from its migrations, handlers and sagas, and starts it.

use std::{collections::HashMap, fmt, marker::PhantomData, sync::Arc, time::Duration};

use serde::de::DeserializeOwned;
use sqlx::PgPool;
use tercet_connect::{Variables, grpc::Credentials};
use tercet_inbox::{Consumer, ConsumerOptions, Health};
use tercet_outbox::Wake;
use tercet_participant::{Direction, Participant};
use tercet_protocol::{
    ERRORS, FILE_DESCRIPTOR_SET, OPERATOR, ORCHESTRATOR,
    current::v1::participant_service_server::ParticipantServiceServer,
    current::v1::saga_admin_service_server::SagaAdminServiceServer,
};
use tercet_saga::{Saga, Timing};
use tercet_saga_postgres::{Engine, EngineBuilder};
use tercet_service_kit::{
    access::Methods,
    client::Peer,
    database::{MigrateMode, PoolSettings},
    server::{GrpcServer, MESSAGE_BYTES_MAX},
    shutdown::Shutdown,
    startup::{Database, Startup},
};

use crate::{
    admin::SagaAdmin,
    command::{Command, Reply, Sql},
    config::Config,
    error::{Error, Result},
    orchestrator::{Orchestrator, Outcomes, definition},
    participant::{
        Commands, Handler, InTransaction, Named, Outside, OutsideCall, Returned, WithoutTransaction,
    },
    running::Running,
    schema, topic,
    transport::{EXECUTE, Grpc},
};

const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);
const CONNECTIONS: u32 = 8;
const STOPPED: &str = "the service was stopped during its start";

/// They apply if authentication is on.
const ROLES: Methods = &[
    (EXECUTE, &[ORCHESTRATOR]),
    ("tercet.saga.v1.SagaAdminService/ListSagas", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/SearchSagas", &[OPERATOR]),
    (
        "tercet.saga.v1.SagaAdminService/ListStuckGroups",
        &[OPERATOR],
    ),
    (
        "tercet.saga.v1.SagaAdminService/ListLiveVersions",
        &[OPERATOR],
    ),
    ("tercet.saga.v1.SagaAdminService/GetSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/RetrySaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/TurnBackSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/SkipStep", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/CloseSaga", &[OPERATOR]),
];

type Register = Box<dyn FnOnce(EngineBuilder, Orchestrator) -> Result<EngineBuilder> + Send + Sync>;

/// A service with a database of its own. With [commands](Self::command) it is a participant, with
/// [sagas](Self::saga) an orchestrator. It may be both.
#[must_use = "`start` starts it"]
pub struct Service {
    config: Config,
    pub(crate) migrations: Vec<&'static str>,
    pub(crate) commands: Vec<Named>,
    participants: Vec<(&'static str, String)>,
    sagas: Vec<Register>,
}

impl Service {
    /// A service that does nothing yet.
    pub fn new(config: Config) -> Self {
        Self {
            config,
            migrations: Vec::new(),
            commands: Vec::new(),
            participants: Vec::new(),
            sagas: Vec::new(),
        }
    }

    /// SQL that runs once in the life of the database, after the libraries' tables are created. Never change or
    /// reorder one that has run: add another.
    pub fn migration(mut self, sql: &'static str) -> Self {
        self.migrations.push(sql);
        self
    }

    /// The handler of a step. It takes effect once for a step of a saga, and never after the step's undo. If it
    /// refuses, it must have changed nothing that needs an undo. After an error, the saga sends the command again.
    ///
    /// It must change nothing but `call.db`. For anything else there is [`outside_command`](Self::outside_command).
    pub fn command<A: DeserializeOwned + Send + 'static>(
        self,
        name: &'static str,
        handler: impl for<'a> Handler<'a, A, Reply>,
    ) -> Self {
        self.handle(name, Direction::Forward, handler)
    }

    /// The handler of an undo, which cannot be refused. It takes effect once, and only if the step was done or waits.
    pub fn undo<A: DeserializeOwned + Send + 'static>(
        self,
        name: &'static str,
        handler: impl for<'a> Handler<'a, A, ()>,
    ) -> Self {
        self.handle(name, Direction::Backward, handler)
    }

    /// The handler of a step that calls another system. It runs outside any transaction, and again after an error, a
    /// timeout or a crash, always with the same [`OutsideCall::id`]. Any error means that the result is unknown, so
    /// the step's undo runs if the saga compensates. That undo never runs beside an attempt of this handler.
    pub fn outside_command<A, F>(
        self,
        name: &'static str,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
        F: Future<Output = Result<Reply>> + Send,
    {
        self.handle_outside(name, Direction::Forward, outside, handler)
    }

    /// The handler of an undo that calls another system. It is repeated until it succeeds. It must also succeed if the
    /// step had no effect, or is undone already.
    pub fn outside_undo<A, F>(
        self,
        name: &'static str,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
        F: Future<Output = Result> + Send,
    {
        self.handle_outside(name, Direction::Backward, outside, handler)
    }

    /// Another service that the sagas send commands to. `name` is its [`Config::name`], which also names its topic.
    /// Several URLs are separated by commas.
    pub fn participant(mut self, name: &'static str, url: impl Into<String>) -> Self {
        self.participants.push((name, url.into()));
        self
    }

    /// A kind of saga that this service runs, or a version of one.
    pub fn saga<S: Saga<Command = Command, Local = Sql, Reply = Reply>>(self) -> Self {
        self.saga_with::<S>(Timing::default())
    }

    /// [`saga`](Self::saga) with other waits and budgets.
    pub fn saga_with<S: Saga<Command = Command, Local = Sql, Reply = Reply>>(
        mut self,
        timing: Timing,
    ) -> Self {
        self.sagas.push(Box::new(|engine, orchestrator| {
            Ok(engine.saga(definition::<S>(timing)?, orchestrator))
        }));
        self
    }

    /// Waits for the database, migrates it, and starts the gRPC server, the outbox relay, the engine and its consumer.
    ///
    /// # Errors
    /// A setting or a saga's steps are invalid, an address is in use, or the database refuses.
    pub async fn start(mut self) -> Result<Running> {
        let (config, shutdown) = (self.config.clone(), Shutdown::new(SHUTDOWN_GRACE));
        let mut startup =
            Startup::begin(config.grpc_addr, config.admin_addr, shutdown.clone()).await?;
        let instance = config.instance();
        let pool = self.database(&mut startup, &instance).await?;
        let mut topics = self.participants_topics();
        topics.push(config.topic_of(config.name));
        topic::create(&startup.security.kafka, &config.brokers, &topics).await;
        let source = format!("//{}/{}", config.topic_prefix, config.name);
        let wake = startup.relay(&pool, &config.brokers, &instance, &source)?;
        let participant =
            Participant::new(pool.clone(), wake.clone(), config.topic_of(config.name));

        let mut grpc = GrpcServer::new(ERRORS)
            .access(ROLES)
            .describe(FILE_DESCRIPTOR_SET);
        if !self.commands.is_empty() {
            let commands = Commands::new(&self.commands, &pool, &participant, shutdown.intake())?;
            // Before the workers stop, so that the relay still publishes their replies.
            let (attempts, intake) = (commands.attempts.clone(), shutdown.intake());
            startup.tasks.intake("outside-calls", async move {
                intake.cancelled().await;
                attempts.finish().await;
            });
            let commands = ParticipantServiceServer::new(commands);
            grpc = grpc.service(commands.max_decoding_message_size(MESSAGE_BYTES_MAX));
        }
        let has_sagas = !self.sagas.is_empty();
        let engine = self.engine(&mut startup, &pool, wake, &instance)?;
        if has_sagas {
            engine.register().await?;
            self.run_sagas(&mut startup, &pool, &engine, &instance);
            let admin = SagaAdminServiceServer::new(SagaAdmin::new(pool.clone(), engine.clone()));
            grpc = grpc.service(admin.max_decoding_message_size(MESSAGE_BYTES_MAX));
        }
        Ok(Running::new(
            startup.serve(grpc)?,
            shutdown,
            pool,
            engine,
            participant,
        ))
    }

    fn handle<A: DeserializeOwned + Send + 'static, T: Returned>(
        mut self,
        name: &'static str,
        direction: Direction,
        handler: impl for<'a> Handler<'a, A, T>,
    ) -> Self {
        self.commands.push(Named {
            name,
            direction,
            handler: Arc::new(InTransaction(handler, PhantomData)),
            outside: None,
        });
        self
    }

    fn handle_outside<A, T: Returned, F: Future<Output = Result<T>> + Send>(
        mut self,
        name: &'static str,
        direction: Direction,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
    {
        self.commands.push(Named {
            name,
            direction,
            handler: Arc::new(WithoutTransaction(handler, PhantomData)),
            outside: Some(outside.clone()),
        });
        self
    }

    async fn database(&self, startup: &mut Startup, instance: &str) -> Result<PgPool> {
        let url = self.config.database_url.clone();
        let database = Database {
            migrate_url: self.config.migrate_url.clone().unwrap_or(url.clone()),
            url,
            migrate: MigrateMode::default(),
            pool: PoolSettings {
                application_name: instance.to_owned(),
                connections_max: CONNECTIONS,
            },
        };
        let migrator = schema::migrator(&self.migrations);
        let name = self.config.name;
        let unusable = |error| {
            let why = Error::from(error);
            let what = "needs a database of its own, and cannot use the one in its DATABASE_URL";
            format!("{name} {what}: {why}")
        };
        let pool = startup.database(&database, &migrator).await;
        let pool = pool.map_err(unusable)?;
        Ok(pool.ok_or(STOPPED)?)
    }

    /// Each participant has its own channels, circuit breaker and entry in `/readyz`.
    fn engine(
        &mut self,
        startup: &mut Startup,
        pool: &PgPool,
        wake: Wake,
        instance: &str,
    ) -> Result<Engine> {
        let mut peers = HashMap::new();
        for (name, url) in &self.participants {
            let urls = tercet_service_kit::settings::http_urls(url);
            let urls = urls.map_err(|why| format!("the URL of {name}: {why}"))?;
            let credentials = Credentials::read(&Variables::from_env(), name)?;
            let peer = Peer::with_credentials(name, &urls, credentials)?;
            startup.follow_peer(name, &peer);
            peers.insert(*name, peer);
        }
        let orchestrator = Orchestrator {
            transport: Arc::new(Grpc(peers)),
            pool: pool.clone(),
            topic: self.config.topic_of(self.config.name),
            wake,
        };
        let mut engine = Engine::builder(pool.clone(), instance);
        for register in self.sagas.drain(..) {
            engine = register(engine, orchestrator.clone())?;
        }
        Ok(engine.build())
    }

    fn run_sagas(&self, startup: &mut Startup, pool: &PgPool, engine: &Engine, instance: &str) {
        let (running, workers) = (engine.clone(), startup.shutdown.workers());
        (startup.tasks).spawn("sagas", async move { running.run(workers).await });
        if self.participants.is_empty() {
            return;
        }
        let Config {
            topic_prefix,
            name,
            brokers,
            ..
        } = &self.config;
        let group = format!("{topic_prefix}.{name}");
        let mut options =
            ConsumerOptions::new(brokers, group, self.participants_topics(), instance);
        options.keep = startup.retention.inbox;
        options.kafka = startup.security.kafka.clone();
        let consumer = Consumer::new(options, pool.clone(), Outcomes(engine.clone()));
        let consumer = consumer.leave_group_on_shutdown();
        startup.follow_optional("inbox", consumer.health(), Health::as_result);
        let intake = startup.shutdown.intake();
        startup.tasks.intake("inbox", consumer.run(intake));
    }

    fn participants_topics(&self) -> Vec<String> {
        let names = self.participants.iter().map(|(name, _)| name);
        names.map(|name| self.config.topic_of(name)).collect()
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service")
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}
