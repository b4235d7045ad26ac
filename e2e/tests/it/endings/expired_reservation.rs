use std::time::Duration;

use tercet_harness::stack::Timings;

use super::{CHARGE_UNDONE, CHARGED, RESERVED, STOCK_BACK};
use crate::{
    evidence::Story,
    fixture::{self, Fixture, PRICE_MINOR, long_timings},
};

const SKU: &str = "E2E-EXPIRED";
const RESERVATION_TTL: Duration = Duration::from_secs(2);

/// The processor is slow, the reservation expires meanwhile, and the stock is sold to another
/// customer. The charge succeeds too late.
#[test]
fn charge_is_refunded_if_the_reserved_stock_is_gone() {
    fixture::run(async {
        let fixture = Fixture::start("expired-hold", |options| {
            options.with_timings(Timings {
                hold_ttl: RESERVATION_TTL,
                ..long_timings()
            })
        })
        .await;
        fixture.api.offer(SKU, 3).await;
        let order = fixture.api.place("pm_sim_confirm_held", &[(SKU, 2)]).await;
        fixture.charging(&order).await;
        fixture.reservation_expired(&order).await;
        fixture.api.adjust(SKU, -3).await;
        assert!(fixture.api.release(&order.payment_id).await);
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.reason(), "HOLD_EXPIRED");
        assert_eq!(story.saga.status, "COMPENSATED");
        let refused = [
            "STEP_STARTED commit-stock",
            "STEP_REFUSED commit-stock",
            "TURNED_BACK",
        ];
        let path = [
            &RESERVED[..],
            &CHARGED,
            &refused,
            &CHARGE_UNDONE,
            &STOCK_BACK,
        ];
        assert_eq!(story.log, path.concat());

        let total = 2 * PRICE_MINOR;
        assert_eq!(story.money(), ("REFUNDED", total, total));
        let payment_id = story.order.payment_id.to_string();
        let charge_key = format!("charge:{payment_id}");
        assert_eq!(
            story.keys(),
            (vec![charge_key.as_str()], vec![payment_id.as_str()])
        );

        assert_eq!(story.reservation_state(), "RELEASED");
        assert_eq!(story.stock_of(SKU), (0, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+2"),
                format!("EXPIRED {SKU} on_hand+0 reserved-2"),
            ]
        );

        assert_eq!(story.events.order, ["OrderPlaced", "OrderCancelled"]);
        assert_eq!(
            story.events.payment,
            [
                "PaymentCharged ← charge-payment:forward",
                "PaymentRefunded ← charge-payment:backward",
            ]
        );
        assert_eq!(
            story.events.inventory,
            [
                "StockReserved ← reserve-stock:forward",
                "ReservationExpired",
                "CommitRefused ← commit-stock:forward",
                "ReservationReleased ← reserve-stock:backward",
            ]
        );
        fixture.close().await;
    });
}
