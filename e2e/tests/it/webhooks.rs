//! The events of orders reach the shop by HTTP.

use std::time::Duration;

use serde_json::Value;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::{
    archive::scene::archive,
    connect::files::Files,
    fixture::{
        self, Fixture, SOON,
        receiver::{Receiver, SECRET},
    },
    json::assert_described,
    layers::root,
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
fn dead_letter_of_any_age_reaches_its_endpoint() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("webhook-redrive", |it| shop.add_to(it)).await;
        place(&fixture, 1).await;
        let delivered = shop.has_all(&fixture, "").await;
        // A valid event gets there if the process crashes again and again while it is in progress.
        let letter = sqlx::query_scalar(
            "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, message_id, parked_at, payload, headers, error)
             SELECT 'webhooks', topic, 0, 0, event_id, now() - interval '100 days', convert_to(payload::text, 'UTF8'),
                    jsonb_build_object('ce_id', gen_random_uuid(), 'ce_type', event_type, 'ce_time', created_at,
                                       'ce_subject', aggregate_id, 'ce_aggregateversion', '2'), 'crashed'
               FROM outbox_events WHERE aggregate_version = 2 RETURNING id",
        );
        let id: i64 = letter.fetch_one(&fixture.pools.order).await.unwrap();
        archive(&fixture, "--yes").await.unwrap();
        let (exit, output) = run(&fixture, &format!("inbox redrive {id} --reason restarted")).await;
        assert_eq!(exit, 0, "{output}");
        eventually("the event has arrived", SOON, async || {
            (shop.requests() > delivered).then_some(())
        })
        .await;
        fixture.close().await;
    });
}

/// Waits until the query returns true.
async fn holds(fixture: &Fixture, query: &'static str) {
    eventually(query, SOON, async || {
        let result = sqlx::query_scalar::<_, bool>(query).fetch_one(&fixture.pools.order);
        result.await.unwrap().then_some(())
    })
    .await;
}

async fn execute(fixture: &Fixture, statement: &'static str) {
    let done = sqlx::query(statement).execute(&fixture.pools.order).await;
    done.unwrap();
}

/// Waits until `doctor` has a problem about the endpoint `shop` that contains these words.
async fn doctor_reports(fixture: &Fixture, words: &str) {
    eventually("doctor reports the endpoint", SOON, async || {
        let (_, report) = run(fixture, "doctor --for running").await;
        let mut checks = report["checks"].as_array()?.iter();
        let check = checks.find(|check| check["name"] == "webhook shop")?;
        (check["level"] == "PROBLEM" && check.to_string().contains(words)).then_some(())
    })
    .await;
}

/// The endpoint fails once. After a restart and a further order, it must not have got another request.
async fn stops_after_its_first_failure(fixture: &mut Fixture, shop: &Receiver) {
    place(fixture, 1).await;
    holds(fixture, "SELECT count(error) = 1 FROM webhook_deliveries").await;
    let requests = shop.requests();
    shop.behave(|_| Some(200));
    fixture.stack.terminate(ORDER).await.unwrap();
    fixture.stack.restart(ORDER).await.unwrap();
    place(fixture, 1).await;
    holds(fixture, "SELECT count(*) = 4 FROM webhook_deliveries").await;
    // There is no condition for a request that is not sent. The loop looks for deliveries every second.
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(shop.requests(), requests);
}

#[test]
fn retry_after_throttles_the_endpoint_for_an_hour_at_most() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(429)).await;
        let mut fixture = Fixture::start("webhook-429", |options| shop.add_to(options)).await;
        stops_after_its_first_failure(&mut fixture, &shop).await;
        let is_bounded = "SELECT throttled_until - now() BETWEEN '30 minutes' AND '1 hour'
                            FROM webhook_endpoints";
        holds(&fixture, is_bounded).await;

        let age = "UPDATE webhook_deliveries SET queued_at = now() - interval '61 minutes'";
        execute(&fixture, age).await;
        doctor_reports(&fixture, "over an hour").await;

        let end = "UPDATE webhook_endpoints SET throttled_until = now()";
        execute(&fixture, end).await;
        holds(&fixture, "SELECT count(*) = 2 FROM webhook_deliveries").await;
        run(&fixture, "webhook resend shop --reason fixed").await;
        assert_eq!(shop.has_all(&fixture, "").await, 4);
        fixture.close().await;
    });
}

#[test]
fn gone_disables_the_endpoint_and_keeps_its_events() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(410)).await;
        let mut fixture = Fixture::start("webhook-410", |options| shop.add_to(options)).await;
        stops_after_its_first_failure(&mut fixture, &shop).await;
        listed(&fixture, "shop", 4, |delivery| {
            delivery["error"].to_string().contains("endpoint disabled")
        })
        .await;
        doctor_reports(&fixture, "410 Gone").await;

        let (_, resent) = run(&fixture, "webhook resend shop --reason fixed").await;
        assert_eq!(resent["count"], 4);
        assert_eq!(shop.has_all(&fixture, "").await, 4);
        fixture.close().await;
    });
}

/// Waits until the alert's metric shows, or no longer shows, undelivered events of the endpoint `shop`.
async fn metric_shows_undelivered(fixture: &Fixture, is_expected: bool) {
    let metric = "tercet_webhook_undelivered_oldest_seconds";
    let labels = [("endpoint", "shop")];
    eventually("the metric follows the deliveries", SOON, async || {
        let seconds = fixture.measured_as(ORDER, metric, &labels).await?;
        ((seconds > 0.0) == is_expected).then_some(())
    })
    .await;
}

#[test]
fn renamed_endpoint_loses_neither_queued_nor_unread_events() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(500)).await;
        let mut fixture = Fixture::start("webhook-rename", |options| shop.add_to(options)).await;
        place(&fixture, 1).await;
        holds(&fixture, "SELECT count(*) = 2 FROM webhook_deliveries").await;
        // No further delivery can be queued, so the second order's events stay unread.
        let refuse =
            "ALTER TABLE webhook_deliveries ADD CONSTRAINT fault CHECK (queued_at <= 'now')";
        execute(&fixture, refuse).await;
        place(&fixture, 1).await;
        let (exit, _) = run(&fixture, "webhook resend shop --from shop --reason same").await;
        assert_ne!(exit, 0);

        fixture.stack.terminate(ORDER).await.unwrap();
        let allow = "ALTER TABLE webhook_deliveries DROP CONSTRAINT fault";
        execute(&fixture, allow).await;
        shop.behave(|_| Some(200));
        for (name, value) in shop.variables("STORE") {
            let set = fixture.stack.set_variable(ORDER, &name, Some(&value));
            set.unwrap();
        }
        fixture.stack.restart(ORDER).await.unwrap();

        // Its name may only be missing by mistake, so it gets the unread events too.
        let are_queued = "SELECT count(*) = 4 FROM webhook_deliveries WHERE endpoint = 'shop'";
        holds(&fixture, are_queued).await;
        listed(&fixture, "shop", 4, |delivery| {
            delivery["error"].to_string().contains("endpoint removed")
        })
        .await;
        metric_shows_undelivered(&fixture, true).await;
        doctor_reports(&fixture, "--from shop").await;

        let (_, moved) = run(
            &fixture,
            "webhook resend store --from shop --reason renamed",
        )
        .await;
        assert_eq!(moved["count"], 4);
        holds(&fixture, "SELECT count(*) = 0 FROM webhook_deliveries").await;
        let orders = sqlx::query_scalar("SELECT id::text FROM orders");
        let orders: Vec<String> = orders.fetch_all(&fixture.pools.order).await.unwrap();
        let events = orders.iter().map(|order| shop.events_of(order).len());
        assert_eq!(events.collect::<Vec<_>>(), [2, 2]);
        metric_shows_undelivered(&fixture, false).await;
        fixture.close().await;
    });
}

async fn restart_with(fixture: &mut Fixture, part: Part, variables: &[(String, String)]) {
    for (name, value) in variables {
        fixture.stack.set_variable(part, name, Some(value)).unwrap();
    }
    fixture.stack.terminate(part).await.unwrap();
    fixture.stack.restart(part).await.unwrap();
}

/// The old instance reads all events here, and is even restarted with its old settings.
#[test]
fn new_endpoint_misses_no_event_during_its_rollout() {
    const NEW: Part = Part::Order(1);
    fixture::run(async {
        let (shop, depot) = tokio::join!(
            Receiver::start(|_| Some(200)),
            Receiver::start(|_| Some(200))
        );
        let mut fixture = Fixture::start("webhook-rollout", |options| {
            let events = "ORDER_WEBHOOK_SHOP_EVENTS";
            let options = shop.add_to(options.with_order_instances(2));
            options.with_variable(ORDER, events, "OrderConfirmed")
        })
        .await;
        let names = ("ORDER_WEBHOOKS".to_owned(), "shop,depot".to_owned());
        let both = [
            &shop.variables("SHOP")[..],
            &depot.variables("DEPOT"),
            &[names],
        ]
        .concat();
        restart_with(&mut fixture, NEW, &both).await;
        fixture.stack.terminate(NEW).await.unwrap();
        restart_with(&mut fixture, ORDER, &[]).await;
        place(&fixture, 3).await;
        assert_eq!(shop.has_all(&fixture, "OrderConfirmed").await, 3);

        fixture.stack.restart(NEW).await.unwrap();
        assert_eq!(depot.has_all(&fixture, "").await, 6);
        fixture.close().await;
    });
}

#[test]
fn undelivered_events_and_their_alarm_stay_until_discarded() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(500)).await;
        let mut fixture = Fixture::start("webhook-discard", |options| shop.add_to(options)).await;
        place(&fixture, 1).await;
        holds(&fixture, "SELECT count(*) = 2 FROM webhook_deliveries").await;
        let discard = "webhook discard shop --reason unwanted";
        assert_eq!(run(&fixture, discard).await.1["count"], 0);
        let age = "UPDATE webhook_deliveries SET queued_at = now() - interval '500 days'";
        execute(&fixture, age).await;
        let have_ended = "SELECT count(next_attempt_at) = 0 FROM webhook_deliveries";
        holds(&fixture, have_ended).await;
        restart_with(&mut fixture, ORDER, &[]).await;
        metric_shows_undelivered(&fixture, true).await;
        doctor_reports(&fixture, "over an hour").await;
        assert_eq!(run(&fixture, discard).await.1["count"], 2);

        // Settings that lack the endpoint may be a mistake.
        let none = [("ORDER_WEBHOOKS".to_owned(), String::new())];
        restart_with(&mut fixture, ORDER, &none).await;
        place(&fixture, 1).await;
        holds(&fixture, "SELECT count(*) = 2 FROM webhook_deliveries").await;
        doctor_reports(&fixture, "webhook discard shop").await;
        assert_eq!(run(&fixture, discard).await.1["count"], 2);
        place(&fixture, 1).await;
        let are_read = "SELECT count(*) = 6 FROM inbox_messages WHERE consumer = 'webhooks'";
        holds(&fixture, are_read).await;
        assert_eq!(run(&fixture, discard).await.1["count"], 0);
        let are_logged = "SELECT count(*) = 2 FROM audit_entries WHERE action = 'DISCARD_WEBHOOKS'";
        holds(&fixture, are_logged).await;
        fixture.close().await;
    });
}

#[test]
fn confirmation_has_the_basket_and_openapi_describes_it() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("webhook-body", |options| shop.add_to(options)).await;
        let basket = [("TEA-GREEN-100G", 2)];
        let order = fixture.api.place("pm_card_visa", &basket).await;
        fixture.api.ended(&order.order_id).await;
        shop.has_all(&fixture, "").await;
        let mut events = shop.events_of(&order.order_id);
        events.sort_by_key(|event| event["version"].as_i64());
        for field in ["customerId", "currency", "totalMinor", "lines"] {
            let confirmed = &events[1]["data"][field];
            assert!(!confirmed.is_null(), "{field}");
            assert_eq!(confirmed, &events[0]["data"][field]);
        }

        // Another test compares this file with the served one.
        let file = std::fs::read(root().join("examples/storefront/openapi.json")).unwrap();
        let document: Value = serde_json::from_slice(&file).unwrap();
        let webhooks = document["x-webhooks"].as_object().unwrap();
        assert_eq!(webhooks.len(), tercet_contracts::ORDER_EVENTS.len());
        for (event, name) in events.iter().zip(["OrderPlaced", "OrderConfirmed"]) {
            let content = &webhooks[name]["post"]["requestBody"]["content"];
            assert_described(event, &content["application/json"]["schema"], &document);
        }
        fixture.close().await;
    });
}
