//! Starts a [`Service`]: its database, then the parts that its settings ask for.

use std::{
    collections::{HashMap, HashSet},
    iter, mem,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures::FutureExt as _;
use sqlx::PgPool;
use tercet_batching::Limits;
use tercet_connect::{Variables, grpc::Credentials};
use tercet_inbox::{Consumer, ConsumerOptions, Health};
use tercet_outbox::Wake;
use tercet_participant::Participant;
use tercet_protocol::{
    ERRORS, FILE_DESCRIPTOR_SET, OPERATOR, ORCHESTRATOR,
    v1::{
        participant_service_server::ParticipantServiceServer,
        saga_admin_service_server::SagaAdminServiceServer, wait_service_server::WaitServiceServer,
    },
};
use tercet_saga_postgres::Engine;
use tercet_service_kit::{
    access::Methods,
    client::Peer,
    installation::Membership,
    server::{GrpcServer, MESSAGE_BYTES_MAX},
    shutdown::Shutdown,
    startup::Startup,
};
use tokio::sync::watch;
use tokio_util::task::TaskTracker;

use crate::{
    config::POOL_SIZES,
    database,
    deployment::{Deployment, Program},
    error::Result,
    installation,
    orchestrator::{Orchestrator, Outcomes},
    participant::{Commands, Host, Named, Server, Systems},
    restore, retention,
    running::Running,
    service::Service,
    topic,
    transport::{EXECUTE, Local, Routes},
    waits::{self, Waits},
};
use tercet_saga_postgres::protocol::admin::SagaAdmin;

const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);
/// Beside the pool, for the sagas' transitions. Their starts have one more.
const OUTCOME_CONNECTIONS: u32 = 1;
/// Beside those, if the commands of a handler share transactions.
const BATCH_CONNECTIONS: u32 = 3;

/// They apply if authentication is on.
const ROLES: Methods = &[
    (EXECUTE, &[ORCHESTRATOR]),
    ("tercet.saga.v1.WaitService/AbandonSteps", &[ORCHESTRATOR]),
    ("tercet.saga.v1.WaitService/GetEndedWaits", &[ORCHESTRATOR]),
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

async fn start(mut service: Service) -> Result<Running> {
    let is_whole = service.is_whole();
    if !is_whole {
        service.config.connect_to_other_services()?;
    }
    service.check()?;
    let (config, shutdown) = (service.config.clone(), Shutdown::new(SHUTDOWN_GRACE));
    let [grpc, admin] = [config.grpc_addr, config.admin_addr].map(|it| config.listening(it));
    let mut startup =
        Startup::begin_with(&config.environment(), grpc, admin, shutdown.clone()).await?;
    // Before the database is migrated, because a URL may be refused.
    let routes = Arc::new(service.routes(&mut startup)?);
    let instance = config.instance();
    let migrations = service.all_migrations();
    let database = database::open(&mut startup, &config, &instance, &migrations).await?;
    let (pool, solo, db) = (database.pool, database.solo, database.application);
    restore::watch(&mut startup, &pool).boxed().await?;
    routes.pool.get_or_init(|| pool.clone());

    let consumes = !service.sagas.is_empty() && !is_whole && config.has_broker();
    let membership = installation::enter(&mut startup, &config, &pool, &instance, consumes);
    let membership = membership.boxed().await?;
    let wake = service.relay(&mut startup, &pool, &instance).await?;
    let topic = config.topic_of(config.name);
    let orchestrator = Orchestrator {
        name: config.name,
        transport: routes.clone(),
        pool: pool.clone(),
        solo: solo.clone(),
        state: service.state.clone(),
        topic: config.has_broker().then(|| topic.clone()),
        wake: wake.clone(),
        abandoned: watch::Sender::new(()),
    };
    let (kinds, sagas): (Vec<_>, Vec<_>) = mem::take(&mut service.sagas).into_iter().unzip();
    let mut engine = Engine::builder(pool.clone(), &*instance)
        .batch_connections(OUTCOME_CONNECTIONS)
        .restore_check(restore::RESTORED_AT)
        .solo(solo.other_kind());
    for register in sagas {
        engine = register(engine, orchestrator.clone())?;
    }
    let (engine, has_sagas) = (engine.build(), !kinds.is_empty());
    // A service that names its own URL as a participant wants its replies on Kafka.
    let replies_directly = has_sagas && !routes.remote.contains_key(config.name);
    let host = Host {
        board: startup.board(),
        participant: Participant::new(pool.clone(), wake, topic)
            .with_batch_connections(&pool, service.batch_connections()),
        pool: pool.clone(),
        solo,
        tasks: TaskTracker::new(),
        engine: replies_directly.then(|| engine.clone()),
        has_broker: config.has_broker(),
        record_bytes_max: startup.security.kafka.record_bytes_max(),
    };

    finish_handlers(&mut startup, &host);
    let systems = service.call_other_systems(&mut startup, &host);
    let mut grpc = service.server(&host, &systems)?;
    if has_sagas {
        engine.register().await?;
        service.run_sagas(&mut startup, &host, &engine, &routes, &systems)?;
        Waits::new(&host, &engine, routes, &kinds, orchestrator.abandoned).spawn(&mut startup);
        let admin = SagaAdminServiceServer::new(SagaAdmin::new(pool.clone(), engine.clone()));
        grpc = grpc.service(admin.max_decoding_message_size(MESSAGE_BYTES_MAX));
    }
    if let Some(membership) = membership {
        service.consume_replies(&mut startup, &pool, &engine, &instance, membership);
    }
    retention::spawn(&mut startup, &pool, config.retention, kinds, !consumes);
    let (served, program) = (startup.serve(grpc)?, service.program());
    Ok(Running::new(served, shutdown, db, engine, host, program))
}

/// Before the workers stop, so that the relay still publishes their replies.
fn finish_handlers(startup: &mut Startup, host: &Host) {
    let (host, calls_finished) = (host.clone(), startup.calls_finished());
    startup.tasks.intake("handlers", async move {
        calls_finished.cancelled().await;
        host.finish().await;
    });
}

impl Service {
    /// Starts the service: waits for the database, migrates it, and starts the engine. With a broker it also starts the
    /// gRPC server, the outbox relay and the consumer of replies.
    ///
    /// # Errors
    /// Fails if a setting or a saga's steps are invalid, an address is in use, or the database refuses the service.
    pub async fn start(self) -> Result<Running> {
        start(self).boxed().await
    }

    /// Checks whether this program can continue the live sagas. Call it before you deploy the program, with the live
    /// database, which it only reads.
    ///
    /// The program must have the version of each live saga, read its data without loss, and have handlers that can read
    /// its remaining commands and undos. The handlers of [other services](Self::participant) are not checked.
    ///
    /// # Errors
    /// Fails if a saga's steps are invalid or need a new version, the database is unavailable, or this service has
    /// never run on it.
    pub async fn check_deployment(&self) -> Result<Deployment> {
        self.check()?;
        self.invalid.clone().map_or(Ok(()), Err)?;
        let mut conn = Box::pin(database::read_only(&self.config)).await?;
        let program = self.program();
        let (deployment, _) = program.check(&mut conn).await?;
        if deployment.gaps.is_empty() {
            program.check_versions(&mut conn).await?;
        }
        Ok(deployment)
    }

    /// This service and its local participants, with their names.
    fn parts(&self) -> impl Iterator<Item = (&'static str, &Self)> {
        let local = self.local_participants.iter().map(|(name, it)| (*name, it));
        iter::once((self.config.name, self)).chain(local)
    }

    fn all_migrations(&self) -> Vec<(&'static str, &[&'static str])> {
        let parts = self.parts();
        parts.map(|(name, own)| (name, &*own.migrations)).collect()
    }

    fn program(&self) -> Program {
        let local = self
            .parts()
            .map(|(name, part)| (name, Some(part.commands.clone())));
        let remote = self.participants.iter().map(|(name, _)| (*name, None));
        let has_callers = self.config.has_broker() || self.kinds.is_empty();
        Program {
            kinds: self.kinds.clone(),
            handlers: local.chain(remote).collect(),
            served: (has_callers && !self.commands.is_empty()).then_some(self.config.name),
        }
    }

    /// In the background, so that the start does not grow with the live sagas.
    fn check_live_sagas(&self, startup: &mut Startup, pool: PgPool, engine: Engine) {
        let (program, stop) = (self.program(), startup.shutdown.intake());
        startup.tasks.intake("deployment-check", async move {
            if let Some(Err(error)) = stop
                .run_until_cancelled(Box::pin(program.warn_and_resend(&pool, &engine)))
                .await
            {
                tracing::warn!(%error, "cannot check the live sagas");
            }
            stop.cancelled().await;
        });
    }

    fn batch_connections(&self) -> u32 {
        let mut handlers = self.parts().flat_map(|(_, part)| &part.commands);
        1 + BATCH_CONNECTIONS * u32::from(handlers.any(Named::is_batched))
    }

    /// Whether it runs sagas without another service.
    fn is_whole(&self) -> bool {
        !self.sagas.is_empty() && self.participants.is_empty()
    }

    /// Finds wiring that cannot work, before anything is changed.
    fn check(&self) -> Result {
        let name = self.config.name;
        if !POOL_SIZES.contains(&self.config.pool_size) {
            return Err(format!("the pool_size of {name} must be within {POOL_SIZES:?}").into());
        }
        if let Some(invalid) = self
            .config
            .invalid_prefix
            .as_deref()
            .filter(|_| self.config.has_broker())
        {
            return Err(invalid.into());
        }
        for (part, service) in self.parts() {
            let mut handlers = service.commands.iter();
            if let Some(named) = handlers.find(|named| named.declared_for != part) {
                let (handler, other) = (named.name, named.declared_for);
                return Err(format!(
                    "the handler {handler} is declared for {other}, but was added to {part}"
                )
                .into());
            }
        }
        let mut names: HashSet<_> = self
            .participants
            .iter()
            .map(|it| it.0)
            .chain([name])
            .collect();
        for (local, service) in &self.local_participants {
            if !names.insert(local) {
                return Err(format!("two participants of {name} have the name {local}").into());
            }
            if !(service.sagas.is_empty()
                && service.participants.is_empty()
                && service.local_participants.is_empty())
            {
                return Err(format!(
                    "{local} is a local participant: add its sagas and participants to {name}"
                )
                .into());
            }
        }
        Ok(())
    }

    async fn relay(&self, startup: &mut Startup, pool: &PgPool, instance: &str) -> Result<Wake> {
        let config = &self.config;
        if !config.has_broker() {
            return Ok(Wake::default());
        }
        let mut topics = self.participants_topics();
        topics.push(config.topic_of(config.name));
        // It may be its own participant, and Kafka refuses a request that names a topic twice.
        topics.sort();
        topics.dedup();
        topic::create(&startup.security.kafka, &config.brokers, &topics)
            .boxed()
            .await;
        let source = format!("//{}/{}", config.topic_prefix, config.name);
        Ok(startup.relay(pool, &config.brokers, instance, &source)?)
    }

    /// Each other service has its own channels, circuit breaker and membership in `/readyz`.
    fn routes(&self, startup: &mut Startup) -> Result<Routes> {
        let mut remote = HashMap::new();
        for (name, url) in &self.participants {
            let urls = tercet_service_kit::settings::http_urls(url);
            let urls = urls.map_err(|why| format!("the URL of {name}: {why}"))?;
            let credentials = Credentials::read(&Variables::from_env(), name)?;
            let peer = Peer::with_credentials(name, &urls, credentials)?;
            startup.follow_peer(name, &peer);
            remote.insert(*name, peer);
        }
        Ok(Routes {
            name: self.config.name,
            remote,
            local: OnceLock::new(),
            pool: OnceLock::new(),
        })
    }

    fn call_other_systems(&self, startup: &mut Startup, host: &Host) -> Systems {
        let handlers = self.parts().flat_map(|(_, part)| {
            let with_state = |named| (named, part.state.within(&self.state));
            part.commands.iter().map(with_state)
        });
        let stop = startup.shutdown.intake();
        let systems = Systems::new(self.config.name, handlers, host, &stop);
        // As one of the host's tasks, so that a shutdown also waits for the last calls that it begins.
        let dispatch = host.tasks.track_future(systems.clone().dispatch());
        startup.tasks.intake("outside-calls", async move {
            dispatch.await;
            stop.cancelled().await;
        });
        systems
    }

    /// The handlers of one of its [parts](Self::parts).
    fn commands_of(&self, part: &Self, host: &Host, systems: &Systems) -> Result<Commands> {
        Commands::new(
            &part.commands,
            &part.state.within(&self.state),
            host,
            systems,
        )
    }

    fn server(&self, host: &Host, systems: &Systems) -> Result<GrpcServer> {
        let grpc = GrpcServer::new(ERRORS)
            .access(ROLES)
            .describe(FILE_DESCRIPTOR_SET);
        if self.commands.is_empty() {
            return Ok(grpc);
        }
        let server = ParticipantServiceServer::new(Server {
            commands: self.commands_of(self, host, systems)?,
            pool: host.pool.clone(),
            retention: self.config.retention,
        });
        let grpc = grpc.service(WaitServiceServer::new(waits::Server {
            name: self.config.name,
            pool: host.pool.clone(),
        }));
        Ok(grpc.service(server.max_decoding_message_size(MESSAGE_BYTES_MAX)))
    }

    fn run_sagas(
        &self,
        startup: &mut Startup,
        host: &Host,
        engine: &Engine,
        routes: &Routes,
        systems: &Systems,
    ) -> Result {
        self.check_live_sagas(startup, host.pool.clone(), engine.clone());
        let mut local = Local::new();
        for (name, part) in self.parts().filter(|(_, part)| !part.commands.is_empty()) {
            local.insert(name, self.commands_of(part, host, systems)?);
        }
        let local = Arc::new(local);
        routes.local.get_or_init(|| Arc::downgrade(&local));
        // A shutdown waits for all handlers before it stops the workers. So an engine that calls handlers stops earlier.
        let (host, engine, is_intake) = (host.clone(), engine.clone(), !local.is_empty());
        let run = |stop| async move {
            let _local = local;
            let ended = engine.run(stop).await;
            host.finish().await;
            ended
        };
        if is_intake {
            startup
                .tasks
                .intake("sagas", run(startup.shutdown.intake()));
        } else {
            startup
                .tasks
                .spawn("sagas", run(startup.shutdown.workers()));
        }
        Ok(())
    }

    fn consume_replies(
        &self,
        startup: &mut Startup,
        pool: &PgPool,
        engine: &Engine,
        instance: &str,
        membership: watch::Receiver<Membership>,
    ) {
        let config = &self.config;
        let group = config.consumer_group();
        let mut options =
            ConsumerOptions::new(&config.brokers, group, self.participants_topics(), instance);
        // Replies share transactions, so they need no connection each.
        options.concurrency_max = Limits::default().items_max;
        options.batch_max = options.concurrency_max;
        options.membership = Some(membership);
        retention::set_inbox(&mut options, startup);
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

#[cfg(test)]
mod tests {
    use prost_reflect::DescriptorPool;

    use super::*;

    #[test]
    fn each_method_has_the_role_of_its_caller() {
        let pool = DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap();
        let mut methods = 0;
        for service in pool.services() {
            let is_admin = service.name() == "SagaAdminService";
            let role = [if is_admin { OPERATOR } else { ORCHESTRATOR }];
            for method in service.methods() {
                let path = format!("{}/{}", service.full_name(), method.name());
                assert!(ROLES.contains(&(&path, &role)), "{path}");
                methods += 1;
            }
        }
        assert_eq!(methods, ROLES.len());
    }
}
