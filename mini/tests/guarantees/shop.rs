//! The four programs as processes, with ports, databases and topics of their own.

use std::collections::HashMap;
use std::{net::TcpListener, path::Path, time::Duration};

use anyhow::{Context, Result, bail};
use mini::grpc::channel;
use mini::proto::{OrderProgress, OrderStatus, PlaceOrderRequest};
use mini::proto::{orders_client::OrdersClient, payment_client::PaymentClient};
use serde::Deserialize;
use sqlx::{PgPool, query_scalar};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use uuid::Uuid;

use crate::servers::Servers;

const POLL: Duration = Duration::from_millis(50);
/// On a busy machine, calls time out, and their retries add up to minutes.
const TIMEOUT: Duration = Duration::from_mins(4);

pub struct Shop {
    children: HashMap<&'static str, Child>,
    addresses: HashMap<&'static str, String>,
    databases: HashMap<&'static str, (String, PgPool)>,
    topic_prefix: String,
    // Dropped last, so that the programs are killed before their servers.
    servers: Servers,
}

#[derive(Deserialize)]
struct IntentList {
    data: Vec<Intent>,
}

#[derive(Deserialize)]
struct Intent {
    amount_received: i64,
    refunds: Vec<Refund>,
}

#[derive(Deserialize)]
struct Refund {
    key: String,
    amount: i64,
}

impl Shop {
    /// Starts all programs. `test` is a part of the databases' names.
    pub async fn start(test: &str) -> Result<Self> {
        let mut shop = Self {
            children: HashMap::new(),
            addresses: HashMap::new(),
            databases: HashMap::new(),
            topic_prefix: format!("mini-test-{}", Uuid::now_v7()),
            servers: Servers::start().await?,
        };
        for program in ["inventory", "payment", "order"] {
            let topic = format!("{}.{program}", shop.topic_prefix);
            shop.servers.create_topic(&topic).await?;

            let name = format!("mini_test_{test}_{program}");
            let url = shop.servers.empty_database(&name).await?;
            let pool = PgPool::connect(&url).await?;
            shop.databases.insert(program, (url, pool));
        }
        // Each starts after those that it calls, whose addresses it needs.
        for program in ["processor", "inventory", "payment", "order"] {
            shop.restart(program, "").await?;
        }
        Ok(shop)
    }

    /// Starts a program again, which then aborts at the crash point `crash_at`.
    pub async fn restart(
        &mut self,
        program: &'static str,
        crash_at: &str,
    ) -> Result<()> {
        if let Some(mut child) = self.children.remove(program) {
            child.kill().await?;
        }
        let free = TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string();
        let address = self.addresses.entry(program).or_insert(free).clone();

        let mut command = self.command(program);
        command.env("LISTEN_ADDR", &address).env("CRASH_AT", crash_at);
        let mut child = command.kill_on_drop(true).spawn()?;
        while TcpStream::connect(&address).await.is_err() {
            if let Some(status) = child.try_wait()? {
                bail!("{program} has stopped with {status}");
            }
            sleep(POLL).await;
        }
        self.children.insert(program, child);
        Ok(())
    }

    fn command(&self, program: &str) -> Command {
        let path = Path::new(env!("CARGO_BIN_EXE_order")).with_file_name(program);
        let mut command = Command::new(path);
        command
            .env("KAFKA_BROKERS", &self.servers.brokers)
            .env("TOPIC_PREFIX", &self.topic_prefix)
            .env("INSTANCE", "only")
            .env("PROCESSOR_URL", format!("http://{}", self.addresses["processor"]))
            .env("PROCESSOR_SECRET", "sk_test_mini")
            .env("RUST_LOG", std::env::var("RUST_LOG").unwrap_or("warn".into()));
        for (name, address) in &self.addresses {
            command.env(format!("{}_ADDR", name.to_uppercase()), address);
        }
        if let Some((url, _)) = self.databases.get(program) {
            command.env("DATABASE_URL", url);
        }
        command
    }

    /// Places an order. A request that waits is repeated until the order has ended.
    pub async fn place(&self, order: PlaceOrderRequest) -> Result<OrderProgress> {
        let repeat = async {
            loop {
                let answer = self.send(order.clone()).await?;
                let is_running = answer.status() == OrderStatus::Running;
                if !is_running || order.wait_seconds == 0 {
                    return Ok(answer);
                }
            }
        };
        timeout(TIMEOUT, repeat).await.context("the order has not ended")?
    }

    /// Calls `PlaceOrder` once, as a customer.
    async fn send(&self, order: PlaceOrderRequest) -> Result<OrderProgress> {
        let mut orders = OrdersClient::new(channel(&self.addresses["order"])?);
        Ok(orders.place_order(order).await?.into_inner())
    }

    /// Returns a client with which a test can send commands as the saga does.
    pub fn payment(&self) -> Result<PaymentClient<Channel>> {
        Ok(PaymentClient::new(channel(&self.addresses["payment"])?))
    }

    /// Waits until a query in a program's database returns true.
    pub async fn until(&self, program: &str, sql: &'static str) -> Result<()> {
        let wait = async {
            while !query_scalar(sql).fetch_one(self.pool(program)).await? {
                sleep(POLL).await;
            }
            Ok(())
        };
        timeout(TIMEOUT, wait).await.with_context(|| format!("{program}: {sql}"))?
    }

    /// Reads how many units of a product are neither sold nor reserved.
    pub async fn available(&self, product: &str) -> Result<i64> {
        let read = query_scalar("SELECT available FROM stock WHERE product = $1");
        Ok(read.bind(product).fetch_one(self.pool("inventory")).await?)
    }

    /// Returns the connections to a program's database.
    pub fn pool(&self, program: &str) -> &PgPool {
        let (_, pool) = &self.databases[program];
        pool
    }

    /// Adds up all charges in the card processor's records.
    pub async fn charged_cents(&self) -> Result<i64> {
        Ok(self.intents().await?.iter().map(|intent| intent.amount_received).sum())
    }

    /// Lists the idempotency key and the cents of each refund in those records.
    pub async fn refunds(&self) -> Result<Vec<(String, i64)>> {
        let intents = self.intents().await?.into_iter();
        let refunds = intents.flat_map(|intent| intent.refunds);
        Ok(refunds.map(|refund| (refund.key, refund.amount)).collect())
    }

    async fn intents(&self) -> Result<Vec<Intent>> {
        let url = format!("http://{}/payment_intents", self.addresses["processor"]);
        let http = reqwest::Client::builder().no_proxy().build()?;
        Ok(http.get(url).send().await?.json::<IntentList>().await?.data)
    }
}
