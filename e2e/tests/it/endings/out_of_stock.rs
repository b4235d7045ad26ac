use serde_json::json;

use crate::{
    evidence::Story,
    fixture::{self, shared::Shared},
};

const PLENTY: &str = "E2E-PLENTY";
const SCARCE: &str = "E2E-SCARCE";

#[test]
fn order_without_enough_stock_reserves_and_charges_nothing() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(PLENTY, 100).await;
        fixture.api.offer(SCARCE, 1).await;
        let lines = [(PLENTY, 1), (SCARCE, 2)];
        let order = fixture.api.place("pm_card_visa", &lines).await;
        let ended = fixture.api.ended(&order.order_id).await;

        // The client learns which line it was.
        let missing = ended.cancel_reason.unwrap().missing_lines;
        let missing: Vec<_> = missing
            .iter()
            .map(|line| (line.sku.as_str(), line.requested, line.available))
            .collect();
        assert_eq!(missing, [(SCARCE, 2, 1)]);

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CANCELLED");
        assert_eq!(story.reason(), "OUT_OF_STOCK");
        assert_eq!(
            story.cancel_reason.as_ref().unwrap()["missing_lines"],
            json!([{ "sku": SCARCE, "requested": 2, "available": 1 }])
        );
        assert_eq!(story.saga.status, "COMPENSATED");
        assert_eq!(
            story.log,
            [
                "SAGA_STARTED",
                "STEP_STARTED reserve-stock",
                "STEP_REFUSED reserve-stock",
                "TURNED_BACK",
                "COMPENSATED",
            ]
        );

        // The payment service received no command.
        assert_eq!(story.payment, None);
        assert_eq!(story.account, tercet_inspect::records::Account::default());

        // All lines or none.
        assert_eq!(story.reservation_state(), "REFUSED");
        assert_eq!(story.stock_of(PLENTY), (100, 0));
        assert_eq!(story.stock_of(SCARCE), (1, 0));
        assert_eq!(story.journal, [""; 0]);

        assert_eq!(story.events.order, ["OrderPlaced", "OrderCancelled"]);
        assert_eq!(story.events.payment, [""; 0]);
        assert_eq!(
            story.events.inventory,
            ["ReservationRefused ← reserve-stock:forward"]
        );
        fixture.leave().await;
    });
}
