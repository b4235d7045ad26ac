//! Builds the service from its settings.

use std::{collections::BTreeMap, time::Duration};

use sqlx::PgPool;
use tercet_connect::{Variables, grpc::Credentials};
use tercet_contracts::{
    ERRORS, FILE_DESCRIPTOR_SET, IDEMPOTENCY_KEY,
    access::METHODS,
    bulk::v1::bulk_job_service_server::BulkJobServiceServer,
    catalogue::v1::catalogue_service_server::CatalogueServiceServer,
    current::order::v1::{
        order_report_service_server::OrderReportServiceServer,
        order_service_server::OrderServiceServer, webhook_service_server::WebhookServiceServer,
    },
    current::saga::v1::saga_admin_service_server::SagaAdminServiceServer,
    inbox::v1::inbox_admin_service_server::InboxAdminServiceServer,
    order::v1::order_history_service_server::OrderHistoryServiceServer,
};
use tercet_idempotency::SingleFlight;
use tercet_inbox::{Consumer, ConsumerOptions, check_retention_of};
use tercet_order_model::{ADMISSION_CHECK, Service};
use tercet_saga::DefinitionError;
use tercet_saga_postgres::{EngineOptions, Overloaded};
use tercet_sdk::admin::SagaAdmin;
use tercet_service_kit::{
    chain,
    client::Peer,
    database::{self, MigrateMode},
    server::{GrpcServer, MESSAGE_BYTES_MAX},
    shutdown::Shutdown,
    startup::{Application, Startup, migrate_only},
};

use crate::{
    MIGRATOR, Settings,
    app::{self, App, REDRIVE_AGE_MAX, WatchOptions, Watchers},
    grpc::{BulkJobs, InboxAdmin, Orders, status::HTTP_STATUSES},
    operations::{
        catalogue::grpc::Catalogue,
        history::{app::HistoryProjector, grpc::OrderHistory, messaging::TopicReader},
        reports::grpc::OrderReports,
        webhooks::{app::Webhooks, gateway::Endpoint},
    },
    saga::{self, Services},
    settings::{admission_limits, cancel_hours, challenge_seconds, json_api},
    store::admin::QUERIES,
};

const SOURCE: &str = "//tercet/order";
const INBOX: &str = "inbox";

const PURGE_EVERY: Duration = Duration::from_mins(10);

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot use the database")]
    Database(#[from] database::Error),
    #[error("cannot listen")]
    Listen(#[from] std::io::Error),
    #[error("{setting} is not a URL")]
    Url {
        setting: &'static str,
        #[source]
        source: tonic::transport::Error,
    },
    #[error("cannot create the outbox relay")]
    Outbox(#[from] tercet_outbox::Error),
    #[error("invalid saga definition or timing")]
    Saga(#[from] DefinitionError),
    #[error("cannot start the saga engine")]
    Sagas(#[from] tercet_saga_postgres::Error),
    #[error("cannot insert the demo products")]
    Seed(#[from] app::Error),
}

/// Binds the addresses, waits for the database and starts all tasks. `None` after `--migrate=only`, or if
/// the shutdown began first.
pub async fn build(
    settings: &Settings,
    shutdown: Shutdown,
) -> Result<Option<Application>, StartError> {
    let database = settings.database();
    if settings.migrate == MigrateMode::Only {
        migrate_only(&database, &MIGRATOR, &shutdown).await?;
        return Ok(None);
    }
    if settings.hold_is_short() {
        tracing::warn!(
            hold_ttl_seconds = settings.hold_ttl_seconds,
            "a reservation may expire before its order is paid"
        );
    }
    let trials = tercet_order_model::MODEL.all_trials(false);
    let mut startup = settings.begin(shutdown).await?.with_trials(trials);
    let Some(pool) = startup.database(&database, &MIGRATOR).await? else {
        return Ok(None);
    };
    if tercet_admin::open_installation(&mut startup, &pool)
        .await
        .is_none()
    {
        return Ok(None);
    }
    if settings.seed_demo {
        let seed = startup.retry(|| app::seed_demo(&pool), app::Error::is_transient);
        let Some(inserted) = seed.await? else {
            return Ok(None);
        };
        tracing::info!(inserted, "demo products inserted");
    }
    let Some(webhooks) = start_webhooks(settings, &pool, &mut startup).await? else {
        return Ok(None);
    };
    let Some(app) = start_workers(settings, pool, &mut startup).await? else {
        return Ok(None);
    };
    let app = app.with_order_events(webhooks.clone());
    start_consumer(settings, &app, &mut startup);
    start_history(settings, &app, &mut startup);
    let (keep, intake) = (startup.retention.bulk_jobs, startup.shutdown.intake());
    startup
        .tasks
        .intake("bulk-jobs", app.clone().run_bulk_jobs(keep, intake));
    let waiting = app.clone().watch_waiting(startup.shutdown.intake());
    startup.tasks.intake("waiting-orders", waiting);
    let admin = tercet_admin::service(app.pool.clone(), QUERIES, startup.readiness());
    let aggregate_type = tercet_order_model::MODEL.aggregate_type;
    let outbox = tercet_admin::outbox_service(app.pool.clone(), SOURCE, aggregate_type);
    let mut services = grpc_services(app, webhooks).service(admin).service(outbox);
    if let Some(api) = json_api(&Variables::from_env()).map_err(std::io::Error::other)? {
        let api = api.statuses(HTTP_STATUSES).header(
            IDEMPOTENCY_KEY,
            &["PlaceOrder", "CancelOrder", "ReturnLines"],
        );
        services = services.json(api)?;
    }
    Ok(Some(startup.serve(services)?))
}

/// Starts the outbox relay, the saga engine, the polling for watchers, and the purge of old keys. `None` if the
/// shutdown began first.
async fn start_workers(
    settings: &Settings,
    pool: PgPool,
    startup: &mut Startup,
) -> Result<Option<App>, StartError> {
    let shutdown = startup.shutdown.clone();
    let order_topic = Service::Order.topic(&settings.topic_prefix);
    let (brokers, owner) = (&settings.kafka_brokers, &settings.instance_id);
    let wake = startup.relay(&pool, brokers, owner, SOURCE)?;

    let peers = peers(settings, startup)?;
    let payment = peers.get(&Service::Payment).cloned();
    let services = Services::with_peers(
        peers,
        Duration::from_secs(settings.hold_ttl_seconds.into()),
        order_topic.clone(),
        wake.clone(),
    );
    let options = EngineOptions::new(owner);
    let seconds = challenge_seconds(&Variables::from_env()).map_err(std::io::Error::other)?;
    let engine = saga::engine(pool.clone(), settings.timing(), services, options)?;
    let register = startup.retry(
        || engine.register(),
        tercet_saga_postgres::Error::is_transient,
    );
    if register.await?.is_none() {
        return Ok(None);
    }
    let limits = admission_limits(&Variables::from_env());
    engine.set_admission_limits(limits.map_err(|it| std::io::Error::other(it.join("; ")))?);
    startup.follow_optional(ADMISSION_CHECK, engine.overload(), |it| takes_orders(*it));
    let (running, workers) = (engine.clone(), shutdown.workers());
    let sagas = async move { running.run(workers).await };
    startup.tasks.spawn("sagas", sagas);

    let watch = WatchOptions {
        streams_max: settings.watchers_max.into(),
        ..WatchOptions::default()
    };
    let watchers = Watchers::new(watch, shutdown.intake());
    let polling = watchers.clone().run(pool.clone(), shutdown.workers());
    startup.tasks.spawn("watchers", polling);
    let purging = purge_keys(pool.clone(), shutdown);
    startup.tasks.spawn("keys", purging);

    let inner = app::Inner {
        pool,
        engine,
        wake,
        order_topic,
        hold_ttl_seconds: settings.hold_ttl_seconds,
        watchers,
        place_flights: SingleFlight::new(),
        cancel_flights: SingleFlight::new(),
    };
    let app = App::with_key_ttl(inner, startup.retention.idempotency_keys);
    let hours = cancel_hours(&Variables::from_env()).map_err(std::io::Error::other)?;
    Ok(Some(
        app.with_challenges(payment, seconds)
            .with_cancel_hours(hours),
    ))
}

/// For `/readyz`. The texts have no numbers, because each change is logged.
fn takes_orders(refusal: Option<Overloaded>) -> Result<(), String> {
    let reason = match refusal {
        None => return Ok(()),
        Some(Overloaded::Backlog { .. }) => "ORDER_BACKLOG_MAX orders are unfinished",
        Some(_) => "those in progress need longer than ORDER_WAIT_MAX_MS",
    };
    Err(format!("new orders are refused, because {reason}"))
}

/// Each participant has its own channels, circuit breaker and entry in `/readyz`.
fn peers(
    settings: &Settings,
    startup: &mut Startup,
) -> Result<BTreeMap<Service, Peer>, StartError> {
    let mut peers = BTreeMap::new();
    for service in Service::ALL {
        let Some(url) = settings.participant_url(service) else {
            continue;
        };
        let (name, setting) = (
            service.facts().program,
            service.facts().participant_url_variable,
        );
        let credentials =
            Credentials::read(&Variables::from_env(), setting).map_err(std::io::Error::other)?;
        let peer = Peer::with_credentials(name, url, credentials)
            .map_err(|source| StartError::Url { setting, source })?;
        startup.follow_peer(name, &peer);
        peers.insert(service, peer);
    }
    Ok(peers)
}

fn start_consumer(settings: &Settings, app: &App, startup: &mut Startup) {
    let topics: Vec<String> = Service::participants()
        .map(|service| service.topic(&settings.topic_prefix))
        .collect();
    let mut options = consumer_options(settings, startup, settings.consumer_group(), topics);
    // More than there are connections, because outcomes that arrive together share a transaction: enough for the
    // batch that is being saved and the next one.
    options.concurrency_max = 256;

    let fallback = Duration::from_hours(settings.topic_retention_hours.into());
    let check = check_inbox_retention(options.clone(), fallback, startup.shutdown.clone());
    startup.tasks.intake("retention-check", check);
    let outcomes = app.outcomes();
    let consumer = Consumer::new(options, app.pool.clone(), outcomes).leave_group_on_shutdown();
    startup.follow_optional(INBOX, consumer.health(), tercet_inbox::Health::as_result);
    let intake = startup.shutdown.intake();
    startup.tasks.intake(INBOX, consumer.run(intake));
}

fn consumer_options(
    settings: &Settings,
    startup: &Startup,
    group: String,
    topics: Vec<String>,
) -> ConsumerOptions {
    let mut options = ConsumerOptions::new(
        &settings.kafka_brokers,
        group,
        topics,
        &settings.instance_id,
    );
    options.keep = startup.retention.inbox;
    options.kafka = startup.security.kafka.clone();
    options.session_timeout = (options.kafka.session_timeout()).unwrap_or(options.session_timeout);
    options
}

/// Without an endpoint, the topic is not read. `None` if the shutdown began first.
async fn start_webhooks(
    settings: &Settings,
    pool: &PgPool,
    startup: &mut Startup,
) -> Result<Option<Webhooks>, StartError> {
    let endpoints = Endpoint::read_all(&Variables::from_env()).map_err(std::io::Error::other)?;
    let (webhooks, intake) = (
        Webhooks::new(pool.clone(), endpoints),
        startup.shutdown.intake(),
    );
    let upkeep = webhooks
        .clone()
        .run_upkeep(startup.retention.webhooks, intake.clone());
    startup.tasks.intake("webhook-upkeep", upkeep);
    if webhooks.names().is_empty() {
        return Ok(Some(webhooks));
    }
    let registered = startup
        .retry(|| webhooks.register(), app::Error::is_transient)
        .await;
    if registered.map_err(std::io::Error::other)?.is_none() {
        return Ok(None);
    }
    let group = format!("{}.webhooks", settings.consumer_group());
    let mut options = consumer_options(
        settings,
        startup,
        group,
        vec![Service::Order.topic(&settings.topic_prefix)],
    );
    // The other connections are for orders.
    options.concurrency_max = 2;
    let consumer = Consumer::new(options, pool.clone(), webhooks.clone()).leave_group_on_shutdown();
    startup.follow_optional(
        "webhooks",
        consumer.health(),
        tercet_inbox::Health::as_result,
    );
    startup
        .tasks
        .intake("webhook-inbox", consumer.run(intake.clone()));
    startup
        .tasks
        .intake("webhooks", webhooks.clone().deliver(intake));
    Ok(Some(webhooks))
}

fn start_history(settings: &Settings, app: &App, startup: &mut Startup) {
    let projector = HistoryProjector {
        pool: app.pool.clone(),
        reader: TopicReader {
            kafka: startup.security.kafka.clone(),
            brokers: settings.kafka_brokers.clone(),
            group: settings.consumer_group(),
            topics: Service::ALL
                .map(|service| (service, service.topic(&settings.topic_prefix)))
                .into(),
        },
        owner: settings.instance_id.clone(),
        keep: startup.retention.history,
    };
    startup
        .tasks
        .intake("history", projector.run(startup.shutdown.intake()));
}

fn grpc_services(app: App, webhooks: Webhooks) -> GrpcServer {
    let orders = OrderServiceServer::new(Orders::new(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let history = OrderHistoryServiceServer::new(OrderHistory(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let reports = OrderReportServiceServer::new(OrderReports::new(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let admin = SagaAdminServiceServer::new(SagaAdmin::new(app.pool.clone(), app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let bulk_jobs = BulkJobServiceServer::new(BulkJobs(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let catalogue = CatalogueServiceServer::new(Catalogue(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let inbox = InboxAdminServiceServer::new(InboxAdmin::new(app))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let webhooks = WebhookServiceServer::new(webhooks)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    GrpcServer::new(ERRORS)
        .access(METHODS)
        .describe(FILE_DESCRIPTOR_SET)
        .service(orders)
        .service(catalogue)
        .service(history)
        .service(reports)
        .service(admin)
        .service(bulk_jobs)
        .service(inbox)
        .service(webhooks)
}

/// Logs if a message can be delivered again after its inbox row was purged. That does no harm here: a saga applies
/// only the outcome of its outstanding command. Runs in the background, because a broker may respond late.
async fn check_inbox_retention(options: ConsumerOptions, fallback: Duration, shutdown: Shutdown) {
    let intake = shutdown.intake();
    let check = check_retention_of(&options, REDRIVE_AGE_MAX, Some(fallback));
    if let Some(Err(tercet_inbox::Error::RetentionTooShort { topic, .. })) =
        intake.run_until_cancelled(check).await
    {
        tracing::info!(
            topic,
            "topic retention exceeds inbox retention: replayed outcomes are logged as late"
        );
    }
    intake.cancelled().await;
}

/// Saves disk space only: an expired key can be used again before it is purged.
async fn purge_keys(pool: PgPool, shutdown: Shutdown) {
    let shutdown = shutdown.workers();
    loop {
        if let Err(error) = tercet_idempotency::purge(&pool).await {
            tracing::warn!(
                error = chain(&error),
                "purging expired idempotency keys failed, retrying"
            );
        }
        let pause = tokio::time::sleep(PURGE_EVERY);
        if shutdown.run_until_cancelled(pause).await.is_none() {
            return;
        }
    }
}
