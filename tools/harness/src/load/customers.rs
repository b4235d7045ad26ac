//! The shop of a measurement, and customers who each place an order, wait until it is confirmed, and place the next.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail};
use futures::{StreamExt as _, stream};
use reqwest::StatusCode;
use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection};
use tercet_client::{ids, remote::Remote, screen::Progress, service::Service};
use tercet_contracts::{IDEMPOTENCY_KEY, inventory::v1 as inventory, order::v1 as orders};
use tercet_grpc_status::{Code, code_name, decode};

use super::{
    Round,
    finished_orders::{Finished, FinishedOrders},
    round::Lockstep,
};
use crate::{
    challenge,
    stack::{Part, Stack},
};

/// So many that concurrent orders rarely contain the same one: reservations of one product wait for each other.
const PRODUCTS: usize = 200;
const LINES: usize = 2;
/// Of each product: enough for 100 million orders.
const STOCK: i64 = 1_000_000;
pub(super) const FINISHED_WITHIN: Duration = Duration::from_mins(1);
const RETRY_AFTER: Duration = Duration::from_millis(100);
/// How long a customer's `PlaceOrder` waits for the result.
const WAIT_SECONDS: i32 = 5;
const CONCURRENT_ADJUSTMENTS: usize = 8;

/// The products and the order service.
#[derive(Debug)]
pub(super) struct Shop {
    orders: Remote,
    card: &'static str,
    flow: Flow,
    finished: Arc<FinishedOrders>,
}

/// How an order is placed and paid.
#[derive(Debug)]
pub(super) enum Flow {
    Direct,
    /// A direct order that ends with its event, because its client does not ask for the result. So the throughput of
    /// two commits can be compared without the delay of their answers.
    Unwatched,
    /// The customer is present.
    Hold,
    /// A hold whose bank asks for a challenge.
    Challenge,
    /// A direct order that is posted to this URL.
    Json(reqwest::Client, String),
}

/// What `PlaceOrder` returned.
#[derive(Debug)]
pub(super) struct Placed {
    pub(super) id: String,
    is_confirmed: bool,
}

/// Why `PlaceOrder` returned no order.
#[derive(Debug)]
pub(super) enum NotPlaced {
    /// The service is overloaded.
    Refused,
    /// Any other error.
    Failed(String),
}

impl Shop {
    /// Adds the products and their stock. Orders are paid with `card`.
    pub(super) async fn open(stack: &Stack, card: &'static str) -> anyhow::Result<Self> {
        let mut database = PgConnection::connect(&stack.databases().order.admin_url).await?;
        let skus: Vec<String> = (0..PRODUCTS).map(sku).collect();
        sqlx::query(
            "INSERT INTO products (sku, name, currency, unit_price_minor)
             SELECT sku, sku, 'EUR', 1000 FROM unnest($1::text[]) AS sku",
        )
        .bind(&skus)
        .execute(&mut database)
        .await
        .context("cannot add the products")?;
        database.close().await?;

        let inventory = stack.remote(Part::Inventory)?;
        let adjustments = skus.into_iter().map(|sku| add_stock(&inventory, sku));
        let mut adjusted = stream::iter(adjustments).buffer_unordered(CONCURRENT_ADJUSTMENTS);
        while let Some(done) = adjusted.next().await {
            done?;
        }
        let topic = Service::Order.topic(stack.topic_prefix());
        Ok(Self {
            orders: stack.remote(Part::Order(0))?,
            card,
            flow: Flow::Direct,
            finished: Arc::new(FinishedOrders::read(stack.brokers(), &topic)?),
        })
    }

    /// The same shop for orders of another flow.
    pub(super) fn with_flow(&self, stack: &Stack, flow: Flow) -> anyhow::Result<Self> {
        Ok(Self {
            orders: stack.remote(Part::Order(0))?,
            card: if matches!(flow, Flow::Challenge) {
                challenge::CARD
            } else {
                self.card
            },
            flow,
            finished: Arc::clone(&self.finished),
        })
    }

    /// Places the orders of one round. Returns for each the time from the call to the confirmation.
    pub(super) async fn serve(
        &self,
        round: Round,
        lockstep: &Lockstep,
        progress: &Progress,
    ) -> anyhow::Result<Vec<Duration>> {
        let orders = lockstep
            .numbers(round.orders)
            .map(|number| self.order(number));
        let mut finished = stream::iter(orders).buffer_unordered(round.concurrency);
        let mut latencies = Vec::with_capacity(round.orders);
        while let Some(latency) = finished.next().await {
            latencies.push(latency?);
            progress.at(latencies.len());
        }
        Ok(latencies)
    }

    /// The time from the write to the read of each event since the last call.
    pub(super) fn take_delays(&self) -> Vec<Duration> {
        self.finished.take_delays()
    }

    /// Calls `PlaceOrder` once, which waits for the result for `wait_seconds` at most.
    pub(super) async fn place(
        &self,
        service: &Remote,
        number: usize,
        wait_seconds: i32,
    ) -> Result<Placed, NotPlaced> {
        let lines = basket(number).map(|sku| orders::OrderLine {
            sku,
            quantity: 1,
            ..Default::default()
        });
        let message = orders::PlaceOrderRequest {
            customer_id: "load".to_owned(),
            currency: "EUR".to_owned(),
            payment_method: self.card.to_owned(),
            lines: lines.collect(),
            customer_present: matches!(self.flow, Flow::Hold | Flow::Challenge),
            wait_seconds,
            ..Default::default()
        };
        if let Flow::Json(http, url) = &self.flow {
            return post(http, url, &message).await;
        }
        let request = service.keyed(message, &ids::fresh_key());
        let request = request.map_err(|failure| NotPlaced::Failed(failure.what))?;
        let placed = service.order_service().place_order(request).await;
        let response = placed.map_err(|status| not_placed(&status))?.into_inner();
        let placed = response.order.map(|order| Placed {
            is_confirmed: order.state() == orders::order::State::Confirmed,
            id: order.order_id,
        });
        placed.ok_or_else(|| NotPlaced::Failed("a response without an order".to_owned()))
    }

    /// Places an order, and tries again while it is refused.
    pub(super) async fn place_until_accepted(&self, number: usize) -> anyhow::Result<String> {
        Ok(self.place_and_wait(number, 0).await?.id)
    }

    async fn place_and_wait(&self, number: usize, wait_seconds: i32) -> anyhow::Result<Placed> {
        let started = Instant::now();
        while started.elapsed() < FINISHED_WITHIN {
            match self.place(&self.orders, number, wait_seconds).await {
                Ok(placed) => return Ok(placed),
                Err(NotPlaced::Refused) => tokio::time::sleep(RETRY_AFTER).await,
                Err(NotPlaced::Failed(error)) => bail!("PlaceOrder failed: {error}"),
            }
        }
        bail!("PlaceOrder was refused for {} s", FINISHED_WITHIN.as_secs())
    }

    /// Waits for the event that finishes the order, without a timeout.
    pub(super) async fn wait_for(&self, order_id: &str) -> Finished {
        self.finished.wait_for(order_id).await
    }

    /// Follows the order as its client does, without a timeout. If the service has no stream for it, the event counts.
    pub(super) async fn watch(&self, service: &Remote, order_id: &str) -> Finished {
        match watch_until_finished(service, order_id).await {
            Some(is_confirmed) => Finished {
                is_confirmed,
                at: Instant::now(),
            },
            None => self.wait_for(order_id).await,
        }
    }

    /// The time from the call until the customer has the confirmation.
    async fn order(&self, number: usize) -> anyhow::Result<Duration> {
        let started = Instant::now();
        if matches!(self.flow, Flow::Unwatched) {
            let id = self.place_until_accepted(number).await?;
            return Ok(self.confirmed_at(&id).await? - started);
        }
        let Placed { id, is_confirmed } = self.place_and_wait(number, WAIT_SECONDS).await?;
        if !is_confirmed {
            confirmed_at(&id, self.watch(&self.orders, &id)).await?;
        }
        Ok(started.elapsed())
    }

    /// Waits for the event that confirms the order.
    pub(super) async fn confirmed_at(&self, id: &str) -> anyhow::Result<Instant> {
        confirmed_at(id, self.wait_for(id)).await
    }
}

async fn confirmed_at(id: &str, end: impl Future<Output = Finished>) -> anyhow::Result<Instant> {
    match tokio::time::timeout(FINISHED_WITHIN, end).await {
        Ok(result) if result.is_confirmed => Ok(result.at),
        Ok(_) => bail!("order {id} was cancelled"),
        Err(_) => bail!(
            "order {id} is not finished after {} s",
            FINISHED_WITHIN.as_secs()
        ),
    }
}

/// Whether the order is confirmed. `None` if the stream fails.
async fn watch_until_finished(service: &Remote, order_id: &str) -> Option<bool> {
    let order_id = order_id.to_owned();
    let request = service.stream_request(orders::WatchOrderRequest { order_id });
    let stream = service.order_service().watch_order(request).await;
    let mut changes = stream.ok()?.into_inner();
    loop {
        match changes.message().await.ok()??.order?.state() {
            orders::order::State::Confirmed => return Some(true),
            orders::order::State::Cancelled => return Some(false),
            _ => {}
        }
    }
}

async fn post(
    http: &reqwest::Client,
    url: &str,
    order: &orders::PlaceOrderRequest,
) -> Result<Placed, NotPlaced> {
    let lines = order
        .lines
        .iter()
        .map(|it| json!({ "sku": it.sku, "quantity": it.quantity }));
    let body = json!({
        "customerId": order.customer_id,
        "currency": order.currency,
        "paymentMethod": order.payment_method,
        "lines": lines.collect::<Value>(),
        "waitSeconds": order.wait_seconds,
    });
    let failed = |error| NotPlaced::Failed(format!("{:#}", anyhow::Error::new(error)));
    let request = http.post(url).header(IDEMPOTENCY_KEY, ids::fresh_key());
    let response = request.json(&body).send().await.map_err(failed)?;
    let status = response.status();
    let body: Value = response.json().await.map_err(failed)?;
    match body.pointer("/order/orderId").and_then(Value::as_str) {
        Some(id) => Ok(Placed {
            id: id.to_owned(),
            is_confirmed: body.pointer("/order/state") == Some(&json!("STATE_CONFIRMED")),
        }),
        None if status == StatusCode::TOO_MANY_REQUESTS => Err(NotPlaced::Refused),
        None => Err(NotPlaced::Failed(format!("{status}: {body}"))),
    }
}

fn not_placed(status: &tonic::Status) -> NotPlaced {
    let error = decode(status);
    match (error.code, error.reason.as_str()) {
        (Code::ResourceExhausted, "OVERLOADED") => NotPlaced::Refused,
        (code, "") => NotPlaced::Failed(format!("{}: {}", code_name(code), error.message)),
        (code, reason) => NotPlaced::Failed(format!("{} {reason}", code_name(code))),
    }
}

/// The products of order `number`.
pub(super) fn basket(number: usize) -> impl Iterator<Item = String> {
    (0..LINES).map(move |line| sku(number + line * PRODUCTS / LINES))
}

fn sku(number: usize) -> String {
    format!("LOAD-{:03}", number % PRODUCTS)
}

async fn add_stock(inventory: &Remote, sku: String) -> anyhow::Result<()> {
    let adjustment = inventory::AdjustStockRequest {
        sku,
        on_hand_delta: STOCK,
        reason: "load".to_owned(),
        adjustment_id: ids::fresh().to_string(),
    };
    let request = inventory.request(adjustment);
    let answer = inventory.stock().adjust_stock(request).await;
    answer.context("AdjustStock")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use tonic::Status;
    use tonic_types::{ErrorDetails, StatusExt as _};

    use super::*;

    #[test]
    fn only_overload_counts_as_refused() {
        let exhausted = |reason| {
            let details = ErrorDetails::with_error_info(reason, "tercet", []);
            not_placed(&Status::with_error_details(
                Code::ResourceExhausted,
                "",
                details,
            ))
        };
        assert!(matches!(exhausted("OVERLOADED"), NotPlaced::Refused));
        let expected = "RESOURCE_EXHAUSTED RATE_LIMITED";
        assert!(matches!(exhausted("RATE_LIMITED"), NotPlaced::Failed(it) if it == expected));
        let lost = not_placed(&Status::unavailable("reset"));
        assert!(matches!(lost, NotPlaced::Failed(it) if it == "UNAVAILABLE: reset"));
    }
}
