//! Services that are down, and the results: an expired reservation and a stuck undo.

use std::time::Duration;

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::{Part, Timings};
use tercet_order_model::Service;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::command::Answer;
use crate::fixture::{self, Fixture, SOON, long_timings};

const SKU: &str = "E2E-WHY-GONE";
const RESERVATION_TTL: Duration = Duration::from_secs(2);

#[test]
#[ignore = "slow: make test-all"]
fn unavailable_participant_and_refused_refund_are_named() {
    fixture::run(async {
        let mut fixture = Fixture::start("why-participants", |options| {
            options.with_timings(Timings {
                hold_ttl: RESERVATION_TTL,
                ..long_timings()
            })
        })
        .await;
        fixture.api.offer(SKU, 2).await;

        fixture.stack.kill9(Part::Payment).await.unwrap();
        let refundable = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let disputed = fixture
            .api
            .place("pm_sim_refund_refused", &[(SKU, 1)])
            .await;
        let words = [
            "payment-service does not answer",
            "order-service calls payment-service again",
        ];
        fixture
            .why_becomes(&refundable.order_id, "PARTICIPANT_DOWN", &words)
            .await;

        for order in [&refundable, &disputed] {
            expired(&fixture, order).await;
        }
        let says_so = |answer: &Answer| answer.says(&["HOLD_EXPIRED"]);
        fixture.why_until(&refundable.order_id, &[], says_so).await;
        fixture.api.adjust(SKU, -2).await;
        fixture.stack.restart(Part::Payment).await.unwrap();

        fixture.api.ended(&refundable.order_id).await;
        fixture.published_by(Service::Order).await;
        let words = ["the money was refunded"];
        fixture
            .why_becomes(&refundable.order_id, "HOLD_EXPIRED", &words)
            .await;

        let words = [
            "waits for an operator",
            "captured 10.00 EUR, refunded 0.00 EUR",
        ];
        fixture
            .why_becomes(&disputed.order_id, "STUCK_UNDO", &words)
            .await;

        fixture.api.adjust(SKU, 1).await;
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let orphan = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture
            .why_becomes(&orphan.order_id, "PARTICIPANT_DOWN", &[])
            .await;
        fixture.stack.kill9(Part::Order(0)).await.unwrap();
        let words = ["PARTICIPANT_DOWN", "no order-service runs its saga"];
        fixture
            .why_becomes(&orphan.order_id, "ORCHESTRATOR_DOWN", &words)
            .await;

        // One order stays stuck, so there is nothing to audit.
        fixture.remove().await;
    });
}

async fn expired(fixture: &Fixture, order: &Order) {
    let id: Uuid = order.reservation_id.parse().unwrap();
    eventually("the reservation has expired", SOON, async || {
        let state: String = sqlx::query_scalar("SELECT state FROM reservations WHERE id = $1")
            .bind(id)
            .fetch_one(&fixture.pools.inventory)
            .await
            .ok()?;
        (state == "EXPIRED").then_some(())
    })
    .await;
}
