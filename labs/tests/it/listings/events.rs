//! The relay and the consumer.

use serde_json::json;
use tercet_testbed::kafka;
use uuid::Uuid;

use crate::process::{ERROR, request};
use crate::shop::{Order, VISA};
use crate::world::World;

/// The outbox has its two events.
async fn with_confirmed_order() -> World {
    let w = World::new().await;
    w.place(Order::paid_by(VISA), "Confirmed").await;
    w.finish_sagas().await;
    w
}

/// By the settings alone: one broker cannot lose a leader, and a consumer that skips records only waits.
#[tokio::test]
async fn clients_await_all_replicas_and_skip_no_record() {
    let settings = World::new().await.call(&request("settings")).await;
    assert_eq!(settings["producer"]["acks"], "all");
    assert_eq!(settings["consumer"]["auto.offset.reset"], "earliest");
}

#[tokio::test]
async fn crashed_relay_sends_the_same_event_again() {
    let w = with_confirmed_order().await;
    w.crash(&request("relay"), "relay.sent").await;
    w.judge().await;
    assert!(kafka::read_all(&w.topic).await.len() > 2, "no copy");
}

#[tokio::test]
async fn second_relay_does_not_overtake_the_first() {
    let w = with_confirmed_order().await;
    let first = w.pause_at(&request("relay"), "relay.taken").await;
    assert_eq!(w.call(&request("relay")).await, false);
    assert_eq!(first.resume().await, true);
    w.judge().await;
}

#[tokio::test]
async fn refused_event_stays_and_other_orders_go_first() {
    let w = World::new().await;
    w.place(Order::of(1, "mug"), "Confirmed").await;
    w.sql("UPDATE outbox SET payload['padding'] = to_jsonb(repeat('x', 2000000))")
        .await;
    w.place(Order::of(1, "teapot"), "Confirmed").await;
    let relay = w.pause_at(&request("relay"), "relay.taken").await;
    let pause_end = w.select("now() + interval '1 s'").await;
    assert_eq!(relay.resume().await, true);
    assert_eq!(w.count("outbox").await, 2, "the refused event is lost");
    let postponed = format!("outbox WHERE due_at >= '{}'", pause_end.as_str().unwrap());
    assert_eq!(w.count(&postponed).await, 1, "no pause after the failure");
    assert_eq!(w.call(&request("relay")).await, true);
    assert_eq!(w.select("payload['product'] FROM outbox").await, "mug");
    w.sql("UPDATE outbox SET payload = payload - 'padding'")
        .await;
    w.judge().await;
}

/// Only `OrderConfirmed` is left to consume.
async fn with_one_record_left() -> World {
    let w = with_confirmed_order().await;
    w.call(&request("relay")).await;
    w.consume().await;
    w.publish().await;
    w
}

#[tokio::test]
async fn failed_handler_gets_its_record_again() {
    let w = with_one_record_left().await;
    w.sql("ALTER TABLE points RENAME TO missing").await;
    let consumer = w.pause_at(&request("consume"), "consumer.received").await;
    let result = consumer.try_until("consumer.handled").await.err();
    assert_eq!(result.expect("the consumer must stop"), ERROR);
    w.sql("ALTER TABLE missing RENAME TO points").await;
    w.judge().await;
}

#[tokio::test]
async fn crashed_consumer_gets_its_record_again() {
    let w = with_one_record_left().await;
    for point in ["inbox.applied", "consumer.handled"] {
        w.crash(&request("consume"), point).await;
        assert!(w.lag().await > 0, "the offset is committed before {point}");
    }
    w.judge().await;
}

#[tokio::test]
async fn two_consumers_apply_an_event_once() {
    let w = World::new().await;
    let handle = json!({ "do": "handle", "event": {
        "id": Uuid::now_v7(), "aggregate": Uuid::now_v7(), "version": 2, "name": "OrderConfirmed",
        "payload": Order::paid_by(VISA).details,
    }});
    let first = w.pause_at(&handle, "inbox.applied").await;
    assert_eq!(first.race(&handle).await, [json!(null), json!(null)]);
    assert_eq!(w.points().await, 10);
}
