//! Clients that disconnect during a call, and more concurrent calls than the service accepts.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicUsize, Ordering},
    time::{Duration, Instant},
};

use futures::{StreamExt as _, future::join_all, stream};
use sqlx::PgPool;
use tercet_contracts::order::v1::{PlaceOrderResponse, order_service_client::OrderServiceClient};
use tercet_grpc_status::{Code, is_transient};
use tercet_service_kit::{
    database::{PoolSettings, connect},
    server::Limits,
};
use tercet_testbed::{eventually, retry_transient};
use tokio::time::timeout;
use tonic::{Response, Status, transport::Channel};

use super::fixture::{Fixture, Instance, WITHIN, a_basket, fresh_key, is_replayed, keyed};

const CALLS: usize = 5_000;
const CALLERS: usize = 32;
/// PostgreSQL does not abort idle transactions: one that is left open blocks its connection forever.
const NO_IDLE_TIMEOUT: &str =
    "options[idle_in_transaction_session_timeout]=0&options[lock_timeout]=1min";

/// An instance with a pool that is configured as in production.
async fn start(fixture: &Fixture, connections_max: u32) -> (Instance, PgPool) {
    let settings = PoolSettings {
        application_name: "dropped-calls".to_owned(),
        connections_max,
    };
    let url = fixture.database.url_as("order_service");
    let pool = connect(&format!("{url}&{NO_IDLE_TIMEOUT}"), &settings).await;
    let pool = pool.unwrap();
    (fixture.replace_service(pool.clone()).await, pool)
}

/// How long [`CALLERS`] concurrent calls take.
async fn measure_calls(service: &Instance) -> Duration {
    let began = Instant::now();
    let keys: Vec<String> = (0..CALLERS).map(|_| fresh_key()).collect();
    join_all(keys.iter().map(|key| place_with_retries(service, key))).await;
    began.elapsed()
}

/// Places an order and gives up at a random time, by cancelling the call or by its deadline.
async fn place_and_give_up(
    mut orders: OrderServiceClient<Channel>,
    key: &str,
    timeout_max: Duration,
) {
    let after = timeout_max.mul_f64(rand::random());
    let mut request = keyed(a_basket(), key);
    if rand::random() {
        request.set_timeout(after);
        drop(orders.place_order(request).await);
    } else {
        drop(timeout(after, orders.place_order(request)).await);
    }
}

async fn place_with_retries(service: &Instance, key: &str) -> Response<PlaceOrderResponse> {
    let placed = retry_transient(
        |status: &Status| is_transient(status.code()),
        || service.place(key),
    );
    placed.await.unwrap()
}

/// Ignores transactions that were idle for less than 500 ms: the service's own are, for a moment.
async fn wait_for_no_open_transaction(fixture: &Fixture) {
    eventually("no transaction is left open", WITHIN, async || {
        let open = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
             AND state LIKE 'idle in transaction%' AND state_change < now() - interval '500 ms'";
        (fixture.count(open).await == 0).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn interrupted_calls_place_one_order_or_none() {
    let fixture = Fixture::new().await;
    let (service, _pool) = start(&fixture, 8).await;
    // Some calls are interrupted before they start, some after they finished.
    let timeout_max = measure_calls(&service).await;
    let keys: Vec<String> = (0..CALLS).map(|_| fresh_key()).collect();
    stream::iter(&keys)
        .for_each_concurrent(CALLERS, |key| {
            place_and_give_up(service.orders.clone(), key, timeout_max)
        })
        .await;
    wait_for_no_open_transaction(&fixture).await;

    // A repeated call returns the existing order, or places it now.
    let responses: Vec<(String, bool)> = stream::iter(&keys)
        .map(async |key| {
            let response = place_with_retries(&service, key).await;
            let replayed = is_replayed(&response);
            (response.into_inner().order.unwrap().order_id, replayed)
        })
        .buffer_unordered(CALLERS)
        .collect()
        .await;
    let replayed = responses.iter().filter(|(_, replayed)| *replayed).count();
    assert!((CALLS / 20..CALLS).contains(&replayed), "{replayed}");
    let orders: BTreeSet<String> = responses.into_iter().map(|(order, _)| order).collect();
    assert_eq!(orders.len(), CALLS);
    let all = fixture.count("SELECT count(*) FROM orders").await;
    assert_eq!(all, i64::try_from(CALLS + CALLERS).unwrap());
    wait_for_no_open_transaction(&fixture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pool_recovers_from_slow_calls_that_were_dropped() {
    let fixture = Fixture::new().await;
    let (service, _pool) = start(&fixture, 8).await;
    let mut lock = fixture.database.pool().begin().await.unwrap();
    sqlx::query("LOCK TABLE orders IN EXCLUSIVE MODE")
        .execute(&mut *lock)
        .await
        .unwrap();
    let slow = (0..200).map(async |_| {
        let key = fresh_key();
        let placing = service.place(&key);
        let response = timeout(Duration::from_millis(500), placing).await;
        assert!(!matches!(response, Ok(Ok(_))), "the table is locked");
    });
    join_all(slow).await;
    lock.rollback().await.unwrap();
    place_with_retries(&service, &fresh_key()).await;
    wait_for_no_open_transaction(&fixture).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn excess_calls_are_rejected_without_new_database_connections() {
    let fixture = Fixture::new().await;
    let (service, pool) = start(&fixture, 24).await;
    let all = join_all((0..24).map(|_| pool.acquire())).await; // opens all connections of the pool
    drop(all);
    let sessions = "SELECT sessions FROM pg_stat_database WHERE datname = current_database()";
    let before = fixture.count(sessions).await;

    let (started, refused) = (Instant::now(), AtomicUsize::new(0));
    // One channel allows 200 concurrent calls.
    let channels: Vec<_> = (0..10).map(|_| service.new_client()).collect();
    let calls = (0..2_000).map(|caller| {
        let (mut orders, refused) = (channels[caller % channels.len()].clone(), &refused);
        async move {
            let response = orders.place_order(keyed(a_basket(), &fresh_key())).await;
            refused.fetch_add(usize::from(response.is_err()), Ordering::Relaxed);
            response
        }
    });
    // No call finishes before the service is at its limit.
    let mut lock = fixture.database.pool().begin().await.unwrap();
    sqlx::query("LOCK TABLE orders IN EXCLUSIVE MODE")
        .execute(&mut *lock)
        .await
        .unwrap();
    let (responses, ()) = tokio::join!(join_all(calls), async {
        eventually("most are refused", WITHIN, async || {
            (refused.load(Ordering::Relaxed) > 500).then_some(())
        })
        .await;
        lock.rollback().await.unwrap();
    });
    let elapsed = started.elapsed();
    let refused = responses.iter().filter_map(|it| it.as_ref().err());
    let codes: Vec<Code> = refused.map(Status::code).collect();
    // Calls above the limit get RESOURCE_EXHAUSTED. An accepted call gets UNAVAILABLE, but only after it waited
    // for a database connection until the timeout; on a busy machine its deadline may pass first. Then another call
    // takes its permit.
    let others = codes.iter().filter(|it| **it != Code::ResourceExhausted);
    let others: Vec<_> = others.collect();
    assert!(
        others
            .iter()
            .all(|it| matches!(it, Code::Unavailable | Code::DeadlineExceeded)),
        "{others:?}"
    );
    let acquire_timeout = pool.options().get_acquire_timeout();
    let timeouts_per_permit = usize::try_from(elapsed.as_millis() / acquire_timeout.as_millis());
    let others_max = Limits::default().calls_max * timeouts_per_permit.unwrap();
    assert!(
        others.len() <= others_max,
        "{} of {} in {elapsed:?}",
        others.len(),
        codes.len()
    );
    // PostgreSQL counts sessions with some delay.
    tokio::time::sleep(Duration::from_secs(1)).await;
    place_with_retries(&service, &fresh_key()).await;
    let new = i32::try_from(fixture.count(sessions).await - before).unwrap();
    let seconds = elapsed.as_secs_f64().max(1.0);
    assert!(f64::from(new) / seconds < 20.0, "{new} in {elapsed:?}");
}
