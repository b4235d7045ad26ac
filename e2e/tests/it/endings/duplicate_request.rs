use futures::future;
use uuid::Uuid;

use crate::{
    confirmed_order,
    evidence::Story,
    fixture::{self, Basket, PRICE_MINOR, shared::Shared},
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
