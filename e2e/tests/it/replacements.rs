//! An order and its replacements. The stories share one system and run in turn, because some count its lock waits.

use std::time::Duration;

use futures::future::join_all;
use tercet_contracts::order::v1::{self as pb, Order, order::State};
use tercet_harness::stack::Part;
use tercet_order_model::{archive, recovery};
use tercet_testbed::postgres::wait_for_locks;
use uuid::Uuid;

use crate::{
    fixture::{
        self, Fixture, PRICE_MINOR,
        after_sale::{answer, units_back},
    },
    recover::scene::{refunded, run},
};

const SKU: &str = "REPLACED";

#[test]
fn original_accounts_for_each_of_its_replacements() {
    fixture::run(async {
        let fixture = Fixture::start("replacements", |options| {
            // A call that timed out would lose its position in the queue for a lock.
            let settings = "-c lock_timeout=0 -c statement_timeout=0";
            options.with_variable(Part::Order(0), "PGOPTIONS", settings)
        })
        .await;
        fixture.api.offer(SKU, 100).await;
        Box::pin(cancel_before_a_replacement_refuses_it(&fixture)).await;
        Box::pin(replacement_before_a_cancel_refuses_it(&fixture)).await;
        let chain = Box::pin(replacement_of_a_replacement_names_the_paid_order(&fixture)).await;
        Box::pin(migration_resolves_a_chain(&fixture, &chain)).await;
        Box::pin(confirmation_does_not_write_to_the_original(&fixture)).await;
        Box::pin(concurrent_replacements_stop_at_the_limit(&fixture)).await;
        Box::pin(failed_exchange_is_not_archived(&fixture)).await;
        Box::pin(recovery_detects_a_change_without_a_new_version(&fixture)).await;
        fixture.close().await;
    });
}

async fn cancel_before_a_replacement_refuses_it(fixture: &Fixture) {
    let order = buy(fixture).await;
    let (first, second) = (fixture.cancel_sale(&order), replace(fixture, &order));
    let refusal = race(fixture, &order, Box::pin(first), Box::pin(second)).await;
    assert_eq!(refusal, "ORDER_NOT_CONFIRMED");
    assert!(fixture.sale(&order).await.replacement_order_ids.is_empty());
    assert_eq!(refunded(fixture, &order).await, PRICE_MINOR);
}

async fn replacement_before_a_cancel_refuses_it(fixture: &Fixture) {
    let order = buy(fixture).await;
    let (first, second) = (replace(fixture, &order), fixture.cancel_sale(&order));
    let refusal = race(fixture, &order, Box::pin(first), Box::pin(second)).await;
    assert_eq!(refusal, "ORDER_REPLACED");
    assert_eq!(refunded(fixture, &order).await, 0);
}

/// Returns the paid order and its three replacements.
async fn replacement_of_a_replacement_names_the_paid_order(fixture: &Fixture) -> Vec<Order> {
    let mut chain = vec![buy(fixture).await];
    while chain.len() < 4 {
        let new = replace(fixture, chain.last().unwrap()).await.unwrap();
        assert_eq!(
            fixture.sale(&new).await.replaces_order_id,
            chain[0].order_id
        );
        chain.push(new);
    }
    assert_eq!(fixture.sale(&chain[0]).await.replacement_order_ids.len(), 3);
    fixture.cancel_sale(&chain[1]).await.unwrap();
    let refusal = fixture.cancel_sale(&chain[0]).await.unwrap_err();
    assert_eq!(refusal, "ORDER_REPLACED");
    chain
}

/// In 0.1.9 each replacement named the one before it, and no order had a list of them.
async fn migration_resolves_a_chain(fixture: &Fixture, chain: &[Order]) {
    const MIGRATION: &str = include_str!("../../../migrations/order/0026_record_replacements.sql");
    const READ: &str = "SELECT concat(details, after_sale->'replacements') FROM orders ORDER BY id";
    const AS_RELEASED: &str = "
        UPDATE orders SET after_sale = NULL, details = details || jsonb_strip_nulls(
                   jsonb_build_object('replaces_order_id', ($1::uuid[])[array_position($1::uuid[], id) - 1]))
         WHERE id = ANY($1::uuid[])";
    let read = || sqlx::query_scalar::<_, String>(READ);
    let mut tx = fixture.pools.order.begin().await.unwrap();
    let expected = read().fetch_all(&mut *tx).await.unwrap();
    let ids: Vec<Uuid> = chain.iter().map(id).collect();
    let downgrade = sqlx::query(AS_RELEASED).bind(ids);
    downgrade.execute(&mut *tx).await.unwrap();
    assert_ne!(read().fetch_all(&mut *tx).await.unwrap(), expected);
    sqlx::raw_sql(MIGRATION).execute(&mut *tx).await.unwrap();
    assert_eq!(read().fetch_all(&mut *tx).await.unwrap(), expected);
    tx.rollback().await.unwrap();
}

async fn confirmation_does_not_write_to_the_original(fixture: &Fixture) {
    const WRITERS: &str = "SELECT count(DISTINCT xmin::text) FROM orders WHERE id IN ($1, $2)";
    let order = buy(fixture).await;
    let new = replace(fixture, &order).await.unwrap();
    let writers = sqlx::query_scalar::<_, i64>(WRITERS);
    let writers = writers.bind(id(&order)).bind(id(&new));
    assert_eq!(writers.fetch_one(&fixture.pools.order).await.unwrap(), 2);
}

async fn concurrent_replacements_stop_at_the_limit(fixture: &Fixture) {
    const FILL: &str = r#"
        UPDATE orders SET after_sale = jsonb_set(after_sale, '{replacements}', (after_sale->'replacements') || (
                   SELECT jsonb_object_agg(key, '{"units": 1, "kept_units": 0, "price_minor": 1}'::jsonb)
                     FROM unnest($2::text[]) AS key))
         WHERE id = $1"#;
    const EMPTY: &str = "
        UPDATE orders SET after_sale = jsonb_set(after_sale, '{replacements}', (after_sale->'replacements') - $2::text[])
         WHERE id = $1";
    let order = buy(fixture).await;
    replace(fixture, &order).await.unwrap();
    // Two places are left, because the first request may run alone while the others form a batch.
    let fillers: Vec<String> = (0..97).map(|_| Uuid::now_v7().to_string()).collect();
    let change = async |sql: &'static str| {
        let change = sqlx::query(sql).bind(id(&order)).bind(&fillers);
        change.execute(&fixture.pools.order).await.unwrap();
    };
    change(FILL).await;
    let answers = join_all((0..10).map(|_| replace(fixture, &order))).await;
    let refusals: Vec<_> = answers.into_iter().filter_map(Result::err).collect();
    assert_eq!(refusals, ["NOT_ENOUGH_LEFT"; 8]);
    assert_eq!(fixture.sale(&order).await.replacement_order_ids.len(), 100);
    change(EMPTY).await;
}

async fn failed_exchange_is_not_archived(fixture: &Fixture) {
    let order = buy(fixture).await;
    let ids = [id(&order)];
    let can_be_archived = async || {
        fixture.published().await;
        let mut conn = fixture.pools.order.acquire().await.unwrap();
        let finished = archive::lock_finished(&mut conn, &ids, Duration::ZERO).await;
        !finished.unwrap().is_empty()
    };
    let mut back = units_back(&order, 1);
    back.amount_minor = Some(0);
    fixture.take_back("exchange", back).await.unwrap();
    let new = replace(fixture, &order).await.unwrap();
    assert!(can_be_archived().await);
    fixture.cancel_sale(&new).await.unwrap();
    assert!(!can_be_archived().await);
    let again = replace(fixture, &order).await.unwrap().order_id;
    assert!(!can_be_archived().await);
    let taken = fixture.sale(&order).await.returns.remove(0).return_id;
    let link = format!("order link {} {taken} {again}", order.order_id);
    assert_eq!(run(fixture, &link).await.0, 0);
    assert!(can_be_archived().await);
}

async fn recovery_detects_a_change_without_a_new_version(fixture: &Fixture) {
    const UNLOCKED: &str = "SELECT FROM orders WHERE id = $1 FOR UPDATE SKIP LOCKED";
    let order = buy(fixture).await;
    let (pool, ids) = (&fixture.pools.order, [id(&order)]);
    let read = async || {
        let mut conn = pool.acquire().await.unwrap();
        let rows = recovery::orders(&mut conn, Some(ids.as_slice())).await;
        rows.unwrap().remove(0)
    };
    let stale = read().await;
    replace(fixture, &order).await.unwrap();
    let fresh = read().await;
    assert_eq!(stale.version, fresh.version);

    let mut tx = pool.begin().await.unwrap();
    assert!(recovery::lock_if_unchanged(&mut tx, &fresh).await.unwrap());
    let unlocked = sqlx::query(UNLOCKED).bind(fresh.id).fetch_optional(pool);
    assert!(unlocked.await.unwrap().is_none());
    let missing = recovery::Order::default();
    for row in [&stale, &missing] {
        assert!(!recovery::lock_if_unchanged(&mut tx, row).await.unwrap());
    }
    tx.rollback().await.unwrap();
}

/// Both calls read the order as CONFIRMED, and then queue for its row. Returns the refusal of the second.
async fn race<A, B>(
    fixture: &Fixture,
    order: &Order,
    first: impl Future<Output = Result<A, String>>,
    second: impl Future<Output = Result<B, String>>,
) -> String {
    let pool = &fixture.pools.order;
    let mut tx = pool.begin().await.unwrap();
    let lock = sqlx::query("SELECT FROM orders WHERE id = $1 FOR UPDATE").bind(id(order));
    lock.execute(&mut *tx).await.unwrap();
    let second = async {
        wait_for_locks(pool, 1).await;
        second.await
    };
    let release = async {
        wait_for_locks(pool, 2).await;
        tx.rollback().await.unwrap();
    };
    let (first, second, ()) = tokio::join!(first, second, release);
    first.unwrap();
    second.map(drop).unwrap_err()
}

async fn buy(fixture: &Fixture) -> Order {
    let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
    fixture.api.ended(&order.order_id).await
}

/// Returns the confirmed replacement, or the reason of the refusal.
async fn replace(fixture: &Fixture, order: &Order) -> Result<Order, String> {
    let lines = vec![pb::OrderLine {
        sku: SKU.to_owned(),
        quantity: 1,
        ..Default::default()
    }];
    let message = pb::PlaceOrderRequest {
        replaces_order_id: order.order_id.clone(),
        currency: order.currency.clone(),
        lines,
        ..Default::default()
    };
    let (to, key) = (fixture.api.order_service(), Uuid::now_v7().to_string());
    let placed = answer(async || {
        let request = to.keyed(message.clone(), &key).unwrap();
        to.order_service().place_order(request).await
    });
    let placed = placed.await?.order.unwrap();
    let new = fixture.api.ended(&placed.order_id).await;
    assert_eq!(new.state(), State::Confirmed);
    Ok(new)
}

fn id(order: &Order) -> Uuid {
    order.order_id.parse().unwrap()
}
