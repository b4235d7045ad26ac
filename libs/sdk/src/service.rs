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
    v1::{
        participant_service_server::ParticipantServiceServer,
        saga_admin_service_server::SagaAdminServiceServer,
    },
};
use tercet_saga::{Definition, Saga, Timing};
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
    orchestrator::{EXECUTE, Orchestrator, Outcomes},
    participant::{Commands, Handler, Named, Typed},
    running::Running,
    schema, topic,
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
    ("tercet.saga.v1.SagaAdminService/GetSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/RetrySaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/TurnBackSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/CloseSaga", &[OPERATOR]),
];

type Register = Box<dyn FnOnce(EngineBuilder, Orchestrator) -> Result<EngineBuilder> + Send + Sync>;

/// A service with a database of its own. With [commands](Self::command) it is a participant, with
/// [sagas](Self::saga) an orchestrator. It may be both.
#[must_use = "`start` starts it"]
pub struct Service {
    config: Config,
    migrations: Vec<&'static str>,
    commands: Vec<(&'static str, Named)>,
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
    pub fn command<A: DeserializeOwned + Send + 'static>(
        self,
        name: &'static str,
        handler: impl for<'a> Handler<'a, A, Reply>,
    ) -> Self {
        self.handle(name, Direction::Forward, handler, |reply| reply)
    }

    /// The handler of an undo, which cannot be refused. It takes effect once, and only if the step was done or waits.
    pub fn undo<A: DeserializeOwned + Send + 'static>(
        self,
        name: &'static str,
        handler: impl for<'a> Handler<'a, A, ()>,
    ) -> Self {
        self.handle(name, Direction::Backward, handler, |()| Reply::done())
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
            Ok(engine.saga(Definition::<S>::build(timing)?, orchestrator))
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
            let commands = ParticipantServiceServer::new(self.endpoints(&pool, &participant)?);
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

    fn handle<A: DeserializeOwned + Send + 'static, T: 'static>(
        mut self,
        name: &'static str,
        direction: Direction,
        handler: impl for<'a> Handler<'a, A, T>,
        reply: fn(T) -> Reply,
    ) -> Self {
        let argument = PhantomData;
        let handler = Arc::new(Typed {
            handler,
            reply,
            argument,
        });
        self.commands.push((name, Named { direction, handler }));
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
        let pool = startup.database(&database, &migrator).await.map_err(|error| {
 let (name, why) = (self.config.name, Error::from(error));
 format!("{name} needs a database of its own, and cannot use the one in its DATABASE_URL: {why}")
})?;
        Ok(pool.ok_or(STOPPED)?)
    }

    fn endpoints(&self, pool: &PgPool, participant: &Participant) -> Result<Commands> {
        let mut by_name = HashMap::new();
        for (name, named) in &self.commands {
            let endpoint = participant.endpoint(named.clone());
            if by_name.insert(*name, (named.clone(), endpoint)).is_some() {
                return Err(format!("two handlers have the name {name}").into());
            }
        }
        let pool = pool.clone();
        Ok(Commands { pool, by_name })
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
            peers: Arc::new(peers),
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
