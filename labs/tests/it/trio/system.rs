//! The three programs as processes, each with its own database.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use mini::proto::{OrderId, OrderProgress, PlaceOrderRequest, orders_client::OrdersClient};
use serde_json::Value;
use sqlx::AssertSqlSafe;
use tempfile::TempDir;
use tercet_testbed::{eventually, kafka, local::free_port, postgres::TestDatabase};
use tokio::process::{Child, Command};
use tonic::transport::Channel;

use crate::judge::Payment;
use crate::process::{TIMEOUT, build_folder};
use crate::shop::Order;
use crate::world::start_simulator;

pub(super) const PROGRAMS: [&str; 3] = ["inventory", "order", "payment"];
const SIGABRT: i32 = 6;

pub(super) struct Trio {
    children: RefCell<BTreeMap<&'static str, Child>>,
    databases: BTreeMap<&'static str, TestDatabase>,
    variables: BTreeMap<String, String>,
    simulator: String,
    folder: TempDir,
    pub(super) crashes: Cell<usize>,
}

pub(super) fn addresses() -> [(String, String); 3] {
    PROGRAMS.map(|it| {
        (
            format!("{}_ADDR", it.to_uppercase()),
            format!("localhost:{}", free_port()),
        )
    })
}

/// Sends SIGTERM, and waits for the exit.
pub(super) async fn terminate(child: &mut Child) -> ExitStatus {
    let kill = format!("kill {}", child.id().unwrap());
    let sent = Command::new("sh").args(["-c", &kill]).status().await;
    assert!(sent.unwrap().success());
    let exit = tokio::time::timeout(TIMEOUT, child.wait()).await;
    exit.expect("it stops after SIGTERM").unwrap()
}

pub(super) async fn get(url: String) -> Value {
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    http.get(url).send().await.unwrap().json().await.unwrap()
}

pub(super) fn order_of(product: &str, card: &str) -> PlaceOrderRequest {
    PlaceOrderRequest {
        key: kafka::unique("key"),
        customer: "ada".to_owned(),
        product: product.to_owned(),
        quantity: 1,
        card: card.to_owned(),
        cents: 0,
        wait_seconds: 0,
    }
}

impl Trio {
    /// A charge of the card `pm_sim_slow` takes a second.
    pub(super) async fn start(more_variables: &[(&str, &str)]) -> Self {
        let trio = Box::pin(Self::without_programs(more_variables)).await;
        trio.start_programs().await;
        trio
    }

    pub(super) async fn without_programs(more_variables: &[(&str, &str)]) -> Self {
        let (folder, prefix) = (TempDir::new().unwrap(), kafka::unique("trio"));
        let simulator = start_simulator(&folder, 1, 1000).await;
        let mut variables = BTreeMap::from(addresses());
        let shared = [
            ("KAFKA_BROKERS", &*kafka::brokers()),
            ("TOPIC_PREFIX", &prefix),
            ("INSTANCE", "only"),
            ("PROCESSOR_URL", &format!("{simulator}/v1")),
            ("PROCESSOR_SECRET", "sk_test_listings"),
        ];
        for &(name, value) in shared.iter().chain(more_variables) {
            variables.insert(name.to_owned(), value.to_owned());
        }
        let mut databases = BTreeMap::new();
        for program in PROGRAMS {
            kafka::create_topic(&format!("{prefix}.{program}"), 2).await;
            databases.insert(
                program,
                Box::pin(TestDatabase::from_sql("listings", &[])).await,
            );
        }

        Self {
            children: RefCell::default(),
            databases,
            variables,
            simulator,
            folder,
            crashes: Cell::default(),
        }
    }

    /// Returns when each program passes its health check, as in Compose.
    pub(super) async fn start_programs(&self) {
        for program in PROGRAMS {
            self.restart(program, "").await;
            let is_healthy = async || self.is_healthy(program).await.then_some(());
            self.until(program, is_healthy).await;
        }
    }

    pub(super) async fn is_healthy(&self, program: &str) -> bool {
        let address = &self.variables[&format!("{}_ADDR", program.to_uppercase())];
        let mut health = Command::new(build_folder().join("health"));
        let checked = health.env("LISTEN_ADDR", address).output().await;
        checked
            .expect("make listings builds the programs")
            .status
            .success()
    }

    pub(super) async fn stop(&self, program: &str) {
        let child = self.children.borrow_mut().remove(program);
        if let Some(mut child) = child {
            child.kill().await.unwrap();
        }
    }

    pub(super) async fn terminate(&self, program: &str) -> ExitStatus {
        let child = self.children.borrow_mut().remove(program);
        terminate(&mut child.unwrap()).await
    }

    pub(super) async fn restart(&self, program: &'static str, crash_at: &str) {
        self.stop(program).await;
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(self.folder.path().join("log"));
        let child = Command::new(build_folder().join(program))
            .env_remove("OTEL_EXPORTER_OTLP_ENDPOINT")
            .env_remove("LISTEN_ADDR")
            .envs(&self.variables)
            .env("DATABASE_URL", self.databases[program].url())
            .env("CRASH_AT", crash_at)
            .current_dir(&self.folder)
            .stderr(log.unwrap())
            .kill_on_drop(true)
            .spawn()
            .expect("make listings builds the programs");
        self.children.borrow_mut().insert(program, child);
    }

    /// Restarts each program that has crashed.
    async fn supervise(&self) {
        for program in PROGRAMS {
            let status = self
                .children
                .borrow_mut()
                .get_mut(program)
                .and_then(|it| it.try_wait().unwrap());
            if let Some(status) = status {
                assert_eq!(status.signal(), Some(SIGABRT), "{program}: {status}");
                self.crashes.set(self.crashes.get() + 1);
                self.restart(program, "").await;
            }
        }
    }

    /// Lets leases and backoffs last half a second, for as long as `work` runs.
    pub(super) async fn hurried(&self, work: impl Future<Output = ()>) {
        let hurry = async {
            let mut ticks = tokio::time::interval(std::time::Duration::from_millis(500));
            loop {
                ticks.tick().await;
                let outboxes = PROGRAMS.map(|it| (it, "outbox"));
                for (program, table) in [("order", "sagas"), ("payment", "jobs")]
                    .into_iter()
                    .chain(outboxes)
                {
                    self.sql(
                        program,
                        &format!("UPDATE {table} SET due_at = now() WHERE due_at > now()"),
                    )
                    .await;
                }
            }
        };
        tokio::select! {
            () = work => {}
            () = hurry => {}
        }
    }

    pub(super) async fn sql(&self, program: &str, script: &str) {
        let script = sqlx::raw_sql(AssertSqlSafe(script));
        script
            .execute(self.databases[program].pool())
            .await
            .unwrap();
    }

    pub(super) async fn count(&self, program: &str, rows: &str) -> i64 {
        let query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {rows}")));
        query
            .fetch_one(self.databases[program].pool())
            .await
            .unwrap()
    }

    pub(super) async fn until<T>(&self, what: &str, probe: impl AsyncFn() -> Option<T>) -> T {
        eventually(what, TIMEOUT, async || {
            self.supervise().await;
            probe().await
        })
        .await
    }

    pub(super) async fn until_count(&self, program: &str, rows: &str, count: i64) {
        let has_count = async || (self.count(program, rows).await == count).then_some(());
        self.until(&format!("{program} has {count} of {rows}"), has_count)
            .await;
    }

    pub(super) fn client(&self) -> OrdersClient<Channel> {
        OrdersClient::new(mini::grpc::channel(&self.variables["ORDER_ADDR"]).unwrap())
    }

    pub(super) async fn progress(&self, id: &str) -> OrderProgress {
        let id = OrderId { id: id.to_owned() };
        self.client().get_order(id).await.unwrap().into_inner()
    }

    /// Returns what all programs have written to stderr.
    pub(super) fn log(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    pub(super) fn topic(&self, program: &str) -> String {
        format!("{}.{program}", self.variables["TOPIC_PREFIX"])
    }

    /// Repeats the request until it gets the order's id.
    pub(super) async fn place(&self, order: PlaceOrderRequest) -> String {
        let place = async || self.client().place_order(order.clone()).await.ok();
        self.until("the order is placed", place)
            .await
            .into_inner()
            .id
    }

    pub(super) async fn books(&self) -> Value {
        get(format!("{}/sim/books", self.simulator)).await
    }

    /// Waits for all orders, and compares them with the processor's records and the other databases.
    /// Returns how many are confirmed, cancelled without a charge, and refunded.
    pub(super) async fn judge(&self) -> [i64; 3] {
        self.until_count("order", "orders WHERE status = 'Placed'", 0)
            .await;
        self.until_count("payment", "jobs", 0).await;
        let orders = sqlx::query_as("SELECT id::text, details, status FROM orders");
        let orders: Vec<(_, _, String)> = orders
            .fetch_all(self.databases["order"].pool())
            .await
            .unwrap();

        let books = self.books().await;
        let [mut confirmed, mut refused, mut refunded] = [0; 3];
        for (id, details, status) in orders {
            let order = Order { id, details };
            let (payment, total) = (Payment::of(&order, &books), order.cents());
            match (status.as_str(), payment.cents()) {
                ("Confirmed", cents) if cents == (total, 0) => confirmed += 1,
                ("Cancelled", (0, 0)) => refused += 1,
                ("Cancelled", cents) if cents == (total, total) => refunded += 1,
                _ => panic!("an order is {status}: {payment:?}"),
            }
        }
        assert_eq!(
            books["captures"],
            confirmed + refunded,
            "a charge has no order"
        );

        let units = "stock, generate_series(1, available) WHERE product <> 'ticket'";
        assert_eq!(self.count("inventory", units).await, 1500 - confirmed);
        assert_eq!(self.count("payment", "invoices").await, confirmed);
        self.until_count(
            "payment",
            "points, generate_series(1, total)",
            10 * confirmed,
        )
        .await;
        self.until_count(
            "inventory",
            "demand, generate_series(1, orders)",
            confirmed + refused + refunded,
        )
        .await;
        [confirmed, refused, refunded]
    }
}

impl Drop for Trio {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the programs' stderr:\n{}", self.log());
        }
    }
}
