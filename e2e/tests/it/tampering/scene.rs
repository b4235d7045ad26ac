//! The orders whose data is changed.

use tercet_contracts::order::v1::Order;
use tercet_order_model::Service;

use super::MINUTES_AGO;
use crate::{
    fixture::{Basket, Fixture, IN_USE},
    kill::place,
};

pub(super) const SKU: &str = "E2E-TAMPERING";

/// One order for each ending, and one that was in progress when the databases were copied.
pub(super) struct Scene {
    orders: [(&'static str, Order); 4],
}

impl Scene {
    pub(super) async fn play(fixture: &Fixture) -> Self {
        let api = &fixture.api;
        api.offer(SKU, 9).await;
        let lines = [(SKU, 1)];
        // Cancelled after the card was charged.
        let card = "pm_sim_confirm_acts_untold";
        let refunded = api.place(card, &lines).await;
        fixture.charging(&refunded).await;
        api.cancel(&refunded.order_id).await.unwrap();
        api.ended(&refunded.order_id).await;

        let on_its_way = api.place("pm_sim_confirm_held", &lines).await;
        fixture.charging(&on_its_way).await;
        fixture.published().await;
        for service in Service::ALL.map(|it| it.facts().name) {
            fixture.copy_database(service, IN_USE, MINUTES_AGO).await;
        }
        assert!(api.release(&on_its_way.payment_id).await);
        // Copying has closed the services' connections to their databases.
        let paid = place(api, Basket::new("pm_card_visa", &lines)).await;
        let declined = place(api, Basket::new("pm_card_chargeDeclined", &lines)).await;
        for order in [&on_its_way, &paid, &declined] {
            api.ended(&order.order_id).await;
        }
        Self {
            orders: [
                ("on_its_way", on_its_way),
                ("paid", paid),
                ("declined", declined),
                ("refunded", refunded),
            ],
        }
    }

    /// Replaces names such as `{paid.payment}` by IDs.
    pub(super) fn named(&self, text: &str) -> String {
        let mut named = text.to_owned();
        for (name, order) in &self.orders {
            for (what, id) in [
                ("order", &order.order_id),
                ("saga", &order.saga_id),
                ("payment", &order.payment_id),
                ("reservation", &order.reservation_id),
            ] {
                named = named.replace(&format!("{{{name}.{what}}}"), id);
            }
        }
        named
    }
}
