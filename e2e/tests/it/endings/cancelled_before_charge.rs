use super::{CANCELLED_WHILE_CHARGING, CHARGE_UNDONE, RESERVED, STOCK_BACK};
use crate::{
    evidence::Story,
    fixture::{self, shared::Shared},
};

const SKU: &str = "E2E-CANCEL-HELD";

/// Stock is reserved, the processor has not decided yet, and the customer cancels. The charge can
/// never happen afterwards.
#[test]
fn cancel_before_the_charge_takes_no_money() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 2).await;
        let order = fixture.api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
        fixture.charging(&order).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.reason(), "CANCELLED_BY_CUSTOMER");
        assert_eq!(story.saga.status, "COMPENSATED");
        let path = [
            &RESERVED[..],
            &CANCELLED_WHILE_CHARGING,
            &CHARGE_UNDONE,
            &STOCK_BACK,
        ];
        assert_eq!(story.log, path.concat());

        assert_eq!(story.money(), ("VOIDED", 0, 0));
        assert_eq!(story.keys(), (vec![], vec![]));
        let intents: Vec<&str> = story.account.intents.values().map(String::as_str).collect();
        assert_eq!(intents, ["canceled"], "the fence against a late confirm");

        assert_eq!(story.reservation_state(), "RELEASED");
        assert_eq!(story.stock_of(SKU), (2, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+1"),
                format!("RELEASED {SKU} on_hand+0 reserved-1"),
            ]
        );

        assert_eq!(story.events.order, ["OrderPlaced", "OrderCancelled"]);
        assert_eq!(
            story.events.payment,
            ["PaymentVoided ← charge-payment:backward"]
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
