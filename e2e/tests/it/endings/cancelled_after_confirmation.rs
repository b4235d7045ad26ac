//! A confirmed order is cancelled: the payment is refunded, then the stock is returned. If the
//! processor refuses the refund, the order stays confirmed.

use tercet_contracts::order::v1::order::State;

use crate::{
    confirmed_order,
    evidence::Story,
    fixture::{self, PRICE_MINOR, shared::Shared},
};

const SKU: &str = "E2E-CANCEL-CONFIRMED";
const PARTLY: &str = "E2E-CANCEL-PARTLY";
const REFUSED: &str = "E2E-CANCEL-REFUSED";

const CANCEL: [&str; 8] = [
    "SAGA_STARTED",
    "LOCAL_STEP_DONE mark-cancelling",
    "STEP_STARTED refund-payment",
    "STEP_SUCCEEDED refund-payment",
    "STEP_STARTED return-stock",
    "STEP_SUCCEEDED return-stock",
    "LOCAL_STEP_DONE mark-cancelled",
    "COMPLETED",
];

#[test]
fn cancel_after_confirmation_returns_the_money_and_the_stock() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 5).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 2)]).await;
        assert_eq!(
            fixture.api.ended(&order.order_id).await.state(),
            State::Confirmed
        );
        let cancelling = fixture.api.cancel(&order.order_id).await.unwrap();
        assert_eq!(cancelling.state(), State::Cancelling);
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.reason(), "CANCELLED_BY_CUSTOMER");
        assert_eq!(story.saga.status, "COMPLETED");
        let path = [confirmed_order::log(), CANCEL.map(str::to_owned).into()];
        assert_eq!(story.log, path.concat());

        let total = 2 * PRICE_MINOR;
        assert_eq!(story.money(), ("REFUNDED", total, total));
        let payment_id = story.order.payment_id.to_string();
        assert_eq!(story.keys().1, [payment_id]);

        assert_eq!(story.reservation_state(), "RETURNED");
        assert_eq!(story.stock_of(SKU), (5, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+2"),
                format!("COMMITTED {SKU} on_hand-2 reserved-2"),
                format!("RETURNED {SKU} on_hand+2 reserved+0"),
            ]
        );
        assert_eq!(
            story.events.order,
            [
                "OrderPlaced",
                "OrderConfirmed",
                "OrderCancelling",
                "OrderCancelled"
            ]
        );
        assert_eq!(
            story.events.payment,
            [
                "PaymentCharged ← charge-payment:forward",
                "PaymentRefunded ← refund-payment:forward",
            ]
        );
        assert_eq!(
            story.events.inventory.last().unwrap(),
            "StockReturned ← return-stock:forward"
        );
        fixture.leave().await;
    });
}

/// An operator has already refunded a part, so only the rest is refunded.
#[test]
fn cancel_refunds_the_rest_after_a_partial_refund() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(PARTLY, 1).await;
        let order = fixture.api.place("pm_card_visa", &[(PARTLY, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        fixture.refund_part(&order, 300).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.money(), ("REFUNDED", PRICE_MINOR, PRICE_MINOR));
        let refunds = story.account.succeeded_refunds();
        let given: Vec<i64> = refunds.map(|refund| refund.amount).collect();
        assert_eq!(given, [300, PRICE_MINOR - 300]);
        assert_eq!(story.stock_of(PARTLY), (1, 0));
        fixture.leave().await;
    });
}

/// The processor refuses the refund at first, and allows it later.
#[test]
fn cancel_whose_refund_is_refused_can_be_repeated() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(REFUSED, 1).await;
        let order = fixture
            .api
            .place("pm_sim_refund_refused", &[(REFUSED, 1)])
            .await;
        fixture.api.ended(&order.order_id).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        let kept = fixture.api.ended(&order.order_id).await;
        assert_eq!(kept.state(), State::Confirmed);
        assert_eq!(
            kept.stage,
            "confirmed; it could not be cancelled (CHARGE_DISPUTED)"
        );
        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.saga.status, "COMPENSATED");
        assert_eq!(story.money(), ("CHARGED", PRICE_MINOR, 0));
        assert_eq!(
            (story.reservation_state(), story.stock_of(REFUSED)),
            ("COMMITTED", (0, 0))
        );
        assert_eq!(story.events.order.last().unwrap(), "OrderCancelRefused");

        assert!(fixture.api.release(&order.payment_id).await);
        let again = fixture.api.cancel(&order.order_id).await.unwrap();
        assert_ne!(again.cancel_saga_id, kept.cancel_saga_id);
        let ended = fixture.api.ended(&order.order_id).await;
        assert_eq!(ended.state(), State::Cancelled);
        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.money(), ("REFUNDED", PRICE_MINOR, PRICE_MINOR));
        let next_key = format!("{}:r1", order.payment_id);
        assert_eq!(
            story.keys().1,
            [next_key],
            "the refusal is stored under the first"
        );
        assert_eq!(
            (story.reservation_state(), story.stock_of(REFUSED)),
            ("RETURNED", (1, 0))
        );
        fixture.leave().await;
    });
}
