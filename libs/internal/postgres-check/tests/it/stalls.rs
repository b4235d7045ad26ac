//! A stall is named only if there is one, and with the session that causes it.

use std::time::Duration;

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_postgres_check::stalls::{COMMIT_WAITS, Locks, blocking_lock, missing_standby};
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
    network_proxy::NetworkProxy,
    postgres::{TestDatabase, address_of, url_of},
};

const SOON: Duration = Duration::from_mins(1);
const TABLES: &str = "CREATE TABLE orders (id int); INSERT INTO orders VALUES (1);
                      CREATE SCHEMA other; CREATE TABLE other.orders (id int)";

async fn session(url: &str, statements: &[&'static str]) -> PgConnection {
    let mut session = PgConnection::connect(url).await.unwrap();
    for sql in statements {
        sqlx::raw_sql(*sql).execute(&mut session).await.unwrap();
    }
    session
}

#[tokio::test]
async fn lock_on_a_table_of_another_schema_is_no_stall() {
    let database = TestDatabase::from_sql("locks", &[TABLES]).await;
    let _other = session(database.url(), &["BEGIN; LOCK other.orders"]).await;
    let mut own = session(database.url(), &[]).await;
    assert_eq!(
        blocking_lock(&mut own, &["orders"], Locks::OfTablesAndRows)
            .await
            .unwrap(),
        None
    );
    let mut theirs = session(database.url(), &["SET search_path = other"]).await;
    assert!(
        blocking_lock(&mut theirs, &["orders"], Locks::OfTablesAndRows)
            .await
            .unwrap()
            .is_some()
    );
}

#[tokio::test]
async fn wait_for_a_row_names_its_holder() {
    let database = TestDatabase::from_sql("locks", &[TABLES]).await;
    let url = database.url();
    let mut holder = session(url, &["BEGIN; SELECT FROM orders FOR UPDATE"]).await;
    let pid = sqlx::query_scalar::<_, i32>("SELECT pg_backend_pid()");
    let pid = pid.fetch_one(&mut holder).await.unwrap();
    let diagnose = async {
        let fault = eventually("a lock is named", SOON, async || {
            blocking_lock(
                &mut session(url, &[]).await,
                &["orders"],
                Locks::OfTablesAndRows,
            )
            .await
            .unwrap()
        });
        let what = fault.await.what;
        let mut own = session(url, &[]).await;
        assert_eq!(
            blocking_lock(&mut own, &["orders"], Locks::OfTables)
                .await
                .unwrap(),
            None
        );
        holder.close().await.unwrap();
        what
    };
    let (_, what) = tokio::join!(session(url, &["SELECT FROM orders FOR UPDATE"]), diagnose);
    assert!(what.starts_with(&format!("pid {pid} (")), "{what}");
    assert!(what.contains("holds a row of the table orders"), "{what}");
}

/// Neon has this setting, and omits that standby from `pg_stat_replication`.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn unlisted_standby_is_a_stall_only_while_a_commit_waits() {
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let url = server.url();
    let set = "ALTER SYSTEM SET synchronous_standby_names = 'walproposer'";
    session(url, &[set, "SELECT pg_reload_conf()"]).await;
    let mut own = eventually("the setting is read", SOON, async || {
        let mut own = session(url, &[]).await;
        let names = sqlx::query_scalar::<_, String>("SHOW synchronous_standby_names");
        (names.fetch_one(&mut own).await.unwrap() == "walproposer").then_some(own)
    })
    .await;
    assert_eq!(missing_standby(&mut own).await.unwrap(), None);

    // The setting takes effect a moment after a session can see it.
    let commits = async {
        loop {
            session(url, &["CREATE TABLE notes (); DROP TABLE notes"]).await;
        }
    };
    let stall = eventually("the stall is named", SOON, async || {
        missing_standby(&mut session(url, &[]).await).await.unwrap()
    });
    tokio::select! {
        fault = stall => assert!(fault.what.contains("walproposer is not connected"), "{fault:?}"),
        () = commits => {}
    }

    // That commit still waits, and is another application's for a session in another database.
    let other = url_of(url, "template1", None).unwrap();
    assert_eq!(
        missing_standby(&mut session(&other, &[]).await)
            .await
            .unwrap(),
        None
    );
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn procedure_that_commits_in_a_loop_is_no_stall() {
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    // With this delay, the loop waits for its standby nearly all the time.
    let link = NetworkProxy::to(address_of(server.url())).await;
    let through_link = format!(
        "postgres://{}/postgres?application_name=one",
        link.address()
    );
    let _standby = server.standby(&through_link).await.unwrap();
    link.delay(Duration::from_millis(50));
    let (url, set) = (
        server.url(),
        "ALTER SYSTEM SET synchronous_standby_names = 'one'",
    );
    let mut own = session(
        url,
        &["CREATE TABLE notes ()", set, "SELECT pg_reload_conf()"],
    )
    .await;
    let batch = ["DO $$ BEGIN LOOP INSERT INTO notes DEFAULT VALUES; COMMIT; END LOOP; END $$"];
    let diagnose = async {
        eventually("the loop is old, and waits", SOON, async || {
            let waits =
                sqlx::query_scalar::<_, bool>(AssertSqlSafe(format!("SELECT {COMMIT_WAITS}")));
            let waits = waits.fetch_one(&mut session(url, &[]).await).await;
            waits.unwrap().then_some(())
        })
        .await;
        // A slow standby may keep one commit waiting, but not at every try.
        for _ in 0..3 {
            missing_standby(&mut own).await.unwrap()?;
        }
        Some(())
    };
    tokio::select! {
        always_stalled = diagnose => assert_eq!(always_stalled, None),
        _ = session(url, &batch) => panic!("the loop has ended"),
    }
}
