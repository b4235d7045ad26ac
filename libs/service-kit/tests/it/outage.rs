//! The database stops answering without closing a connection: the service stays up and recovers.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use sqlx::PgPool;
use tercet_grpc_status::is_transient;
use tercet_service_kit::admin_http::healthcheck;
use tercet_service_kit::client;
use tercet_service_kit::server::GrpcServer;
use tercet_service_kit::shutdown::{Ended, Shutdown};
use tercet_service_kit::startup::Startup;
use tercet_testbed::local::{LocalPostgres, PostgresOptions};
use tercet_testbed::network_proxy::NetworkProxy;
use tercet_testbed::postgres::{TestDatabase, address_of, url_at};
use tercet_testbed::{eventually, retry_transient};
use tokio::task::JoinHandle;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::echo::{DOMAIN, Echo, call, message};
use crate::startup::{NOTES, NOTHING, SOON, address, at};

/// As in production.
const DEADLINE: Duration = Duration::from_secs(10);
/// The time for a call that is rejected without asking the database.
const PROMPTLY: Duration = Duration::from_secs(1);

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn calls_are_unavailable_while_the_host_is_unreachable_and_succeed_afterwards() {
    let database = TestDatabase::from_sql("service_kit", &[NOTES]).await;
    let proxy = NetworkProxy::to(address_of(database.url())).await;
    let service = Service::start(&url_at(database.url(), proxy.address())).await;
    service.assert_inserts().await;

    proxy.blackhole();
    service.assert_unavailable().await;
    proxy.restore();
    service.assert_recovers().await;
    assert_eq!(notes(database.pool()).await, 2, "the first and the last");
}

#[tokio::test]
async fn calls_are_unavailable_while_the_server_is_frozen_and_succeed_afterwards() {
    let server = LocalPostgres::start(PostgresOptions::default()).await;
    let server = server.unwrap();
    let pool = PgPool::connect(server.url()).await.unwrap();
    sqlx::query(NOTES).execute(&pool).await.unwrap();
    pool.close().await;
    let service = Service::start(server.url()).await;
    service.assert_inserts().await;

    let frozen = server.freeze().unwrap();
    service.assert_unavailable().await;
    drop(frozen);
    service.assert_recovers().await;
}

struct Service {
    channel: Channel,
    admin: SocketAddr,
    shutdown: Shutdown,
    running: JoinHandle<Result<(), Ended>>,
}

impl Service {
    #[expect(clippy::disallowed_methods, reason = "stops with the test")]
    async fn start(database: &str) -> Self {
        let (grpc, admin, shutdown) = (address(), address(), Shutdown::new(SOON));
        let mut startup = Startup::begin(grpc, admin, shutdown.clone()).await.unwrap();
        let pool = startup.database(&at(database), &NOTHING).await.unwrap();
        let echo = Echo {
            pool,
            ..Echo::default()
        };
        let application = startup
            .serve(GrpcServer::new(DOMAIN).service(echo))
            .unwrap();
        Self {
            channel: client::channel(&format!("http://{grpc}")).unwrap(),
            admin,
            shutdown,
            running: tokio::spawn(application.run()),
        }
    }

    async fn insert(&self) -> Result<String, Status> {
        let mut request = message("x");
        request.set_timeout(DEADLINE);
        call(&self.channel, "Insert", request).await
    }

    async fn assert_inserts(&self) {
        let inserted = retry_transient(
            |status: &Status| is_transient(status.code()),
            || self.insert(),
        );
        inserted.await.unwrap();
    }

    /// Calls that wait for the database are answered before their deadline, and soon no call waits any more.
    async fn assert_unavailable(&self) {
        eventually("calls are rejected promptly", SOON, async || {
            let began = Instant::now();
            let status = self.insert().await.unwrap_err();
            assert_eq!(status.code(), Code::Unavailable, "{status:?}");
            (began.elapsed() < PROMPTLY).then_some(())
        })
        .await;
        assert_eq!(healthcheck(self.admin).await, ExitCode::FAILURE);
    }

    /// Without a restart.
    async fn assert_recovers(self) {
        eventually("the service is ready", SOON, async || {
            (healthcheck(self.admin).await == ExitCode::SUCCESS).then_some(())
        })
        .await;
        self.assert_inserts().await;
        self.shutdown.begin();
        self.running.await.unwrap().unwrap();
    }
}

async fn notes(pool: &PgPool) -> i64 {
    let notes = sqlx::query_scalar("SELECT count(*) FROM notes");
    notes.fetch_one(pool).await.unwrap()
}
