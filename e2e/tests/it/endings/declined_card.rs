use super::{RESERVED, STOCK_BACK};
use crate::{
    evidence::Story,
    fixture::{self, shared::Shared},
};

const SKU: &str = "E2E-DECLINED";

#[test]
fn declined_card_cancels_the_order_and_releases_its_stock() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 5).await;
        let order = fixture
            .api
            .place("pm_card_chargeDeclined", &[(SKU, 2)])
            .await;
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.reason(), "CARD_DECLINED");
        assert_eq!(story.saga.status, "COMPENSATED");
        let refused = [
            "STEP_STARTED charge-payment",
            "STEP_REFUSED charge-payment",
            "TURNED_BACK",
        ];
        assert_eq!(story.log, [&RESERVED[..], &refused, &STOCK_BACK].concat());

        assert_eq!(story.money(), ("DECLINED", 0, 0));
        assert_eq!(story.keys(), (vec![], vec![]));

        assert_eq!(story.reservation_state(), "RELEASED");
        assert_eq!(story.stock_of(SKU), (5, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+2"),
                format!("RELEASED {SKU} on_hand+0 reserved-2"),
            ]
        );

        assert_eq!(story.events.order, ["OrderPlaced", "OrderCancelled"]);
        assert_eq!(
            story.events.payment,
            ["PaymentDeclined ← charge-payment:forward"]
        );
        assert_eq!(
            story.events.inventory,
            [
                "StockReserved ← reserve-stock:forward",
                "ReservationReleased ← reserve-stock:backward",
            ]
        );
        fixture.leave().await;
    });
}
