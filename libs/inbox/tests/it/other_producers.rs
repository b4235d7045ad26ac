//! Topics that others write to, with compression and transactions.

use std::time::Duration;

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord, Producer as _},
};
use tercet_inbox::Health;
use tercet_testbed::kafka;
use uuid::Uuid;

use crate::support::{Running, Script, database, effects_are, options, send, start};

const TIMEOUT: Duration = Duration::from_mins(1);
/// The consumer compares its offsets every 5 s, and needs two comparisons to report a stall.
const THREE_CHECKS: Duration = Duration::from_secs(16);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn compressed_transactions_are_read_without_a_stall() {
    let (topic, database) = (kafka::unique("transactions"), database().await);
    kafka::create_topic(&topic, 1).await;
    let codecs = ["gzip", "snappy", "lz4", "zstd"];
    for codec in codecs {
        begin_and_send(&topic, codec)
            .await
            .commit_transaction(TIMEOUT)
            .unwrap();
    }
    begin_and_send(&topic, "none")
        .await
        .abort_transaction(TIMEOUT)
        .unwrap();

    let mut options = options(&topic, &topic, "a");
    options.stalled_after = Duration::from_secs(2);
    let mut running = start(database.pool(), &Script::default(), options);
    effects_are(database.pool(), 4, 60).await;
    let stalled = running
        .health
        .wait_for(|it| matches!(it, Health::NotReady(reason) if reason.contains("stalled")));
    assert!(tokio::time::timeout(THREE_CHECKS, stalled).await.is_err());
    assert_eq!(
        effects_are(database.pool(), 4, 60).await,
        codecs.map(payload)
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn open_transaction_is_named_until_it_ends() {
    let (topic, database) = (kafka::unique("open"), database().await);
    kafka::create_topic(&topic, 1).await;
    let open = begin_and_send(&topic, "none").await;
    send(&topic, "k", &["behind it"]).await;
    let mut options = options(&topic, &topic, "a");
    options.stalled_after = Duration::from_secs(2);
    let mut running = start(database.pool(), &Script::default(), options);
    becomes(
        &mut running,
        "at offset 0: a producer has left a transaction open",
    )
    .await;

    open.abort_transaction(TIMEOUT).unwrap();
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["behind it"]);
    becomes(&mut running, "Ready").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_join_is_named_with_the_answer_of_the_broker() {
    let (topic, database) = (kafka::unique("refused"), database().await);
    kafka::create_topic(&topic, 1).await;
    let mut options = options(&topic, &topic, "a");
    options.session_timeout = Duration::from_millis(400);
    let mut running = start(database.pool(), &Script::default(), options);
    becomes(&mut running, "Invalid session timeout").await;
    running.stop().await;
}

async fn becomes(running: &mut Running, words: &str) {
    let is_it = |health: &Health| {
        health
            .as_result()
            .map_or_else(|reason| reason.contains(words), |()| words == "Ready")
    };
    let waited = tokio::time::timeout(TIMEOUT, running.health.wait_for(is_it))
        .await
        .is_ok();
    assert!(waited, "{words}: {:?}", running.health.borrow());
}

async fn begin_and_send(topic: &str, codec: &str) -> FutureProducer {
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", kafka::brokers())
        .set("transactional.id", format!("{topic}-{codec}"))
        .set("transaction.timeout.ms", "600000")
        .set("compression.type", codec)
        .create()
        .unwrap();
    producer.init_transactions(TIMEOUT).unwrap();
    producer.begin_transaction().unwrap();
    let (id, payload) = (Uuid::now_v7().to_string(), payload(codec));
    let headers = OwnedHeaders::new().insert(Header {
        key: "ce_id",
        value: Some(&id),
    });
    let record = FutureRecord::to(topic)
        .key("k")
        .payload(&payload)
        .headers(headers);
    producer.send(record, TIMEOUT).await.unwrap();
    producer
}

/// Long, because a batch is compressed only if that makes it smaller.
fn payload(codec: &str) -> String {
    codec.repeat(200)
}
