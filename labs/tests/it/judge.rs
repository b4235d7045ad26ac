//! Compares the orders with the processor's records, the stock, the topic and the points.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tercet_testbed::kafka;

use crate::shop::Order;
use crate::world::{STOCK, World};

/// The processor's records of one order.
#[derive(Debug)]
pub(crate) struct Payment {
    pub(crate) intents: Vec<Value>,
    pub(crate) charges: Vec<Value>,
    pub(crate) refunds: Vec<Value>,
}

impl Payment {
    pub(crate) fn of(order: &Order, books: &Value) -> Self {
        let all = |kind: &str| books[kind].as_array().unwrap().iter();
        let intents = all("intents").filter(|it| it["payment_id"] == order.id);
        let is_own = |it: &&Value| intents.clone().any(|own| own["id"] == it["intent"]);
        Self {
            charges: all("charges").filter(is_own).cloned().collect(),
            refunds: all("refunds").filter(is_own).cloned().collect(),
            intents: intents.cloned().collect(),
        }
    }

    /// Charged, and refunded.
    pub(crate) fn cents(&self) -> (i64, i64) {
        let amount = |it: &Value| it["amount"].as_i64().unwrap();
        let paid = self.refunds.iter().filter(|it| it["status"] == "succeeded");
        let charged = self.charges.iter().map(amount).sum();
        (charged, paid.map(amount).sum())
    }
}

/// A port may have the card in its events. `mechanisms` checks that the listings do not.
fn without_card(order: &Value) -> Value {
    let mut order = order.clone();
    order.as_object_mut().unwrap().remove("card");
    order
}

impl World {
    pub(crate) async fn payment(&self, order: &Order) -> Payment {
        Payment::of(order, &self.books().await)
    }

    /// Lets the loops finish their work first.
    pub(crate) async fn judge(&self) {
        self.finish_sagas().await;
        self.publish().await;
        self.consume().await;
        let orders = self.expected.take();
        for (order, end) in &orders {
            let status = format!("status FROM orders WHERE id = '{}'", order.id);
            assert_eq!(self.select(&status).await, *end, "{order:?}");
            // An order stays Placed only if its refund needs an operator.
            let state = if *end == "Placed" { "refund" } else { end };
            assert_eq!(self.state(order).await, state, "{order:?}");
        }
        assert_eq!(self.select("count(*) FROM orders").await, orders.len());
        assert_eq!(self.select("count(*) FROM sagas").await, orders.len());
        self.judge_money(&orders).await;
        self.judge_events(&orders).await;

        let sold = orders.iter().filter(|(_, end)| *end == "Confirmed");
        let sold = sold.map(|(order, _)| &order.details);
        for (product, start) in STOCK {
            let lines = sold.clone().filter(|it| it["product"] == product);
            let taken: i64 = lines.filter_map(|it| it["quantity"].as_i64()).sum();
            assert_eq!(self.available(product).await, start - taken, "{product}");
        }
        assert_eq!(self.count("reservations WHERE state = 'PENDING'").await, 0);
        assert_eq!(self.points().await, 10 * sold.count(), "points");
    }

    async fn judge_money(&self, orders: &[(Order, &str)]) {
        let (books, mut charges) = (self.books().await, 0);
        for (order, end) in orders {
            let payment = Payment::of(order, &books);
            let total = order.cents();
            let is_right = match *end {
                "Confirmed" => payment.cents() == (total, 0) && payment.refunds.is_empty(),
                "Cancelled" => [(0, 0), (total, total)].contains(&payment.cents()),
                _ => payment.cents() == (total, 0),
            };
            assert!(is_right, "{order:?} is {end}: {payment:?}");
            charges += payment.charges.len();

            let saved = format!("intent FROM payments WHERE id = '{}'", order.id);
            let saved = self.select(&saved).await;
            let is_open = |it: &Value| it["id"] == saved && it["status"] == "requires_confirmation";
            if order.details["card"] != "pm_sim_cancel_forgotten" {
                assert!(!payment.intents.iter().any(is_open), "open: {payment:?}");
            }
        }
        assert_eq!(books["captures"], charges, "a charge has no order");
    }

    async fn judge_events(&self, orders: &[(Order, &str)]) {
        let mut by_key = BTreeMap::<String, Vec<Value>>::new();
        for record in kafka::read_all(&self.topic).await {
            let event = serde_json::from_slice(&record.payload).unwrap();
            let events = by_key.entry(record.key.unwrap_or_default()).or_default();
            // A copy has the same id.
            if !events.contains(&event) {
                events.push(event);
            }
        }
        for (Order { id, details }, end) in orders {
            let details = without_card(details);
            let mut expected = vec![json!([1, "OrderPlaced", details])];
            if *end != "Placed" {
                expected.push(json!([2, format!("Order{end}"), details]));
            }
            let events = by_key.remove(id).into_iter().flatten();
            let events =
                events.map(|it| json!([it["version"], it["name"], without_card(&it["payload"])]));
            assert_eq!(events.collect::<Vec<_>>(), expected, "events with key {id}");
        }
        assert!(by_key.is_empty(), "events of no order: {by_key:?}");
    }
}
