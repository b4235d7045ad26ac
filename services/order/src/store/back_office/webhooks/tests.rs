//! The queue of deliveries: the rows that its statements read, and the order within one order.

use std::time::Duration;

use sqlx::{Executor as _, PgPool, postgres::PgPoolOptions};
use tercet_order_model::webhooks::endpoint_states;
use tercet_testbed::postgres::{TestDatabase, rows_read, waits_for_a_lock};

use crate::store::back_office::webhooks::{self as store, CHUNK, Delivery, Resend};
use crate::{MIGRATOR, gateway::back_office::webhooks::failure::Failure};

const HOUR: Duration = Duration::from_hours(1);

async fn database() -> TestDatabase {
    let database = TestDatabase::migrated("order", &MIGRATOR).await;
    let endpoints = [("a", Vec::new()), ("b", Vec::new())].into();
    store::register(database.pool(), &endpoints).await.unwrap();
    database
}

async fn queue(executor: impl sqlx::PgExecutor<'_>, events: i32, orders: i32) {
    let insert = "INSERT INTO webhook_deliveries (endpoint, order_id, event_id, event_type, body)
        SELECT 'a', md5((n % $2)::text)::uuid, gen_random_uuid(), 't', '' FROM generate_series(1, $1) n";
    sqlx::query(insert)
        .bind(events)
        .bind(orders)
        .execute(executor)
        .await
        .unwrap();
}

/// The leases end immediately.
async fn due(pool: &PgPool, endpoint: &str) -> Vec<Delivery> {
    store::lease(pool, endpoint, 32, Duration::ZERO)
        .await
        .unwrap()
}

async fn due_ids(pool: &PgPool, endpoint: &str) -> Vec<i64> {
    due(pool, endpoint).await.iter().map(|it| it.id).collect()
}

async fn fail(pool: &PgPool, delivery: &Delivery, retry_for: Duration) {
    let failure = Failure::without_response("down".to_owned());
    store::postpone(pool, delivery, &failure, HOUR, retry_for)
        .await
        .unwrap();
}

async fn resend_to(pool: &PgPool, endpoint: &str) -> i64 {
    let which = Resend {
        endpoint: endpoint.to_owned(),
        from_endpoint: Some("a".to_owned()),
        order_id: None,
    };
    let mut conn = pool.acquire().await.unwrap();
    store::resend(&mut conn, &which, 0).await.unwrap().0
}

/// Awaits `work`, and checks how many rows it has read.
async fn reading<T>(pool: &PgPool, rows_max: i64, work: impl Future<Output = T>) -> T {
    let before = rows_read(&mut pool.acquire().await.unwrap()).await;
    let result = work.await;
    let rows = rows_read(&mut pool.acquire().await.unwrap()).await - before;
    assert!(rows <= rows_max, "{rows} rows read, limit {rows_max}");
    result
}

async fn statements_read_few_rows(orders: i32) {
    let database = database().await;
    // One connection, so that all statements are in the transaction that `rows_read` needs.
    let pool = PgPoolOptions::new()
        .max_connections(1)
        .connect(database.url())
        .await
        .unwrap();
    // These plans are made for an empty table.
    pool.execute("VACUUM ANALYZE webhook_deliveries")
        .await
        .unwrap();
    pool.execute("BEGIN; SET LOCAL plan_cache_mode = force_generic_plan")
        .await
        .unwrap();
    due(&pool, "a").await;
    store::delete(&pool, 0).await.unwrap();
    queue(&pool, 3_000, orders).await;
    for _ in ["stale statistics", "fresh statistics"] {
        reading(&pool, 50, queue(&pool, 1, 1)).await;
        let sent = reading(&pool, 600, due(&pool, "a")).await;
        reading(&pool, 50, store::delete(&pool, sent[0].id))
            .await
            .unwrap();
        let sent = due(&pool, "a").await;
        reading(&pool, 50, fail(&pool, &sent[0], HOUR)).await;
        reading(&pool, 600, due(&pool, "a")).await;
        reading(&pool, 50, fail(&pool, &sent[0], Duration::ZERO)).await;
        let states = async { endpoint_states(&mut pool.acquire().await.unwrap()).await };
        reading(&pool, 100, states).await.unwrap();
        pool.execute("ANALYZE webhook_deliveries").await.unwrap();
    }
    assert_eq!(
        reading(&pool, 15 * CHUNK, resend_to(&pool, "b")).await,
        CHUNK
    );
    pool.close().await;
}

#[tokio::test]
async fn backlog_of_one_order_is_not_scanned() {
    statements_read_few_rows(1).await;
}

#[tokio::test]
async fn backlog_of_many_orders_is_not_scanned() {
    statements_read_few_rows(i32::MAX).await;
}

#[tokio::test]
async fn only_the_first_open_delivery_is_due_after_each_change() {
    let database = database().await;
    let pool = database.pool();
    queue(pool, 4, 1).await;
    let first = due(pool, "a").await.remove(0);
    fail(pool, &first, HOUR).await;
    assert!(due(pool, "a").await.is_empty());
    assert_eq!(resend_to(pool, "a").await, 4);
    fail(pool, &first, Duration::ZERO).await;
    assert_eq!(due_ids(pool, "a").await, [2]);
    resend_to(pool, "a").await;
    assert_eq!(due_ids(pool, "a").await, [1]);
    resend_to(pool, "b").await;
    assert_eq!(due_ids(pool, "b").await, [1]);
    for _ in 0..2 {
        fail(pool, &due(pool, "b").await[0], Duration::ZERO).await;
    }
    let mut conn = pool.acquire().await.unwrap();
    let discarded = store::discard(&mut conn, "b", false, 0).await.unwrap();
    assert_eq!(discarded, (2, Some(2)));
    assert_eq!(due_ids(pool, "b").await, [3]);
}

#[tokio::test]
async fn delivery_queued_while_the_first_is_deleted_becomes_due() {
    let database = database().await;
    let pool = database.pool();
    queue(pool, 1, 1).await;
    let mut tx = pool.begin().await.unwrap();
    queue(&mut *tx, 1, 1).await;
    let commit = async {
        waits_for_a_lock(pool).await;
        tx.commit().await
    };
    tokio::try_join!(store::delete(pool, 1), commit).unwrap();
    assert_eq!(due_ids(pool, "a").await, [2]);
}
