//! Startup while the database is unavailable, and reconnecting after a failover.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use sqlx::PgPool;
use sqlx::migrate::Migrator;
use tercet_service_kit::admin_http::healthcheck;
use tercet_service_kit::database::{MigrateMode, PoolSettings};
use tercet_service_kit::server::GrpcServer;
use tercet_service_kit::shutdown::Shutdown;
use tercet_service_kit::startup::{Database, Startup};
use tercet_testbed::eventually;
use tercet_testbed::local::{LocalPostgres, PostgresOptions, free_port};
use tercet_testbed::network_proxy::NetworkProxy;
use tercet_testbed::postgres::{TestDatabase, address_of, server_url, url_at};
use tokio::net::TcpStream;

use crate::echo::{DOMAIN, Echo};

pub(crate) const SOON: Duration = Duration::from_mins(1);
pub(crate) static NOTHING: Migrator = Migrator::DEFAULT;
pub(crate) const NOTES: &str = "CREATE TABLE notes (note text NOT NULL)";

pub(crate) fn address() -> SocketAddr {
    ([127, 0, 0, 1], free_port()).into()
}

pub(crate) fn at(url: &str) -> Database {
    Database {
        url: url.into(),
        migrate_url: url.into(),
        migrate: MigrateMode::Off,
        pool: PoolSettings {
            application_name: "service-kit-test".to_owned(),
            connections_max: 3,
        },
    }
}

#[tokio::test]
async fn startup_waits_for_the_database_and_refuses_connections_until_then() {
    let database = TestDatabase::from_sql("service_kit", &[NOTES]).await;
    let proxy = NetworkProxy::to(address_of(&server_url())).await;
    proxy.cut();
    let (grpc, admin) = (address(), address());
    let shutdown = Shutdown::new(SOON);
    let mut startup = Startup::begin(grpc, admin, shutdown.clone()).await.unwrap();
    let settings = at(&url_at(database.url(), proxy.address()));
    let opened = startup.database(&settings, &NOTHING);
    let restored = async {
        eventually("/readyz responds", SOON, async || {
            (healthcheck(admin).await == ExitCode::FAILURE).then_some(())
        })
        .await;
        TcpStream::connect(grpc).await.unwrap_err();
        proxy.restore();
    };
    let (pool, ()) = tokio::join!(opened, restored);
    assert!(pool.unwrap().is_some());

    let server = GrpcServer::new(DOMAIN).service(Echo::default());
    let application = startup.serve(server).unwrap();
    TcpStream::connect(grpc).await.unwrap();
    eventually("the service is ready", SOON, async || {
        (healthcheck(admin).await == ExitCode::SUCCESS).then_some(())
    })
    .await;
    shutdown.begin();
    application.run().await.unwrap();
}

#[tokio::test]
async fn a_waiting_service_shuts_down_when_asked() {
    let shutdown = Shutdown::new(SOON);
    let startup = Startup::begin(address(), address(), shutdown.clone()).await;
    let unreachable = at(&format!("postgres://unknown@{}/x", address()));
    let mut startup = startup.unwrap();
    let (opened, ()) = tokio::join!(startup.database(&unreachable, &NOTHING), async {
        shutdown.begin();
    });
    assert!(opened.unwrap().is_none());
}

#[tokio::test]
async fn the_pool_reconnects_after_the_server_was_demoted() {
    let options = PostgresOptions::default;
    let (first, second) = tokio::join!(
        LocalPostgres::start(options()),
        LocalPostgres::start(options())
    );
    let (first, second) = (first.unwrap(), second.unwrap());
    for server in [&first, &second] {
        run(&PgPool::connect(server.url()).await.unwrap(), NOTES).await;
    }
    let proxy = NetworkProxy::to(address_of(first.url())).await;
    let shutdown = Shutdown::new(SOON);
    let startup = Startup::begin(address(), address(), shutdown.clone()).await;
    let mut startup = startup.unwrap();
    let settings = at(&url_at(first.url(), proxy.address()));
    let opened = startup.database(&settings, &NOTHING).await;
    let pool = opened.unwrap().unwrap();
    let write = "INSERT INTO notes VALUES ('x')";
    run(&pool, write).await;

    // The connections stay open and answer, but writes fail.
    let demote = "ALTER SYSTEM SET default_transaction_read_only = on";
    run(&pool, demote).await;
    run(&pool, "SELECT pg_reload_conf()").await;
    eventually("a write fails", SOON, async || {
        let refused = sqlx::query(write).execute(&pool).await.err()?;
        let code = refused.as_database_error()?.code()?;
        (code == "25006").then_some(())
    })
    .await;
    proxy.redirect_to(address_of(second.url()));
    // The demotion reaches the connections one after the other, so a write may still succeed on the first server.
    let write_at = "INSERT INTO notes VALUES ('x') RETURNING inet_server_port()";
    eventually("a write succeeds on the other server", SOON, async || {
        let port: i32 = sqlx::query_scalar(write_at).fetch_one(&pool).await.ok()?;
        second.url().contains(&format!(":{port}/")).then_some(())
    })
    .await;
    let second = PgPool::connect(second.url()).await.unwrap();
    let notes: i64 = sqlx::query_scalar("SELECT count(*) FROM notes")
        .fetch_one(&second)
        .await
        .unwrap();
    assert_eq!(notes, 1);
}

async fn run(pool: &PgPool, sql: &'static str) {
    sqlx::query(sql).execute(pool).await.unwrap();
}
