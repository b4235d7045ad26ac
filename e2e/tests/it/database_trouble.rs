//! Whatever is temporarily wrong with the order service's database, no outcome is moved to the dead
//! letters, and every order finishes.

use std::{process::Command, time::Duration};

use sqlx::{AssertSqlSafe, Connection as _, PgConnection, PgPool};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
};
use tokio::{sync::watch, task::JoinSet, time::sleep};

use crate::{
    fixture::{self, Basket, FINISHES_WITHIN, Fixture, SOON, print_line},
    kill::place,
};

const SKU: &str = "E2E-DATABASE-FAULTS";
const ORDER: Part = Part::Order(0);
/// More than the service's connections.
const CUSTOMERS: usize = 12;
const CONNECTIONS: &str = "8";
/// The consumer's log line when an outcome has to wait, or the record of its first attempts.
const BLOCKED: [&str; 2] = [
    "message failed, partition blocked until retry succeeds",
    "inbox statement failed, retrying",
];
const WAITING: &str = "SELECT count(*) FROM pg_stat_activity
    WHERE datname = current_database() AND usename = 'order_service' AND wait_event_type = 'Lock'";
/// More orders, after the first failure.
const LASTS: Duration = Duration::from_secs(3);

#[test]
#[ignore = "slow: make test-all"]
fn database_trouble_creates_no_dead_letters() {
    fixture::run(async {
        // A private server, because it will crash.
        let postgres = LocalPostgres::start(PostgresOptions::default()).await;
        let postgres = postgres.unwrap();
        let fixture = Fixture::start("database-faults", |mut options| {
            options.postgres_url = postgres.url().to_owned();
            options.with_variable(ORDER, "ORDER_DATABASE_CONNECTIONS", CONNECTIONS)
        })
        .await;
        fixture.api.offer(SKU, 1_000_000).await;
        let (leave, leaving) = watch::channel(false);
        let mut customers = JoinSet::new();
        for _ in 0..CUSTOMERS {
            let (api, leaving) = (fixture.api.clone(), leaving.clone());
            customers.spawn(async move {
                while !*leaving.borrow() {
                    place(&api, Basket::new("pm_card_visa", &[(SKU, 1)])).await;
                }
            });
        }

        crashes(&fixture).await;
        is_read_only(&fixture).await;
        is_locked(&fixture).await;

        leave.send_replace(true);
        customers.join_all().await;
        fixture.all_ended(FINISHES_WITHIN).await;
        let (orders, parked): (i64, i64) = sqlx::query_as(
            "SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM dead_letters)",
        )
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
        print_line(&format!(
            "database faults: {orders} orders, {parked} outcomes in the dead letters"
        ));
        assert_eq!(parked, 0);
        fixture.close().await;
    });
}

/// One session crashes, and PostgreSQL with it: it closes all connections and recovers. This
/// repeats until an outcome had to wait, because a pool waits long enough for one recovery.
async fn crashes(fixture: &Fixture) {
    let _waits = an_outcome_waits(fixture).await;
    let before = blocked(fixture);
    eventually(
        "an outcome that meets the crash",
        FINISHES_WITHIN,
        async || {
            let (mut dies, mut sees) = (connect(fixture).await, connect(fixture).await);
            let pid: i32 = sqlx::query_scalar("SELECT pg_backend_pid()")
                .fetch_one(&mut dies)
                .await
                .unwrap();
            let killed = Command::new("kill").args(["-9", &pid.to_string()]).status();
            assert!(killed.unwrap().success());
            eventually("all connections are closed", SOON, async || {
                sees.ping().await.is_err().then_some(())
            })
            .await;
            (blocked(fixture) > before).then_some(())
        },
    )
    .await;
    print_line("database faults: crashed and recovered");
}

/// Blocks an outcome in Kafka until the session ends, so that it meets the database's problem.
async fn an_outcome_waits(fixture: &Fixture) -> PgConnection {
    let session = lock(fixture, "inbox_messages").await;
    eventually("an outcome is in Kafka", SOON, async || {
        let waits = count(&fixture.pools.order, WAITING).await > 0;
        let pending = "SELECT count(*) FROM outbox_pending";
        let mut published = true;
        for service in Service::participants() {
            published &= count(&fixture.pools[service], pending).await == 0;
        }
        (waits && published).then_some(())
    })
    .await;
    session
}

/// Like a server that has been demoted to a standby.
async fn is_read_only(fixture: &Fixture) {
    let (mut session, waits) = (connect(fixture).await, an_outcome_waits(fixture).await);
    begin_anew(
        fixture,
        &mut session,
        "SET default_transaction_read_only = on",
    )
    .await;
    let before = blocked(fixture);
    waits.close().await.unwrap();
    more_blocked(fixture, before).await;
    begin_anew(fixture, &mut session, "RESET default_transaction_read_only").await;
    print_line("database faults: was read-only");
}

/// Changes a database setting, and makes the service connect again.
async fn begin_anew(fixture: &Fixture, session: &mut PgConnection, setting: &str) {
    let name = &fixture.stack.databases().order.name;
    let sql = format!("ALTER DATABASE \"{name}\" {setting}");
    let altered = sqlx::query(AssertSqlSafe(sql)).execute(&mut *session).await;
    altered.unwrap();
    let throw_out = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
                      WHERE datname = current_database() AND usename = 'order_service'";
    sqlx::query(throw_out).execute(session).await.unwrap();
}

/// Statements wait until their timeout and occupy all connections.
async fn is_locked(fixture: &Fixture) {
    let before = blocked(fixture);
    let waits = an_outcome_waits(fixture).await;
    more_blocked(fixture, before).await;
    waits.close().await.unwrap();
    print_line("database faults: the inbox was locked");

    let waits = an_outcome_waits(fixture).await;
    let sagas = lock(fixture, "sagas").await;
    let before = blocked(fixture);
    waits.close().await.unwrap();
    more_blocked(fixture, before).await;
    sagas.close().await.unwrap();
    print_line("database faults: the sagas were locked");
}

/// Until the session ends.
async fn lock(fixture: &Fixture, table: &str) -> PgConnection {
    let mut session = connect(fixture).await;
    let lock = AssertSqlSafe(format!("BEGIN; LOCK TABLE {table}"));
    sqlx::raw_sql(lock).execute(&mut session).await.unwrap();
    session
}

async fn count(pool: &PgPool, what: &'static str) -> i64 {
    sqlx::query_scalar(what).fetch_one(pool).await.unwrap()
}

async fn more_blocked(fixture: &Fixture, before: usize) {
    eventually("an outcome that meets the fault", SOON, async || {
        (blocked(fixture) > before).then_some(())
    })
    .await;
    sleep(LASTS).await;
}

/// How often an outcome had to wait.
fn blocked(fixture: &Fixture) -> usize {
    let log = std::fs::read_to_string(fixture.stack.log(ORDER)).unwrap();
    BLOCKED.iter().map(|words| log.matches(words).count()).sum()
}

async fn connect(fixture: &Fixture) -> PgConnection {
    let url = &fixture.stack.databases().order.admin_url;
    eventually("the database answers", SOON, async || {
        PgConnection::connect(url).await.ok()
    })
    .await
}
