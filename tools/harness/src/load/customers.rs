//! The customers of a measurement. Each places an order, waits until it is confirmed, and places the next one.

use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use futures::{StreamExt as _, stream};
use sqlx::{Connection as _, PgConnection};
use tercet_client::{ids, remote::Remote, screen::Progress, service::Service};
use tercet_contracts::{inventory::v1 as inventory, order::v1 as orders};

use super::{Round, finished_orders::FinishedOrders};
use crate::stack::{Part, Stack};

/// So many that concurrent orders rarely contain the same one: reservations of one product wait for each other.
const PRODUCTS: usize = 200;
const LINES: usize = 2;
const CONFIRMED_WITHIN: Duration = Duration::from_mins(1);
const CONCURRENT_ADJUSTMENTS: usize = 8;

/// The products and the order service.
#[derive(Debug)]
pub(super) struct Shop {
    orders: Remote,
    finished: FinishedOrders,
}

impl Shop {
    /// Adds the products, with stock for `orders` orders.
    pub(super) async fn open(stack: &Stack, orders: usize) -> anyhow::Result<Self> {
        // There is no RPC that adds products.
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
        let enough = i64::try_from(orders)?;
        let adjustments = skus
            .into_iter()
            .map(|sku| add_stock(&inventory, sku, enough));
        let mut adjusted = stream::iter(adjustments).buffer_unordered(CONCURRENT_ADJUSTMENTS);
        while let Some(done) = adjusted.next().await {
            done?;
        }
        let topic = Service::Order.topic(stack.topic_prefix());
        Ok(Self {
            orders: stack.remote(Part::Order(0))?,
            finished: FinishedOrders::read(stack.brokers(), &topic)?,
        })
    }

    /// Places the orders of one round. Returns for each the time from the call to the confirmation.
    pub(super) async fn serve(
        &self,
        round: Round,
        progress: &Progress,
    ) -> anyhow::Result<Vec<Duration>> {
        let orders = (0..round.orders).map(|number| self.order(number));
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

    async fn order(&self, number: usize) -> anyhow::Result<Duration> {
        let lines = basket(number).map(|sku| orders::OrderLine {
            sku,
            quantity: 1,
            unit_price_minor: 0,
        });
        let message = orders::PlaceOrderRequest {
            customer_id: "load".to_owned(),
            currency: "EUR".to_owned(),
            payment_method: "pm_card_visa".to_owned(),
            lines: lines.collect(),
            validate_only: false,
        };
        let request = self.orders.keyed(message, &ids::fresh_key());
        let request = request.map_err(|failure| anyhow::anyhow!(failure.what))?;
        let started = Instant::now();
        let placed = self.orders.orders().place_order(request).await;
        let order = placed.context("PlaceOrder")?.into_inner().order;
        let id = order.context("PlaceOrder returned no order")?.order_id;
        match tokio::time::timeout(CONFIRMED_WITHIN, self.finished.wait_for(&id)).await {
            Ok(result) if result.is_confirmed => Ok(result.at - started),
            Ok(_) => bail!("order {id} was cancelled"),
            Err(_) => bail!(
                "order {id} is not finished after {} s",
                CONFIRMED_WITHIN.as_secs()
            ),
        }
    }
}

/// The products of order `number`.
pub(super) fn basket(number: usize) -> impl Iterator<Item = String> {
    (0..LINES).map(move |line| sku(number + line * PRODUCTS / LINES))
}

fn sku(number: usize) -> String {
    format!("LOAD-{:03}", number % PRODUCTS)
}

async fn add_stock(inventory: &Remote, sku: String, quantity: i64) -> anyhow::Result<()> {
    let adjustment = inventory::AdjustStockRequest {
        sku,
        on_hand_delta: quantity,
        reason: "load".to_owned(),
        adjustment_id: ids::fresh().to_string(),
    };
    let request = inventory.request(adjustment);
    let answer = inventory.stock().adjust_stock(request).await;
    answer.context("AdjustStock")?;
    Ok(())
}
