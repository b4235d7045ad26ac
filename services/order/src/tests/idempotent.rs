//! Many calls with one idempotency key: concurrent, on two instances, and encoded differently.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use sqlx::PgPool;
use tercet_contracts::order::v1 as pb;
use tercet_testbed::eventually;
use tonic::{Code, Response, Status, client::Grpc, codegen::http::uri::PathAndQuery};
use tonic_prost::ProstCodec;

use super::fixture::{Fixture, Instance, WITHIN, a_basket, error, fresh_key, is_replayed, keyed};

const CALLS: usize = 50;
/// Sessions of the service that wait for a lock: one for each call that is in progress.
const WAITING: &str = "SELECT count(*) FROM pg_stat_activity
    WHERE datname = current_database() AND usename = 'order_service' AND wait_event_type = 'Lock'";

/// Sends all calls while a lock keeps them from finishing, then releases the lock.
async fn place_concurrently(
    fixture: &Fixture,
    instances: &[&Instance],
) -> Vec<Result<Response<pb::PlaceOrderResponse>, Status>> {
    let key = fresh_key();
    let mut lock = fixture.database.pool().begin().await.unwrap();
    sqlx::query("LOCK TABLE sagas IN EXCLUSIVE MODE")
        .execute(&mut *lock)
        .await
        .unwrap();
    let calls = (0..CALLS).map(|n| instances[n % instances.len()].place(&key));
    let in_progress = i64::try_from(instances.len()).unwrap();
    let release = async {
        eventually("a call in progress on each instance", WITHIN, async || {
            (fixture.count(WAITING).await >= in_progress).then_some(())
        })
        .await;
        for _ in 0..10 {
            tokio::time::sleep(Duration::from_millis(30)).await; // enough for the others to arrive
            assert!(fixture.count(WAITING).await <= in_progress);
        }
        lock.rollback().await.unwrap();
    };
    tokio::join!(join_all(calls), release).0
}

/// The order's id; `None` if the call must be retried.
fn order_id(result: Result<Response<pb::PlaceOrderResponse>, Status>) -> Option<String> {
    match result {
        Ok(response) => Some(response.into_inner().order.unwrap().order_id),
        Err(status) => {
            let refused = error::<()>(Err(status));
            assert_eq!(refused.code, Code::Aborted);
            assert_eq!(refused.reason, "IDEMPOTENCY_KEY_IN_FLIGHT");
            assert!(refused.retry_after.is_some());
            None
        }
    }
}

#[tokio::test]
async fn concurrent_calls_with_one_key_use_one_connection_and_place_one_order() {
    let fixture = Fixture::new().await;
    let responses = place_concurrently(&fixture, &[&fixture.service]).await;
    let orders: Vec<String> = responses.into_iter().filter_map(order_id).collect();
    assert_eq!(orders.len(), CALLS);
    assert_eq!(orders.iter().collect::<BTreeSet<_>>().len(), 1);
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 1);
    assert_eq!(fixture.count("SELECT count(*) FROM sagas").await, 1);
}

#[tokio::test]
async fn concurrent_calls_on_two_instances_place_one_order() {
    let fixture = Fixture::new().await;
    let other = fixture.second_instance().await;
    let responses = place_concurrently(&fixture, &[&fixture.service, &other]).await;
    let orders: BTreeSet<String> = responses.into_iter().filter_map(order_id).collect();
    assert_eq!(orders.len(), 1);
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 1);
    assert_eq!(fixture.count("SELECT count(*) FROM sagas").await, 1);
}

/// The calls wait together. If they waited in turn, the last one would wait for minutes.
#[tokio::test]
async fn calls_waiting_for_another_instance_time_out_together() {
    let fixture = Fixture::new().await;
    // With the lock timeout of production.
    let pool = PgPool::connect(&fixture.database.url_as("order_service")).await;
    let service = fixture.replace_service(pool.unwrap()).await;
    let key = fresh_key();
    let mut other = fixture.database.pool().begin().await.unwrap();
    sqlx::query(
        "INSERT INTO idempotency_keys (tenant, method, key, request_hash, expires_at)
         VALUES ('default', 'PlaceOrder', $1, '\\x00', now() + interval '1 day')",
    )
    .bind(&key)
    .execute(&mut *other)
    .await
    .unwrap();
    let responses = join_all((0..CALLS).map(|_| service.place(&key))).await;
    let orders = responses.into_iter().filter_map(order_id);
    assert_eq!(orders.count(), 0);

    other.rollback().await.unwrap();
    assert!(!is_replayed(&service.place(&key).await.unwrap()));
}

/// The request of a newer client that also encodes default values.
#[derive(Clone, PartialEq, prost::Message)]
struct ExplicitRequest {
    #[prost(string, tag = "1")]
    customer_id: String,
    #[prost(string, tag = "2")]
    currency: String,
    #[prost(string, tag = "3")]
    payment_method: String,
    #[prost(message, repeated, tag = "4")]
    lines: Vec<ExplicitLine>,
    #[prost(bool, optional, tag = "5")]
    validate_only: Option<bool>,
    #[prost(string, tag = "99")]
    gift_note: String,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ExplicitLine {
    #[prost(string, tag = "1")]
    sku: String,
    #[prost(int64, tag = "2")]
    quantity: i64,
    #[prost(int64, optional, tag = "3")]
    unit_price_minor: Option<i64>,
}

#[tokio::test]
async fn explicit_defaults_and_unknown_fields_do_not_change_the_request_hash() {
    let fixture = Fixture::new().await;
    let key = fresh_key();
    let first = fixture.service.place(&key).await.unwrap().into_inner();

    let basket = a_basket();
    let line = |line: pb::OrderLine| ExplicitLine {
        sku: line.sku,
        quantity: line.quantity,
        unit_price_minor: Some(0),
    };
    let explicit = ExplicitRequest {
        customer_id: basket.customer_id,
        currency: basket.currency,
        payment_method: basket.payment_method,
        lines: basket.lines.into_iter().map(line).collect(),
        validate_only: Some(false),
        gift_note: "with love".to_owned(),
    };
    let mut client = Grpc::new(fixture.service.channel());
    client.ready().await.unwrap();
    let path = PathAndQuery::from_static("/tercet.order.v1.OrderService/PlaceOrder");
    let codec: ProstCodec<ExplicitRequest, pb::PlaceOrderResponse> = ProstCodec::default();
    let again = client.unary(keyed(explicit, &key), path, codec).await;
    let again = again.unwrap();
    assert!(is_replayed(&again));
    assert_eq!(again.into_inner(), first);
}
