//! Tables on which each statement succeeds, and nothing would be published.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{Error, SCHEMA, debezium};
use tercet_testbed::{
    eventually,
    postgres::{self, TestDatabase},
};
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Broker, committed, execute, long_lease, options, relay},
    topic::all_published,
};

const SOON: Duration = Duration::from_mins(3);
const GRANTS: &str = "GRANT ALL ON ALL TABLES IN SCHEMA public TO order_service;
                      REVOKE INSERT ON outbox_partitions FROM order_service";

/// With one event, and the service's pool.
async fn database() -> (TestDatabase, PgPool) {
    postgres::create_roles(&postgres::server_url())
        .await
        .unwrap();
    let database = TestDatabase::from_sql(
        "tables",
        &[SCHEMA, debezium::SCHEMA, GRANTS, debezium::RIGHTS],
    )
    .await;
    let service = database.pool_as("order_service").await;
    committed(&service, "A", 1).await;
    (database, service)
}

async fn is_named_until_repaired(fault: &str, words: &str, repair: &str) {
    let ((database, service), stop) = (database().await, CancellationToken::new());
    execute(database.pool(), fault).await;
    let relay = relay(&service, &Broker::default(), options("r"));
    let health = relay.health();
    let running = tokio::spawn(relay.run(stop.clone()));
    eventually(words, SOON, async || {
        health
            .borrow()
            .as_result()
            .err()
            .filter(|it| it.contains(words))
    })
    .await;
    execute(database.pool(), repair).await;
    all_published(database.pool(), SOON).await;
    eventually("it is ready", SOON, async || {
        health.borrow().as_result().ok()
    })
    .await;
    stop.cancel();
    running.await.unwrap();
}

#[tokio::test]
async fn missing_partitions_are_named_or_inserted() {
    let grant = "GRANT INSERT ON outbox_partitions TO order_service";
    is_named_until_repaired("TRUNCATE outbox_partitions", "pg_dump --schema-only", grant).await;

    let (database, service) = database().await;
    execute(database.pool(), "TRUNCATE outbox_partitions").await;
    let mut relay = relay(&service, &Broker::default(), long_lease("r"));
    assert!(matches!(
        relay.one_pass().await,
        Err(Error::PartitionsMissing)
    ));
    execute(database.pool(), grant).await;
    assert_eq!(relay.one_pass().await.unwrap().published, [1]);
}

#[tokio::test]
async fn rows_that_a_policy_hides_are_named() {
    let fault = "ALTER TABLE outbox_pending ENABLE ROW LEVEL SECURITY;
                 CREATE POLICY tenant ON outbox_pending USING (aggregate_id = current_setting('app.tenant', true));
                 CREATE POLICY other ON outbox_pending TO payment_service USING (true)";
    let repair = "CREATE POLICY relay ON outbox_pending TO order_service USING (true)";
    is_named_until_repaired(fault, "can hide rows of outbox_pending", repair).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn event_that_stays_pending_is_named() {
    let words = "row 1 of outbox_pending is not published: its row in outbox_events is missing";
    is_named_until_repaired(
        "DELETE FROM outbox_events",
        words,
        "DELETE FROM outbox_pending",
    )
    .await;
}

#[tokio::test]
async fn only_roles_that_may_switch_can_lock_the_writers_out() {
    let (database, service) = database().await;
    let switch = "SELECT outbox_apply_switch()";
    execute(&service, switch).await;
    let other = database.pool_as("payment_service").await;
    let refused = sqlx::query(switch).execute(&other).await.unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("permission denied for function"),
        "{refused}"
    );
}
