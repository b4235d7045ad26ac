use futures::future;
use uuid::Uuid;

use crate::{
    archive::scene::{archive, grow_old},
    confirmed_order,
    evidence::Story,
    fixture::{self, Basket, Fixture, PRICE_MINOR, shared::Shared},
    recover::scene::books,
};

const SKU: &str = "E2E-DUPLICATE";
const SENT: usize = 20;

/// Concurrent copies of one request.
#[test]
fn concurrent_copies_of_a_request_place_one_order() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 40).await;
        let key = Uuid::now_v7().to_string();
        let basket = Basket {
            customer_id: format!("impatient-{key}"),
            ..Basket::new("pm_card_visa", &[(SKU, 1)])
        };
        let calls = (0..SENT).map(|_| fixture.api.place_under(&key, &basket));
        let answers: Vec<_> = future::join_all(calls)
            .await
            .into_iter()
            .map(|answer| answer.unwrap())
            .collect();

        let order = answers[0].0.clone();
        let same = answers.iter().filter(|(other, _)| *other == order);
        assert_eq!(same.count(), SENT, "all get the same answer");
        let fresh = answers.iter().filter(|(_, replayed)| !replayed);
        assert!(fresh.count() <= 1, "at most one response is not a replay");
        fixture.api.ended(&order.order_id).await;
        // Also much later.
        let (late, replayed) = fixture.api.place_under(&key, &basket).await.unwrap();
        assert_eq!((late.order_id, replayed), (order.order_id.clone(), true));

        let placed: i64 = sqlx::query_scalar("SELECT count(*) FROM orders WHERE customer_id = $1")
            .bind(&basket.customer_id)
            .fetch_one(&fixture.pools.order)
            .await
            .unwrap();
        assert_eq!(placed, 1);

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CONFIRMED");
        assert_eq!(story.saga.status, "COMPLETED");
        assert_eq!(story.log, confirmed_order::log());
        assert_eq!(story.money(), ("CHARGED", PRICE_MINOR, 0));
        let charge_key = format!("charge:{}", story.order.payment_id);
        assert_eq!(story.keys(), (vec![charge_key.as_str()], vec![]));
        assert_eq!(story.reservation_state(), "COMMITTED");
        assert_eq!(story.stock_of(SKU), (39, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+1"),
                format!("COMMITTED {SKU} on_hand-1 reserved-1"),
            ]
        );
        assert_eq!(story.events.order, ["OrderPlaced", "OrderConfirmed"]);
        assert_eq!(
            story.events.payment,
            ["PaymentCharged ← charge-payment:forward"]
        );
        assert_eq!(
            story.events.inventory,
            [
                "StockReserved ← reserve-stock:forward",
                "ReservationCommitted ← commit-stock:forward",
            ]
        );
        fixture.leave().await;
    });
}

#[test]
fn key_is_recognised_until_its_order_is_archived() {
    fixture::run(async {
        let fixture = Fixture::start("old-key", |options| options).await;
        let pool = &fixture.pools.order;
        fixture.api.offer(SKU, 5).await;
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        let (order, _) = fixture.api.place_under("cart-7", &basket).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        let cancel = fixture.api.cancel_under("cart-7", &order.order_id);
        cancel.await.unwrap();
        grow_old(&fixture).await;
        let age = "UPDATE idempotency_keys
            SET created_at = created_at - interval '500 days', expires_at = expires_at - interval '500 days'";
        let aged = sqlx::query(age).execute(pool).await.unwrap();
        assert_eq!(aged.rows_affected(), 2);

        let (repeat, is_replayed) = fixture.api.place_under("cart-7", &basket).await.unwrap();
        assert_eq!((&repeat.order_id, is_replayed), (&order.order_id, true));
        assert_eq!(books(&fixture).await.payments.len(), 1);

        // A key's response has the customer's id and card.
        assert_eq!(archive(&fixture, "--yes").await.unwrap()["orders"], 1);
        let keys = sqlx::query("SELECT FROM idempotency_keys").fetch_all(pool);
        assert!(keys.await.unwrap().is_empty());
        fixture.close().await;
    });
}
