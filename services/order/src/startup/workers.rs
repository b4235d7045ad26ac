//! Starts the tasks that run beside the calls.

use std::collections::BTreeMap;

use sqlx::PgPool;
use tercet_connect::{Variables, grpc::Credentials};
use tercet_model::installation::Installation;
use tercet_order_model::{ADMISSION_CHECK, Service, pause::PAUSED};
use tercet_saga_postgres::{Engine, EngineOptions, Overloaded};
use tercet_service_kit::{client::Peer, startup::Startup};

use super::error::StartError;
use crate::{
    app::{
        App, WatchOptions, Watchers,
        back_office::{history::HistoryProjector, webhooks::Webhooks},
    },
    error::Error,
    gateway::back_office::history::TopicReader,
    saga::{self, Services},
    settings::Settings,
};

/// Each participant has its own channels, circuit breaker and entry in `/readyz`.
pub(crate) fn peers(
    settings: &Settings,
    startup: &mut Startup,
) -> Result<BTreeMap<Service, Peer>, StartError> {
    let mut peers = BTreeMap::new();
    for service in Service::ALL {
        let Some(url) = settings.participant_url(service) else {
            continue;
        };
        let name = service.facts().program;
        let setting = service.facts().participant_url_variable;
        let credentials = Credentials::read(&Variables::from_env(), setting)?;
        let peer = Peer::with_credentials(name, url, credentials)?;
        startup.follow_peer(name, &peer);
        peers.insert(service, peer);
    }
    Ok(peers)
}

pub(super) async fn start_engine(
    settings: &Settings,
    pool: &PgPool,
    services: &Services,
    startup: &mut Startup,
) -> Result<Option<Engine>, StartError> {
    let options = EngineOptions::new(&settings.instance_id);
    let builder = saga::engine_builder(pool.clone(), settings.timing(), services, options)?;
    let engine = builder.paused_subjects(PAUSED).build();
    let register = startup.retry(
        || engine.register(),
        tercet_saga_postgres::Error::is_transient,
    );
    if register.await?.is_none() {
        return Ok(None);
    }
    engine.set_admission_limits(settings.admission_limits());
    startup.follow_optional(ADMISSION_CHECK, engine.overload(), |refusal| {
        takes_orders(*refusal)
    });
    let running = engine.clone();
    let shutdown = startup.shutdown.workers();
    startup
        .tasks
        .spawn("sagas", async move { running.run(shutdown).await });
    Ok(Some(engine))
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

pub(crate) fn start_watchers(
    options: WatchOptions,
    pool: &PgPool,
    engine: &Engine,
    startup: &mut Startup,
) -> Watchers {
    let watchers = Watchers::new(options, startup.shutdown.intake());
    let polling = watchers
        .clone()
        .run(pool.clone(), startup.shutdown.workers());
    startup.tasks.spawn("watchers", polling);
    let (settled, shutdown) = (engine.settled_subjects(), startup.shutdown.workers());
    let following = watchers.clone().follow(settled, pool.clone(), shutdown);
    startup.tasks.spawn("settled orders", following);
    watchers
}

/// The endpoints are registered before the first order is taken, so that none misses an event.
pub(super) async fn start_webhooks(
    settings: &Settings,
    pool: &PgPool,
    startup: &mut Startup,
) -> Result<Option<Webhooks>, StartError> {
    let endpoints = settings.webhook_endpoints()?;
    let register = startup.retry(|| Webhooks::register(pool, &endpoints), Error::is_transient);
    let Some(webhooks) = register.await.map_err(StartError::Webhooks)? else {
        return Ok(None);
    };
    let intake = startup.shutdown.intake();
    let upkeep = webhooks.clone().run_upkeep(intake.clone());
    startup.tasks.intake("webhook-upkeep", upkeep);
    if webhooks.has_subscribers {
        let missed = webhooks
            .clone()
            .report_missed(startup.readiness(), intake.clone());
        startup.tasks.intake("webhook-events", missed);
    }
    if !endpoints.is_empty() {
        let deliver = webhooks.clone().deliver(intake);
        startup.tasks.intake("webhooks", deliver);
    }
    Ok(Some(webhooks))
}

/// The tasks that no order waits for.
pub(super) fn start_upkeep(
    settings: &Settings,
    app: &App,
    installation: Installation,
    startup: &mut Startup,
) {
    let intake = startup.shutdown.intake();
    let topics = Service::ALL.map(|service| (service, service.topic(&settings.topic_prefix)));
    let (health, followed) = tokio::sync::watch::channel(Ok(()));
    startup.follow_optional("history", followed, Clone::clone);
    let history = HistoryProjector {
        pool: app.pool.clone(),
        reader: TopicReader {
            kafka: startup.security.kafka.clone(),
            brokers: settings.kafka_brokers.clone(),
            group: settings.consumer_group(),
            topics: topics.into(),
            installation: installation.id,
            instance_id: settings.instance_id.clone(),
            health,
        },
        owner: settings.instance_id.clone(),
        keep: startup.retention.history,
    };
    let bulk_jobs = app
        .clone()
        .run_bulk_jobs(startup.retention.bulk_jobs, intake.clone());
    startup.tasks.intake("history", history.run(intake.clone()));
    startup.tasks.intake("bulk-jobs", bulk_jobs);
    startup
        .tasks
        .intake("waiting-orders", app.clone().watch_waiting(intake));
}
