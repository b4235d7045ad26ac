//! Connects the parts of the service and starts them.

use std::{sync::LazyLock, time::Duration};

use include_dir::include_dir;
use secrecy::ExposeSecret as _;
use sqlx::{PgPool, migrate::Migrator};
use tercet_admin::service_with_external_ids;
use tercet_connect::{Invalid, Secret, Variables, tls::ServerTls};
use tercet_contracts::{
    ERRORS, FILE_DESCRIPTOR_SET,
    access::METHODS,
    payment::v1::{
        payment_admin_service_server::PaymentAdminServiceServer,
        payment_service_server::PaymentServiceServer,
    },
};
use tercet_model::installation::group_name;
use tercet_payment_model::{GATEWAY_CHECK, recovery::PAUSE};
use tercet_service_kit::{
    database::{self, MigrateMode, embedded_migrations},
    installation::Claim,
    server::{GrpcServer, MESSAGE_BYTES_MAX, bind},
    shutdown::Shutdown,
    startup::{Application, Startup, migrate_only},
};

use crate::{
    app::{App, EventOptions, Worker, worker_queue},
    gateway::{HttpProcessor, InvalidGateway},
    grpc::Server,
    outbox::SOURCE,
    settings::Settings,
    store::{back_office::admin::QUERIES, payments::Lease},
    webhooks::Webhooks,
};

/// The schema of the service's own database.
pub static MIGRATIONS: LazyLock<Migrator> =
    LazyLock::new(|| embedded_migrations(&include_dir!("$CARGO_MANIFEST_DIR/$MIGRATIONS")));

/// How long the payments of a process that died wait for another worker.
const PAYMENT_LEASE: Duration = Duration::from_secs(3);

/// Why the service did not start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    #[error(transparent)]
    Listen(#[from] std::io::Error),
    #[error(transparent)]
    Database(#[from] database::Error),
    #[error("cannot create the outbox relay")]
    Relay(#[from] tercet_outbox::Error),
    #[error("cannot use the payment gateway")]
    Gateway(#[from] InvalidGateway),
}

/// Binds the addresses, waits for the database and starts the service. `None`: only the migrations were
/// requested, or the shutdown came first.
pub(crate) async fn build(
    settings: Settings,
    shutdown: Shutdown,
) -> Result<Option<Application>, StartError> {
    let database = settings.database();
    if settings.migrate == MigrateMode::Only {
        migrate_only(&database, &MIGRATIONS, &shutdown).await?;
        return Ok(None);
    }
    let trials = tercet_payment_model::MODEL.all_trials(true);
    let mut startup = settings.begin(shutdown).await?.with_trials(trials);
    let Some(pool) = startup.database(&database, &MIGRATIONS).await? else {
        return Ok(None);
    };
    let gateway = gateway(&settings).map_err(std::io::Error::other)?;
    let entered = tercet_admin::enter(&mut startup, &pool, PAUSE, |id| claim(&settings, id));
    let Some((installation, _)) = Box::pin(entered).await else {
        return Ok(None);
    };
    let gateway = gateway.for_installation(installation.id);
    let readiness = startup.readiness();
    let admin = service_with_external_ids(pool.clone(), QUERIES, readiness, gateway.clone());
    let aggregate_type = tercet_payment_model::MODEL.aggregate_type;
    let outbox = tercet_admin::outbox_service(pool.clone(), SOURCE, aggregate_type);
    let app = start_workers(&settings, pool, gateway.clone(), &mut startup)?;
    start_webhooks(&settings, &app, &mut startup).await?;
    let services = grpc_services(Server::new(app, gateway))
        .service(admin)
        .service(outbox);
    Ok(Some(startup.serve(services)?))
}

/// This service consumes nothing, but has a group. Without it, a copy of its database beside the live order-service
/// would look like a real restore, and would act on the processor's events.
fn claim(settings: &Settings, identity: String) -> Claim {
    let (brokers, instance) = (&settings.kafka_brokers, &settings.instance_id);
    let mut claim = Claim::new(brokers, instance, identity, settings.topic());
    claim.group = Some(group_name(&settings.topic_prefix, "payment"));
    claim.needs_idle_member = true;
    claim
}

/// Starts the outbox relay and the payment worker. The worker stops first, so that its last events are
/// published.
fn start_workers(
    settings: &Settings,
    pool: PgPool,
    gateway: HttpProcessor,
    startup: &mut Startup,
) -> Result<App, StartError> {
    let id = &settings.instance_id;
    let wake = startup.relay(&pool, &settings.kafka_brokers, id, SOURCE)?;
    let intake = startup.shutdown.intake();

    startup.watch(GATEWAY_CHECK, gateway.clone());
    let lease = Lease {
        owner: id.clone(),
        length: PAYMENT_LEASE,
    };
    let (sender, receiver) = worker_queue();
    let app = App::new(pool, wake, settings.topic(), lease, sender);
    let worker = Worker::new(app.clone(), gateway, settings.resolve_after());
    let options = EventOptions {
        poll_every: Duration::from_millis(settings.event_poll_ms),
        keep: startup.retention.processor_events,
    };
    let events = worker.clone().run_events(options, intake);
    startup.tasks.intake("processor-events", events);
    // The last calls lease their payments to this process. Without a worker, those would wait for the lease to expire.
    let payments = worker.run(receiver, startup.calls_finished());
    startup.tasks.intake("payments", payments);
    Ok(app)
}

async fn start_webhooks(
    settings: &Settings,
    app: &App,
    startup: &mut Startup,
) -> std::io::Result<()> {
    let credentials = webhook_credentials(settings).map_err(std::io::Error::other)?;
    let Some((address, (secrets, tls))) = settings.webhook_addr.zip(credentials) else {
        return Ok(());
    };
    let (listener, address) = bind(address).await?;
    tracing::info!(%address, "receiving webhooks");
    let webhooks = Webhooks {
        listener,
        tls,
        secrets,
    };
    let serving = webhooks.serve(app.clone(), startup.shutdown.intake());
    startup.tasks.intake("webhooks", serving);
    Ok(())
}

/// `None` if no webhooks are received.
pub(crate) fn webhook_credentials(
    settings: &Settings,
) -> Result<Option<(Secret, Option<ServerTls>)>, Invalid> {
    const SECRET: &str = "PAYMENT_WEBHOOK_SECRET";
    if settings.webhook_addr.is_none() {
        return Ok(None);
    }
    let secret = settings.webhook_secret.as_ref();
    let secret = secret.filter(|secret| secret.expose_secret().contains(char::is_alphanumeric));
    let missing = || Invalid::new(SECRET, "is missing; PAYMENT_WEBHOOK_ADDR needs it");
    let variables = Variables::from_env();
    let secret = Secret::of_setting(&variables, SECRET, secret.ok_or_else(missing)?);
    let tls = ServerTls::read(&variables, "PAYMENT_WEBHOOK_TLS", "http/1.1")?;
    Ok(Some((secret, tls)))
}

pub(crate) fn gateway(settings: &Settings) -> Result<HttpProcessor, Invalid> {
    let url = &settings.gateway_url;
    let key = &settings.gateway_key;
    HttpProcessor::new(url, key, settings.gateway_timeout(), &Variables::from_env())
}

fn grpc_services(server: Server) -> GrpcServer {
    let admin = PaymentAdminServiceServer::new(server.clone())
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let service = PaymentServiceServer::new(server)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    GrpcServer::new(ERRORS)
        .access(METHODS)
        .describe(FILE_DESCRIPTOR_SET)
        .service(service)
        .service(admin)
}
