//! A Kafka client that delivers no messages although there are some.

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use opentelemetry::{
    InstrumentationScope, KeyValue,
    metrics::{Gauge, InstrumentBuilder, InstrumentProvider, Meter, MeterProvider, SyncInstrument},
};
use rdkafka::{
    ClientConfig,
    producer::{FutureProducer, FutureRecord},
    types::RDKafkaApiKey,
    types::RDKafkaRespErr::RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION as NOT_LEADER,
    types::RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE as UNSUPPORTED_CODEC,
};
use tercet_inbox::Health;
use tercet_testbed::{eventually, kafka::mock_cluster};

use crate::support::{Act, Script, database, effects_are, options, send_to, start};

/// A real broker cannot be configured to fail only fetch requests.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn stalled_client_is_recreated() {
    let cluster = mock_cluster(1);
    cluster.create_topic("stalls", 1, 1).unwrap();
    let brokers = cluster.bootstrap_servers();
    let database = database().await;
    let mut options = options("group", "stalls", "a");
    options.brokers.clone_from(&brokers);
    options.stalled_after = Duration::from_secs(2);
    let mut running = start(database.pool(), &Script::default(), options);
    send_to(&brokers, "stalls", "k", &["flows"]).await;
    effects_are(database.pool(), 1, 60).await;

    cluster.request_errors(RDKafkaApiKey::Fetch, &vec![NOT_LEADER; 10_000]);
    send_to(&brokers, "stalls", "k", &["stalled"]).await;
    let stalled = running.health.wait_for(|health| match health {
        Health::NotReady(reason) => reason.starts_with("partition stalls/0 has stalled"),
        Health::Ready => false,
    });
    let stalled = tokio::time::timeout(Duration::from_mins(1), stalled).await;
    stalled.expect("the stall is detected").unwrap();
    cluster.clear_request_errors(RDKafkaApiKey::Fetch);
    assert_eq!(
        effects_are(database.pool(), 2, 60).await,
        ["flows", "stalled"]
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn lasting_fetch_error_shows_in_health_with_its_cause() {
    let cluster = mock_cluster(1);
    cluster.create_topic("codecs", 1, 1).unwrap();
    cluster.request_errors(RDKafkaApiKey::Fetch, &vec![UNSUPPORTED_CODEC; 10_000]);
    let database = database().await;
    let mut options = options("group", "codecs", "a");
    options.brokers = cluster.bootstrap_servers();
    send_to(&options.brokers, "codecs", "k", &["late"]).await;
    let running = start(database.pool(), &Script::default(), options);
    let health = || running.health.borrow().as_result();
    let minute = Duration::from_mins(1);
    eventually("the health has the cause", minute, async || {
        health()
            .err()
            .filter(|it| it.contains("codecs/0 at offset 0") && it.contains("compression"))
    })
    .await;
    cluster.clear_request_errors(RDKafkaApiKey::Fetch);
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["late"]);
    eventually("the consumer is ready", minute, async || health().ok()).await;
    running.stop().await;
}

/// Keeps the last value of `tercet.inbox.lag` for the group "full".
#[derive(Clone, Default)]
struct Lag(Arc<AtomicI64>);

impl MeterProvider for Lag {
    fn meter_with_scope(&self, _: InstrumentationScope) -> Meter {
        Meter::new(Arc::new(self.clone()))
    }
}

impl InstrumentProvider for Lag {
    fn i64_gauge(&self, gauge: InstrumentBuilder<'_, Gauge<i64>>) -> Gauge<i64> {
        let is_lag = gauge.name == "tercet.inbox.lag";
        Gauge::new(Arc::new(if is_lag {
            self.clone()
        } else {
            Self::default()
        }))
    }
}

impl SyncInstrument<i64> for Lag {
    fn measure(&self, unread: i64, labels: &[KeyValue]) {
        if labels.contains(&KeyValue::new("consumer", "full")) {
            self.0.store(unread, Ordering::SeqCst);
        }
    }
}

/// A full consumer with a blocked handler reads one of these messages a second, and two partitions have had their turn
/// after 32 of them. The first 16 fill it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn full_consumer_reports_a_stall_once_the_partition_has_had_its_turn() {
    let cluster = mock_cluster(2);
    cluster.create_topic("full", 2, 2).unwrap();
    // The second partition is read from a replica that has only its first message.
    cluster.partition_leader("full", 0, Some(1)).unwrap();
    cluster.partition_leader("full", 1, Some(1)).unwrap();
    cluster.partition_follower("full", 1, 2).unwrap();
    cluster
        .follower_watermarks("full", 1, Some(0), Some(0))
        .unwrap();
    let mut options = options("full", "full", "a");
    options.brokers = cluster.bootstrap_servers();
    options.stalled_after = Duration::from_secs(4);
    options.queue_max = 1_000_000;
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", &options.brokers)
        .set("compression.type", "zstd")
        .set("message.max.bytes", "5000000")
        .create()
        .unwrap();
    let large = "x".repeat(2 << 20);
    for partition in [1, 1].into_iter().chain([0; 130]) {
        let record = FutureRecord::to("full").partition(partition).key("k");
        producer.send(record.payload(&large), None).await.unwrap();
    }
    let (database, script) = (database().await, Script::default());
    script.set(&large, Act::Fail);

    let lag = Lag::default();
    opentelemetry::global::set_meter_provider(lag.clone());
    let mut running = start(database.pool(), &script, options);
    script.is_called(1).await;
    let stalled = running
        .health
        .wait_for(|it| matches!(it, Health::NotReady(why) if why.contains("full/1 has stalled")));
    let stalled = tokio::time::timeout(Duration::from_secs(90), stalled).await;
    stalled
        .expect("it is detected while the consumer is full")
        .unwrap();
    let read = 132 - lag.0.load(Ordering::SeqCst);
    assert!(
        (32..132).contains(&read),
        "it was reported after {read} messages"
    );
    running.stop().await;
}
