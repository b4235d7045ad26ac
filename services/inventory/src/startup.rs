//! The composition root: builds the service from its parts.

use std::sync::LazyLock;

use include_dir::include_dir;
use sqlx::{PgPool, migrate::Migrator};
use tercet_contracts::{
    ERRORS, FILE_DESCRIPTOR_SET,
    access::METHODS,
    inventory::v1::{
        inventory_service_server::InventoryServiceServer,
        restock_service_server::RestockServiceServer,
        stock_batch_service_server::StockBatchServiceServer,
        stock_count_service_server::StockCountServiceServer,
    },
};
use tercet_inventory_model::recovery::PAUSE;
use tercet_service_kit::{
    database::{self, MigrateMode, embedded_migrations},
    installation::Claim,
    server::{GrpcServer, MESSAGE_BYTES_MAX},
    shutdown::Shutdown,
    startup::{Application, Startup, migrate_only},
};

use crate::{
    app::{App, run_sweeper},
    grpc::{Server, StockBatch},
    outbox::SOURCE,
    settings::Settings,
    store::back_office::admin::QUERIES,
};

/// The schema of the service's own database.
pub(crate) static MIGRATIONS: LazyLock<Migrator> =
    LazyLock::new(|| embedded_migrations(&include_dir!("$CARGO_MANIFEST_DIR/$MIGRATIONS")));

/// Why the service cannot start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    #[error(transparent)]
    Listen(#[from] std::io::Error),
    #[error(transparent)]
    Database(#[from] database::Error),
    #[error("cannot create the outbox relay")]
    Relay(#[from] tercet_outbox::Error),
    #[error("cannot add the demo stock")]
    Seed(#[from] crate::app::Error),
}

/// Binds the addresses, waits for the database and starts all tasks. `None` if the settings ask
/// for a migration only, or if the shutdown began first.
pub(crate) async fn build(
    settings: Settings,
    shutdown: Shutdown,
) -> Result<Option<Application>, StartError> {
    let database = settings.database();
    if settings.migrate == MigrateMode::Only {
        migrate_only(&database, &MIGRATIONS, &shutdown).await?;
        return Ok(None);
    }
    let trials = tercet_inventory_model::MODEL.all_trials(true);
    let mut startup = settings.begin(shutdown).await?.with_trials(trials);
    let Some(pool) = startup.database(&database, &MIGRATIONS).await? else {
        return Ok(None);
    };
    let claim = |id| {
        Claim::new(
            &settings.kafka_brokers,
            &settings.instance_id,
            id,
            settings.topic(),
        )
    };
    if Box::pin(tercet_admin::enter(&mut startup, &pool, PAUSE, claim))
        .await
        .is_none()
    {
        return Ok(None);
    }
    let admin = tercet_admin::service(pool.clone(), QUERIES, startup.readiness());
    let aggregate_type = tercet_inventory_model::MODEL.aggregate_type;
    let outbox = tercet_admin::outbox_service(pool.clone(), SOURCE, aggregate_type);
    let app = start_workers(&settings, pool, &mut startup)?;
    let watching = app.clone().watch_restore(startup.shutdown.intake());
    startup.tasks.spawn("restore", watching);
    if settings.seed_demo {
        let seed = startup.retry(|| app.seed_demo(), crate::app::Error::is_transient);
        if seed.await?.is_none() {
            return Ok(None);
        }
    }
    let services = grpc_services(app).service(admin).service(outbox);
    Ok(Some(startup.serve(services)?))
}

/// Starts the outbox relay and the sweeper.
fn start_workers(
    settings: &Settings,
    pool: PgPool,
    startup: &mut Startup,
) -> Result<App, StartError> {
    let id = &settings.instance_id;
    let wake = startup.relay(&pool, &settings.kafka_brokers, id, SOURCE)?;
    let intake = startup.shutdown.intake();

    let app = App::new(pool, wake, settings.topic(), settings.reservation_ttl_max());
    // Before the sweeper starts, which must expire nothing under the mark.
    app.expect_pause();
    let sweeper = run_sweeper(app.clone(), settings.sweep_interval(), intake);
    startup.tasks.spawn("sweeper", sweeper);
    Ok(app)
}

fn grpc_services(app: App) -> GrpcServer {
    let batch = StockBatchServiceServer::new(StockBatch(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let counts = StockCountServiceServer::new(StockBatch(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let restocks = RestockServiceServer::new(Server::new(app.clone()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let service = InventoryServiceServer::new(Server::new(app))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    GrpcServer::new(ERRORS)
        .access(METHODS)
        .describe(FILE_DESCRIPTOR_SET)
        .service(service)
        .service(batch)
        .service(counts)
        .service(restocks)
}
