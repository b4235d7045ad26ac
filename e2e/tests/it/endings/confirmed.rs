use tercet_order_model::Service;

use crate::{
    confirmed_order,
    evidence::Story,
    fixture::{self, PRICE_MINOR, shared::Shared},
};

const SKU: &str = "E2E-CONFIRMED";

#[test]
fn confirmed_order_is_charged_once_and_its_stock_is_sold() {
    fixture::run(async {
        let fixture = Shared::join().await;
        fixture.api.offer(SKU, 10).await;
        // Lines with the same SKU are merged.
        let order = fixture
            .api
            .place("pm_card_visa", &[(SKU, 2), (SKU, 1)])
            .await;
        fixture.api.ended(&order.order_id).await;

        let story = Story::of(&fixture, &order).await;
        assert_eq!(story.order.state, "CONFIRMED");
        assert_eq!(story.order.total_minor, 3 * PRICE_MINOR);
        assert_eq!(story.cancel_reason, None);
        assert_eq!(story.saga.status, "COMPLETED");
        assert_eq!(story.log, confirmed_order::log());

        assert_eq!(story.money(), ("CHARGED", 3 * PRICE_MINOR, 0));
        let charge_key = format!("charge:{}", story.order.payment_id);
        assert_eq!(story.keys(), (vec![charge_key.as_str()], vec![]));

        assert_eq!(story.reservation_state(), "COMMITTED");
        assert_eq!(story.stock_of(SKU), (7, 0));
        assert_eq!(
            story.journal,
            [
                format!("RESERVED {SKU} on_hand+0 reserved+3"),
                format!("COMMITTED {SKU} on_hand-3 reserved-3"),
            ]
        );

        assert_eq!(story.events.order, ["OrderPlaced", "OrderConfirmed"]);
        for service in Service::participants() {
            let commands = confirmed_order::commands_of(service);
            let outcomes = commands.map(|it| format!("{} ← {}:forward", it.event, it.step));
            assert_eq!(story.events[service], outcomes.collect::<Vec<_>>());
        }
        fixture.leave().await;
    });
}
