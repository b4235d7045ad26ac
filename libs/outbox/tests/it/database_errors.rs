//! A database in which the relay cannot store the delivery reports.

use std::time::Duration;

use sqlx::{PgPool, postgres::PgPoolOptions};
use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Broker, committed, database, options, owned_by, relay},
    topic::all_published,
};

const SOON: Duration = Duration::from_mins(1);

/// Without its leases, another relay would publish all events again.
#[tokio::test]
async fn relay_renews_its_leases_while_storing_reports_fails() {
    let (database, broker) = (database().await, Broker::default());
    // Like the roles of the services.
    let lock_timeout = database.pool().connect_options().as_ref().clone();
    let lock_timeout =
        PgPoolOptions::new().connect_lazy_with(lock_timeout.options([("lock_timeout", "100ms")]));
    let mut short = options("r");
    short.lease = Duration::from_secs(1);
    let stop = CancellationToken::new();
    committed(database.pool(), "A", 1).await;
    // Before the relay starts: a record that stayed in flight would be sent again if a stall ended the short lease.
    let mut blocker = database.pool().begin().await.unwrap();
    let lock = sqlx::query("SELECT FROM outbox_pending FOR UPDATE");
    lock.execute(&mut *blocker).await.unwrap();
    let running = tokio::spawn(relay(&lock_timeout, &broker, short).run(stop.clone()));
    eventually("an acknowledged record", SOON, async || {
        broker.topic().pop()
    })
    .await;

    let start = leases_end(database.pool()).await;
    eventually("three leases have passed", SOON, async || {
        (leases_end(database.pool()).await >= start + 3.0).then_some(())
    })
    .await;
    eventually("it has all partitions", SOON, async || {
        (owned_by(database.pool(), "r").await == 32).then_some(())
    })
    .await;
    blocker.rollback().await.unwrap();
    all_published(database.pool(), SOON).await;
    assert_eq!(broker.topic().len(), 1);
    stop.cancel();
    running.await.unwrap();
}

/// When the first lease expires, in seconds.
async fn leases_end(pool: &PgPool) -> f64 {
    let ends_at = "SELECT extract(epoch FROM min(lease_until))::float8 FROM outbox_partitions";
    sqlx::query_scalar(ends_at).fetch_one(pool).await.unwrap()
}

/// After a failover, existing connections may still lead to the former primary, which responds but rejects
/// writes. New ones lead to the new primary.
#[tokio::test]
async fn relay_reconnects_after_its_server_was_demoted() {
    let (database, broker) = (database().await, Broker::default());
    let demotion = "
        CREATE TABLE demoted (pid integer);
        CREATE SEQUENCE rejections;
        CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN
            IF pg_backend_pid() IN (SELECT pid FROM demoted) THEN
                PERFORM nextval('rejections');
                RAISE read_only_sql_transaction;
            END IF;
            RETURN NULL;
        END $$;
        CREATE TRIGGER reject BEFORE DELETE ON outbox_pending
            FOR EACH STATEMENT EXECUTE FUNCTION reject();";
    sqlx::raw_sql(demotion)
        .execute(database.pool())
        .await
        .unwrap();
    let stop = CancellationToken::new();
    let running = tokio::spawn(relay(database.pool(), &broker, options("r")).run(stop.clone()));
    committed(database.pool(), "A", 1).await;
    all_published(database.pool(), SOON).await;

    let demote = "INSERT INTO demoted SELECT pid FROM pg_stat_activity
                   WHERE datname = current_database()";
    sqlx::query(demote).execute(database.pool()).await.unwrap();
    committed(database.pool(), "A", 2).await;
    all_published(database.pool(), SOON).await;
    // On a busy machine, that wait can outlast the lifetime of a connection.
    let counts = "SELECT last_value, (SELECT count(*) FROM demoted) FROM rejections";
    let counts = sqlx::query_as(counts).fetch_one(database.pool()).await;
    let (rejections, connections): (i64, i64) = counts.unwrap();
    assert!(rejections <= connections, "{rejections} rejections");
    stop.cancel();
    running.await.unwrap();
}
