//! A stall is named only if there is one, and with the session that causes it.

use std::time::Duration;

use sqlx::{Connection as _, PgConnection};
use tercet_postgres_check::stalls::{missing_standby, table_lock};
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
    postgres::TestDatabase,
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
    assert_eq!(table_lock(&mut own, &["orders"]).await.unwrap(), None);
    let mut theirs = session(database.url(), &["SET search_path = other"]).await;
    assert!(
        table_lock(&mut theirs, &["orders"])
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
            table_lock(&mut session(url, &[]).await, &["orders"])
                .await
                .unwrap()
        });
        let what = fault.await.what;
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
}
