//! Finished orders, found by each of their IDs.

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_inspect::records::ProcessorRecords;
use tercet_order_model::Service;
use tercet_testbed::eventually;
use tokio::process::Command;
use uuid::Uuid;

use super::command::Answer;
use crate::confirmed_order::COMMANDS;
use crate::fixture::{self, Basket, Fixture, SOON, program};

const SKU: &str = "E2E-WHY-SETTLED";
const KEY: &str = "why-key-1";

#[test]
fn order_is_found_by_each_of_its_ids() {
    fixture::run(async {
        let fixture = Fixture::start("why-settled", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        let (order, _) = fixture.api.place_under(KEY, &basket).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        let refunds = refund(&fixture, &order.payment_id).await;
        fixture.published().await;

        for (id, kind) in ids(&fixture, &order).await.into_iter().chain(refunds) {
            let is_found = |answer: &Answer| {
                (answer.exit, answer.cause()) == (0, "CONFIRMED")
                    && (answer.kind(), answer.order_id()) == (kind, &*order.order_id)
            };
            fixture.why_until(&id, &[], is_found).await;
        }

        let declined = fixture
            .api
            .place("pm_card_chargeDeclined", &[(SKU, 1)])
            .await;
        fixture.api.ended(&declined.order_id).await;
        fixture.published().await;
        let words = ["CARD_DECLINED", "no money is kept"];
        fixture
            .why_becomes(&declined.order_id, "CANCELLED", &words)
            .await;

        // Never charged: only the order's own row contains this payment.
        let sold_out = fixture.api.place("pm_card_visa", &[(SKU, 99)]).await;
        fixture.api.ended(&sold_out.order_id).await;
        fixture.published().await;
        let is_known = |answer: &Answer| {
            (answer.cause(), answer.kind()) == ("CANCELLED", "payment")
                && answer.says(&["OUT_OF_STOCK", "nothing was captured"])
        };
        fixture.why_until(&sold_out.payment_id, &[], is_known).await;

        for unknown in [Uuid::now_v7().to_string(), "no-such-key".to_owned()] {
            let is_unknown = |answer: &Answer| (answer.exit, answer.cause()) == (3, "UNKNOWN_ID");
            fixture.why_until(&unknown, &[], is_unknown).await;
        }
        fixture.why_becomes(&order.order_id, "CONFIRMED", &[]).await;
        fixture.close().await;
    });
}

/// Refunds a part, as an operator does. Returns every id of the refund and of its charge, as [`ids`] does.
async fn refund(fixture: &Fixture, payment_id: &str) -> Vec<(String, &'static str)> {
    let id = Uuid::now_v7().to_string();
    let url = format!("http://{}", fixture.stack.address(Part::Payment));
    let mut command = Command::new(program("tercet"));
    command.args(["payment", "refund", payment_id, "1.00", "--id", &id]);
    command.args(["--actor", "ada", "--reason", "a broken cup"]);
    let status = command.env("TERCET_PAYMENT_URL", url).status().await;
    assert!(status.unwrap().success());

    let payment: Uuid = payment_id.parse().unwrap();
    let (intent, refund) = eventually("the processor has refunded it", SOON, async || {
        let mut books = ProcessorRecords::fetch(&fixture.sources.gateway_url)
            .await
            .ok()?;
        let account = books.payments.remove(&payment)?;
        let refund = account.succeeded_refunds().next()?.id.clone();
        Some((account.intents.into_keys().next()?, refund))
    })
    .await;
    vec![
        (id.clone(), "refund"),
        (format!("refund:{id}"), "refund"),
        (format!("refunds/{id}"), "refund"),
        (refund, "refund"),
        (intent, "payment"),
    ]
}

/// Every ID of the order in every form, and its expected type.
async fn ids(fixture: &Fixture, order: &Order) -> Vec<(String, &'static str)> {
    let (order_id, payment_id) = (&order.order_id, &order.payment_id);
    let saga_id: Uuid = sqlx::query_scalar("SELECT saga_id FROM orders WHERE id = $1::uuid")
        .bind(order_id)
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    let mut ids = vec![
        (order_id.clone(), "order"),
        (format!("orders/{order_id}"), "order"),
        (saga_id.to_string(), "saga"),
        (format!("sagas/{saga_id}"), "saga"),
        (payment_id.clone(), "payment"),
        (format!("charge:{payment_id}"), "payment"),
        (order.reservation_id.clone(), "reservation"),
        (format!("{saga_id}:charge-payment:forward"), "command"),
        (KEY.to_owned(), "idempotency key"),
        (format!("keys/{KEY}"), "idempotency key"),
    ];
    let outcomes = COMMANDS.iter().map(|it| (it.service, it.event));
    for (service, event) in outcomes.chain([(Service::Order, "OrderConfirmed")]) {
        let id: Uuid = sqlx::query_scalar(
            "SELECT event_id FROM outbox_events WHERE event_type LIKE $1 AND payload->>'orderId' = $2",
        )
        .bind(format!("%.{event}"))
        .bind(order_id)
        .fetch_one(&fixture.pools[service])
        .await
        .unwrap();
        ids.push((id.to_string(), "event"));
        ids.push((format!("events/{id}"), "event"));
    }
    ids
}
