//! Places orders and drives the loops. Time passes by SQL and limits are counts, so a wrong program fails quickly.

use serde_json::{Value, json};
use uuid::Uuid;

use crate::process::{ERROR, request};
use crate::world::World;

pub(crate) const VISA: &str = "pm_card_visa";
pub(crate) const DECLINED: &str = "pm_card_chargeDeclined";
/// Every confirm fails, and the intent stays open.
pub(crate) const UNDECIDED: &str = "pm_sim_500_stored";
const PRICE: i64 = 2500;
/// The total of [`Order::paid_by`].
pub(crate) const CENTS: i64 = 2 * PRICE;

#[derive(Debug, Clone)]
pub(crate) struct Order {
    /// Until the order is placed, this is its idempotency key.
    pub(crate) id: String,
    pub(crate) details: Value,
}

impl Order {
    pub(crate) fn of(quantity: i64, product: &str) -> Self {
        let details = json!({
            "customer": "ada", "product": product, "quantity": quantity, "card": VISA, "cents": PRICE * quantity,
        });
        let id = Uuid::now_v7().to_string();
        Self { id, details }
    }

    pub(crate) fn paid_by(card: &str) -> Self {
        Self::of(2, "mug").with("card", card)
    }

    pub(crate) fn with(&self, field: &str, value: &str) -> Self {
        let mut order = self.clone();
        order.details[field] = value.into();
        order
    }

    pub(crate) fn cents(&self) -> i64 {
        self.details["cents"].as_i64().unwrap()
    }

    pub(crate) fn place(&self) -> Value {
        json!({ "do": "place", "key": self.id, "order": self.details })
    }

    pub(crate) fn command(&self, name: &str) -> Value {
        json!({ "do": "execute", "id": self.id, "command": name, "order": self.details })
    }
}

impl World {
    /// Repeats a request that fails, and returns the last result.
    pub(crate) async fn retry(&self, request: &Value) -> Value {
        for _ in 0..5 {
            let result = self.call(request).await;
            if result != ERROR {
                return result;
            }
        }
        self.call(request).await
    }

    /// The judge will expect the status `end`.
    pub(crate) async fn place(&self, mut order: Order, end: &'static str) -> Order {
        let id = serde_json::from_value::<Uuid>(self.retry(&order.place()).await);
        order.id = id.expect("place returns an id").to_string();
        self.expected.borrow_mut().push((order.clone(), end));
        order
    }

    pub(crate) async fn execute(&self, order: &Order, command: &str) -> Value {
        self.call(&order.command(command)).await
    }

    pub(crate) async fn state(&self, Order { id, .. }: &Order) -> Value {
        self.select(&format!("state FROM sagas WHERE id = '{id}'"))
            .await
    }

    pub(crate) async fn available(&self, product: &str) -> Value {
        self.select(&format!("available FROM stock WHERE product = '{product}'"))
            .await
    }

    pub(crate) async fn points(&self) -> Value {
        self.select("coalesce(sum(total), 0) FROM points").await
    }

    pub(crate) async fn make_due(&self) {
        self.sql("UPDATE sagas SET due_at = now() WHERE isfinite(due_at)")
            .await;
    }

    pub(crate) async fn make_overdue(&self) {
        self.sql("UPDATE sagas SET since = since - interval '1 h'")
            .await;
    }

    pub(crate) async fn expire(&self, Order { id, .. }: &Order) {
        let update = "UPDATE reservations SET expires_at = expires_at - interval '1 h'";
        self.sql(&format!("{update} WHERE id = '{id}'")).await;
    }

    pub(crate) async fn sweep(&self, order: &Order) {
        self.expire(order).await;
        assert_eq!(self.retry(&request("sweep")).await, true);
    }

    /// Sends so many commands, or fewer if all sagas end.
    pub(crate) async fn steps(&self, count: usize) {
        for _ in 0..count {
            self.make_due().await;
            if self.call(&request("saga")).await == false {
                break;
            }
        }
    }

    pub(crate) async fn finish_sagas(&self) {
        self.steps(20).await;
    }

    pub(crate) async fn publish(&self) {
        for _ in 0..5 {
            self.sql("UPDATE outbox SET due_at = now()").await;
            for _ in 0..self.count("outbox").await {
                self.call(&request("relay")).await;
            }
        }
        assert_eq!(self.count("outbox").await, 0, "unpublished events");
    }

    pub(crate) async fn consume(&self) {
        'start: for _ in 0..3 {
            let lag = self.lag().await;
            if lag == 0 {
                return;
            }
            let mut consumer = self.begin(&request("consume")).await;
            for _ in 0..lag {
                match consumer.try_until("consumer.committed").await {
                    Ok(paused) => consumer = paused,
                    Err(_) => continue 'start,
                }
            }
            consumer.kill().await;
        }
        assert_eq!(self.lag().await, 0, "uncommitted records");
    }
}
