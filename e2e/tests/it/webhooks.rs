//! The events of orders reach the shop by HTTP.

use serde_json::Value;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::{
    connect::files::Files,
    fixture::{
        self, Fixture, SOON,
        receiver::{Receiver, SECRET},
    },
    recover::scene::run,
};

const ORDER: Part = Part::Order(0);
const ORDERS: usize = 40;
const OLD_SECRET: &str = "whsec_YSBzZWNyZXQgdGhhdCBubyByZWNlaXZlciBrbm93cw==";

async fn place(fixture: &Fixture, orders: usize) {
    for _ in 0..orders {
        fixture
            .api
            .place("pm_card_visa", &[("TEA-GREEN-100G", 1)])
            .await;
    }
    fixture.all_ended(SOON).await;
}

/// Waits until so many of the endpoint's failed deliveries are like that.
async fn listed(fixture: &Fixture, endpoint: &str, count: usize, is_like: fn(&Value) -> bool) {
    eventually("the failures are listed", SOON, async || {
        let (_, list) = run(fixture, "webhook list --limit all").await;
        let like = list
            .as_array()?
            .iter()
            .filter(|it| it["endpoint"] == endpoint && is_like(it));
        (like.count() == count).then_some(())
    })
    .await;
}

#[test]
fn each_endpoint_gets_its_events_in_order_whatever_the_others_do() {
    fixture::run(async {
        let mut fixture = Fixture::start("webhooks", |it| it).await;
        // No endpoint gets its events, which are older than they are.
        place(&fixture, 1).await;
        let flaky =
            Receiver::start(|it| Some(if it < 60 && it % 3 == 0 { 500 } else { 200 })).await;
        let (hanging, moved, rotated) = tokio::join!(
            Receiver::start(|_| None),
            Receiver::start(|_| Some(307)),
            Receiver::start(|_| Some(200))
        );
        let files = Files::new();
        let secret = files.write("secret", OLD_SECRET);
        let all = [
            flaky.variables("FLAKY"),
            hanging.variables("HANGING"),
            moved.variables("MOVED"),
            rotated.variables("ROTATED"),
        ]
        .concat();
        for (name, value) in all.iter().map(|it| (&*it.0, &*it.1)).chain([
            ("ORDER_WEBHOOKS", "flaky, hanging, moved, rotated"),
            ("ORDER_WEBHOOK_MOVED_EVENTS", "OrderConfirmed"),
            ("ORDER_WEBHOOK_ROTATED_SECRET", ""),
            ("ORDER_WEBHOOK_ROTATED_SECRET_FILE", &secret),
        ]) {
            fixture
                .stack
                .set_variable(ORDER, name, Some(value))
                .unwrap();
        }
        assert!(fixture.stack.terminate(ORDER).await.unwrap().success());
        fixture.stack.restart(ORDER).await.unwrap();
        place(&fixture, ORDERS).await;

        listed(&fixture, "rotated", ORDERS, |it| {
            it["error"] == "HTTP 401 Unauthorized"
        })
        .await;
        files.write("secret", &format!("{OLD_SECRET}\n{SECRET}\n"));

        listed(&fixture, "moved", ORDERS, |it| {
            it["error"]
                .to_string()
                .contains("redirects are not followed")
        })
        .await;
        let age = "UPDATE webhook_deliveries SET queued_at = now() - interval '3 days' WHERE endpoint = 'moved'";
        sqlx::query(age)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        listed(&fixture, "moved", ORDERS, |it| {
            it["next_attempt_time"].is_null()
        })
        .await;
        moved.behave(|_| Some(200));
        assert_eq!(
            run(&fixture, "webhook resend moved --reason mended")
                .await
                .1["count"],
            ORDERS
        );

        assert_eq!(moved.has_all(&fixture, "OrderConfirmed").await, ORDERS);
        assert_eq!(flaky.has_all(&fixture, "").await, 2 * ORDERS);
        assert_eq!(rotated.has_all(&fixture, "").await, 2 * ORDERS);
        assert!(hanging.requests() > 0);
        fixture.close().await;
    });
}

/// The events of a cancel have another saga's id.
#[test]
fn cancel_does_not_overtake_a_confirmation_that_is_retried() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("webhook-order", |it| shop.add_to(it)).await;
        let pool = &fixture.pools.order;
        let refuse = "ALTER TABLE webhook_deliveries ADD CONSTRAINT fault CHECK (event_type NOT LIKE '%Confirmed')";
        sqlx::query(refuse).execute(pool).await.unwrap();
        let order = fixture
            .api
            .place("pm_card_visa", &[("TEA-GREEN-100G", 1)])
            .await;
        fixture.api.ended(&order.order_id).await;
        fixture.cancel_sale(&order).await.unwrap();
        fixture.published().await;

        let inserts = async || -> i64 {
            let tried = sqlx::query_scalar("SELECT last_value FROM webhook_deliveries_id_seq");
            tried.fetch_one(pool).await.unwrap()
        };
        let enough = inserts().await.max(2) + 2;
        eventually("the consumer has gone on", SOON, async || {
            (inserts().await >= enough).then_some(())
        })
        .await;
        let allow = "ALTER TABLE webhook_deliveries DROP CONSTRAINT fault";
        sqlx::query(allow).execute(pool).await.unwrap();
        assert_eq!(shop.has_all(&fixture, "").await, 4);
        fixture.close().await;
    });
}

#[test]
fn redriven_dead_letter_reaches_its_endpoint() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("webhook-redrive", |it| shop.add_to(it)).await;
        place(&fixture, 1).await;
        let delivered = shop.has_all(&fixture, "").await;
        // A valid event gets there if the process crashes again and again while it is in progress.
        let letter = sqlx::query_scalar(
            "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error)
             SELECT 'webhooks', topic, 0, 0, convert_to(payload::text, 'UTF8'),
                    jsonb_build_object('ce_id', gen_random_uuid(), 'ce_type', event_type, 'ce_time', created_at,
                                       'ce_subject', aggregate_id, 'ce_aggregateversion', '2'), 'crashed'
               FROM outbox_events WHERE aggregate_version = 2 RETURNING id",
        );
        let id: i64 = letter.fetch_one(&fixture.pools.order).await.unwrap();
        let (exit, output) = run(&fixture, &format!("inbox redrive {id} --reason restarted")).await;
        assert_eq!(exit, 0, "{output}");
        eventually("the event has arrived", SOON, async || {
            (shop.requests() > delivered).then_some(())
        })
        .await;
        fixture.close().await;
    });
}
