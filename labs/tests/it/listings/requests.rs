//! Placing an order under an idempotency key.

use serde_json::{Value, json};

use crate::process::ERROR;
use crate::shop::{CENTS, Order, VISA};
use crate::world::World;

#[tokio::test]
async fn key_order_event_and_saga_commit_together() {
    let w = World::new().await;
    assert_eq!(w.call(&Order::of(0, "mug").place()).await, ERROR);
    let mut array = Order::of(2, "mug");
    array.details = json!(["ada", "mug", 2, VISA, CENTS]);
    assert_eq!(w.call(&array.place()).await, ERROR);
    let order = Order::of(2, "mug");
    for (point, rows) in [("request.worked", 0), ("request.committed", 1)] {
        w.crash(&order.place(), point).await;
        for table in ["requests", "orders", "outbox", "sagas"] {
            assert_eq!(w.count(table).await, rows, "{table} after {point}");
        }
    }
    w.place(order, "Confirmed").await;
    w.judge().await;
}

#[tokio::test]
async fn key_gives_each_customer_one_order() {
    let w = World::new().await;
    let order = Order::of(2, "mug");
    let first = w.pause_at(&order.place(), "request.worked").await;
    let [id, repeated] = first.race(&order.place()).await;
    assert_eq!(id, repeated);
    let other = order.with("product", "teapot");
    assert_eq!(w.call(&other.place()).await, Value::Null);
    w.place(order.with("customer", "bob"), "Confirmed").await;
    assert_eq!(id, w.place(order, "Confirmed").await.id);
    w.judge().await;
}
