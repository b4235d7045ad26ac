//! One test's database, topic and simulator.

use std::cell::{Cell, RefCell};

use clap::Parser;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{ClientConfig, TopicPartitionList};
use serde_json::Value;
use sqlx::AssertSqlSafe;
use tempfile::{NamedTempFile, TempDir};
use tercet_gateway_sim::Settings;
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use crate::process::{Process, TIMEOUT, request};
use crate::shop::Order;

pub(crate) const STOCK: [(&str, i64); 2] = [("mug", 1000), ("teapot", 500)];

/// Between a saga and its participants.
#[derive(Clone, Copy)]
pub(crate) enum Network {
    Reliable,
    Repeats,
    LosesOutcomes,
}

pub(crate) struct World {
    pub(crate) idle: RefCell<Vec<Process>>,
    /// The crash points that any process has reached.
    pub(crate) reached: RefCell<Vec<String>>,
    /// The process that adds this index to `reached` is killed.
    pub(crate) crash_at: Cell<Option<usize>>,
    pub(crate) network: Cell<Network>,
    /// The sagas' commands.
    pub(crate) sent: RefCell<Vec<Value>>,
    /// Each placed order, and the status in which it must end.
    pub(crate) expected: RefCell<Vec<(Order, &'static str)>>,
    /// The stderr of all processes.
    pub(crate) log: NamedTempFile,
    pub(crate) database: TestDatabase,
    pub(crate) topic: String,
    pub(crate) simulator: String,
    offset_reader: OnceCell<BaseConsumer>,
    http: reqwest::Client,
    _simulator_data: TempDir,
}

/// Returns its URL.
pub(crate) async fn start_simulator(folder: &TempDir, hang_ms: u32, slow_ms: u32) -> String {
    let command = "gateway-sim --addr 127.0.0.1:0 --late-ms 0 --pending-ms 0";
    let mut settings = Settings::parse_from(command.split(' '));
    settings.data_dir = folder.path().into();
    (settings.hang_ms, settings.slow_ms) = (hang_ms, slow_ms);
    let simulator = tercet_gateway_sim::build(settings).await.unwrap();
    let url = format!("http://{}", simulator.addr());
    tokio::spawn(simulator.run(CancellationToken::new()));
    url
}

/// Sends a record as a console producer would.
pub(crate) async fn produce(topic: &str, partition: i32, payload: Option<&str>) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", kafka::brokers());
    let producer: FutureProducer = config.create().unwrap();
    let mut record = FutureRecord::<(), str>::to(topic).partition(partition);
    record.payload = payload;
    producer.send(record, TIMEOUT).await.unwrap();
}

impl World {
    /// A card that times out gets its 504 immediately.
    pub(crate) async fn new() -> Self {
        Self::with_hang_ms(1).await
    }

    pub(crate) async fn with_hang_ms(hang_ms: u32) -> Self {
        let folder = TempDir::new().unwrap();
        let simulator = start_simulator(&folder, hang_ms, 0).await;
        let w = Self {
            idle: RefCell::default(),
            reached: RefCell::default(),
            crash_at: Cell::default(),
            network: Cell::new(Network::Reliable),
            sent: RefCell::default(),
            expected: RefCell::default(),
            log: NamedTempFile::new().unwrap(),
            database: Box::pin(TestDatabase::from_sql("listings", &[])).await,
            topic: kafka::unique("listings"),
            simulator,
            offset_reader: OnceCell::new(),
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            _simulator_data: folder,
        };
        for script in w.call(&request("schema")).await.as_array().unwrap() {
            w.sql(script.as_str().unwrap()).await;
        }
        for (product, count) in STOCK {
            let insert = format!("INSERT INTO stock VALUES ('{product}', {count})");
            w.sql(&insert).await;
        }
        w
    }

    pub(crate) async fn sql(&self, script: &str) {
        let script = sqlx::raw_sql(AssertSqlSafe(script));
        script.execute(self.database.pool()).await.unwrap();
    }

    /// The only value of `SELECT rest`, or null.
    pub(crate) async fn select(&self, rest: &str) -> Value {
        let sql = format!("SELECT coalesce(to_jsonb((SELECT {rest})), 'null')");
        let query = sqlx::query_scalar(AssertSqlSafe(sql));
        query.fetch_one(self.database.pool()).await.unwrap()
    }

    pub(crate) async fn count(&self, rows: &str) -> i64 {
        let count = self.select(&format!("count(*) FROM {rows}")).await;
        count.as_i64().unwrap()
    }

    pub(crate) async fn books(&self) -> Value {
        let get = self.http.get(format!("{}/sim/books", self.simulator));
        get.send().await.unwrap().json().await.unwrap()
    }

    pub(crate) async fn post(&self, path: &str, form: &[(&str, &str)]) {
        let post = self.http.post(format!("{}{path}", self.simulator));
        let response = post.bearer_auth("sk_test_listings").form(form).send();
        response.await.unwrap().error_for_status().unwrap();
    }

    /// Only the first call does so. Returns a client that never joins the consumer's group.
    pub(crate) async fn create_topic(&self) -> &BaseConsumer {
        let create = async || {
            kafka::create_topic(&self.topic, 1).await;
            let mut config = ClientConfig::new();
            config.set("bootstrap.servers", kafka::brokers());
            config.set("group.id", format!("{}.points", self.topic));
            config.create().unwrap()
        };
        self.offset_reader.get_or_init(create).await
    }

    /// The number of records after the consumer's committed offset.
    pub(crate) async fn lag(&self) -> i64 {
        let reader = self.create_topic().await;
        eventually("the group's offset can be read", TIMEOUT, async || {
            let mut list = TopicPartitionList::new();
            list.add_partition(&self.topic, 0);
            let list = reader.committed_offsets(list, TIMEOUT).ok()?;
            let partition = list.find_partition(&self.topic, 0)?;
            partition.error().ok()?;
            let (_, end) = reader.fetch_watermarks(&self.topic, 0, TIMEOUT).ok()?;
            Some(end - partition.offset().to_raw()?.max(0))
        })
        .await
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = std::fs::read_to_string(&self.log).unwrap_or_default();
            eprintln!("the program's stderr:\n{log}");
        }
    }
}
