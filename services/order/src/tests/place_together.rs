//! Calls that arrive together share a transaction. Each gets the response that it would get alone.

use std::collections::BTreeSet;

use futures::future::join_all;
use tercet_contracts::order::v1 as pb;
use tercet_testbed::postgres::{TestDatabase, waits_for_a_lock};
use tonic::{Response, Status};

use super::fixture::{Fixture, a_basket, error, fields, fresh_key, is_replayed, line};
use crate::{
    MIGRATOR,
    domain::{OrderId, OrderState, Sku},
    error::Error,
    store::{orders, products},
};

const CALLS: usize = 200;

type Placed = Result<Response<pb::PlaceOrderResponse>, Status>;

fn unknown_product() -> pb::PlaceOrderRequest {
    let mut basket = a_basket();
    basket.lines = vec![line("NO-SUCH-THING", 1)];
    basket
}

fn order_id(placed: Placed) -> String {
    placed.unwrap().into_inner().order.unwrap().order_id
}

#[tokio::test]
async fn concurrent_calls_place_each_order_once() {
    let fixture = Fixture::new().await;
    let earlier = fresh_key();
    let first = order_id(fixture.service.place(&earlier).await);
    // Of five calls, two have the same key, one is invalid, one repeats the earlier call, and one uses its key
    // for another request.
    let keys: Vec<[String; 2]> = (0..CALLS / 5).map(|_| [fresh_key(), fresh_key()]).collect();
    let calls = (0..CALLS).map(|n| {
        let [shared, invalid] = &keys[n / 5];
        let mut other = a_basket();
        other.lines = vec![line("MUG-STONE", 7)];
        match n % 5 {
            0 | 1 => fixture.service.place_as(a_basket(), shared),
            2 => fixture.service.place_as(unknown_product(), invalid),
            3 => fixture.service.place_as(a_basket(), &earlier),
            _ => fixture.service.place_as(other, &earlier),
        }
    });
    let mut results = join_all(calls).await.into_iter();
    let mut orders = BTreeSet::from([first.clone()]);
    while let Some(one) = results.next() {
        let one = order_id(one);
        assert_eq!(order_id(results.next().unwrap()), one);
        assert!(orders.insert(one));
        let invalid = error(results.next().unwrap());
        assert_eq!(fields(&invalid), ["lines[0].sku"]);
        let repeated = results.next().unwrap();
        assert!(is_replayed(repeated.as_ref().unwrap()));
        assert_eq!(order_id(repeated), first);
        let reused = error(results.next().unwrap());
        assert_eq!(reused.reason, "IDEMPOTENCY_KEY_REUSED");
    }
    let placed = i64::try_from(orders.len()).unwrap();
    for table in [
        "SELECT count(*) FROM orders",
        "SELECT count(*) FROM sagas WHERE subject_id IN (SELECT id FROM orders)",
        "SELECT count(DISTINCT aggregate_id) FROM outbox_events",
        "SELECT count(*) FROM outbox_events",
        "SELECT count(*) FROM idempotency_keys WHERE response IS NOT NULL",
        "SELECT count(*) FROM idempotency_keys",
    ] {
        assert_eq!(fixture.count(table).await, placed, "{table}");
    }
    let transactions = "SELECT count(DISTINCT xmin::text) FROM orders";
    assert!(fixture.count(transactions).await < placed / 2);
}

/// Another instance, or one that crashed with its connection open, has claimed the key.
#[tokio::test]
async fn key_in_use_elsewhere_delays_no_other_call() {
    let fixture = Fixture::new().await;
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
    let waits = async {
        let placed = fixture.service.place(&key).await;
        assert!(!is_replayed(&placed.unwrap()));
        fixture.count("SELECT count(*) FROM orders").await
    };
    let others = async {
        waits_for_a_lock(fixture.database.pool()).await;
        let keys: Vec<String> = (0..20).map(|_| fresh_key()).collect();
        for placed in join_all(keys.iter().map(|key| fixture.service.place(key))).await {
            placed.unwrap();
        }
        let placed = fixture.count("SELECT count(*) FROM orders").await;
        other.rollback().await.unwrap();
        placed
    };
    assert_eq!(tokio::join!(waits, others), (21, 20));
}

/// Batches keep the plan of their statements. One that reads a whole table would become slow as it grows.
#[tokio::test]
async fn plans_made_on_empty_tables_use_their_indexes() {
    let database = TestDatabase::migrated("order", &MIGRATOR).await;
    let mut tx = database.pool().begin().await.unwrap();
    sqlx::query("SET LOCAL plan_cache_mode = force_generic_plan")
        .execute(&mut *tx)
        .await
        .unwrap();
    let skus = BTreeSet::from([Sku::parse("MUG-STONE").unwrap()]);
    assert!(products::find(&mut tx, &skus).await.unwrap().is_empty());
    let missing = orders::finish(&mut tx, OrderState::Pending, &[(OrderId::new(), None)]).await;
    assert!(matches!(missing, Err(Error::WrongState { .. })));
    let scans: i64 = sqlx::query_scalar(
        "SELECT sum(seq_scan)::bigint FROM pg_stat_xact_user_tables
          WHERE relname IN ('orders', 'products')",
    )
    .fetch_one(&mut *tx)
    .await
    .unwrap();
    assert_eq!(scans, 0);
}
