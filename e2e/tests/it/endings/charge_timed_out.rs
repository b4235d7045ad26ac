use crate::{
    confirmed_order,
    evidence::Story,
    fixture::{self, PRICE_MINOR, shared::Shared},
};

const SKU: &str = "E2E-TIMED-OUT";

/// The processor charged the card, but its response was lost.
#[test]
fn charge_whose_response_is_lost_is_made_only_once() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 4).await;
        let card = "pm_sim_confirm_acts_then_times_out";
        let order = fixture.api.place(card, &[(SKU, 4)]).await;
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CONFIRMED");
        assert_eq!(story.saga.status, "COMPLETED");
        assert_eq!(story.log, confirmed_order::log());

        // Repeated under the same key: one charge.
        let total = 4 * PRICE_MINOR;
        assert_eq!(story.money(), ("CHARGED", total, 0));
        let charge_key = format!("charge:{}", story.order.payment_id);
        assert_eq!(story.keys(), (vec![charge_key.as_str()], vec![]));
        let unanswered: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM gateway_attempts WHERE payment_id = $1 AND operation = 'CONFIRM'",
        )
        .bind(story.order.payment_id)
        .fetch_one(&fixture.pools.payment)
        .await
        .unwrap();
        assert!(unanswered >= 2, "the first confirm was answered after all");

        assert_eq!(story.reservation_state(), "COMMITTED");
        assert_eq!(story.stock_of(SKU), (0, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+4"),
                format!("COMMITTED {SKU} on_hand-4 reserved-4"),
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
