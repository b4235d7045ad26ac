//! Builds the service from its settings: the database, the consumers, the saga engine, and last the servers.
//!
//! A step that waits for the database returns `None` if the shutdown begins meanwhile.

mod error;
pub(crate) mod servers;
pub(crate) mod workers;

use sqlx::PgPool;
use tercet_admin::Standing;
use tercet_model::installation::Installation;
use tercet_order_model::{MODEL, Service, pause::PAUSE};
use tercet_service_kit::{
    database::MigrateMode,
    installation::Claim,
    shutdown::Shutdown,
    startup::{Application, Startup, migrate_only},
};

pub(crate) use error::StartError;

use crate::{
    MIGRATOR,
    app::{self, App, Context},
    error::Error,
    inbox,
    outbox::SOURCE,
    saga::{Outcomes, PaymentReports, Services},
    settings::Settings,
};

/// Binds the addresses, waits for the database and starts all tasks. `None` after `--migrate=only`, or if
/// the shutdown began first.
pub(crate) async fn build(
    settings: &Settings,
    shutdown: Shutdown,
) -> Result<Option<Application>, StartError> {
    if settings.migrate == MigrateMode::Only {
        migrate_only(&settings.database(), &MIGRATOR, &shutdown).await?;
        return Ok(None);
    }
    if settings.reservation_is_short() {
        tracing::warn!(
            reservation_ttl_seconds = settings.reservation_ttl_seconds,
            "a reservation may expire before its order is paid"
        );
    }
    let mut startup = settings
        .begin(shutdown)
        .await?
        .with_trials(MODEL.all_trials(false));
    // Before the database is migrated, because their settings may be refused.
    let peers = workers::peers(settings, &mut startup)?;
    let Some((pool, installation, standing)) = open_database(settings, &mut startup).await? else {
        return Ok(None);
    };
    let Some(webhooks) = workers::start_webhooks(settings, &pool, &mut startup).await? else {
        return Ok(None);
    };

    let order_topic = Service::Order.topic(&settings.topic_prefix);
    let (brokers, instance) = (&settings.kafka_brokers, &settings.instance_id);
    let wake = startup.relay(&pool, brokers, instance, SOURCE)?;
    let reports = PaymentReports {
        pool: pool.clone(),
        order_topic: order_topic.clone(),
        wake: wake.clone(),
    };
    let services = Services {
        reports: Some(reports.clone()),
        peers,
        order_topic: order_topic.clone(),
        wake: wake.clone(),
    };
    let Some(engine) = workers::start_engine(settings, &pool, &services, &mut startup).await?
    else {
        return Ok(None);
    };

    let app = App::new(Context {
        consumers: inbox::start(
            settings,
            &pool,
            installation,
            &standing,
            Outcomes::new(engine.clone(), reports),
            &webhooks,
            &mut startup,
        ),
        watchers: workers::start_watchers(settings.watch_options(), &pool, &engine, &mut startup),
        payment: services.peers.get(&Service::Payment).cloned(),
        inventory: services.peers.get(&Service::Inventory).cloned(),
        lifetimes: settings.lifetimes(),
        cancel_hours: settings.cancel_hours(),
        restricts_customers: settings.restrict_customers,
        pool,
        engine,
        wake,
        order_topic,
    });
    let waking = app.clone().keep_waking_sagas(startup.shutdown.intake());
    startup.tasks.intake("waiting-sagas", waking);
    workers::start_upkeep(settings, &app, installation, &mut startup);

    let servers = servers::all(settings, app, webhooks, &startup)?;
    Ok(Some(startup.serve(servers)?))
}

async fn open_database(
    settings: &Settings,
    startup: &mut Startup,
) -> Result<Option<(PgPool, Installation, Standing)>, StartError> {
    let Some(pool) = startup.database(&settings.database(), &MIGRATOR).await? else {
        return Ok(None);
    };
    // Before any task starts, so that a second installation publishes, delivers and refunds nothing.
    let entered = tercet_admin::enter(startup, &pool, PAUSE, |id| claim(settings, id));
    let Some((installation, standing)) = Box::pin(entered).await else {
        return Ok(None);
    };
    if settings.seed_demo {
        let seed = startup.retry(|| app::seed_demo(&pool), Error::is_transient);
        let Some(inserted) = seed.await.map_err(StartError::Seed)? else {
            return Ok(None);
        };
        tracing::info!(inserted, "demo products inserted");
    }
    Ok(Some((pool, installation, standing)))
}

fn claim(settings: &Settings, identity: String) -> Claim {
    let (brokers, instance) = (&settings.kafka_brokers, &settings.instance_id);
    let topic = Service::Order.topic(&settings.topic_prefix);
    let mut claim = Claim::new(brokers, instance, identity, topic);
    claim.group = Some(settings.consumer_group());
    claim
}
