//! Partitions that are not read for lack of room.

use std::time::Duration;

use rdkafka::{
    ClientConfig,
    producer::{FutureProducer, FutureRecord},
};
use tercet_inbox::{Consumer, Envelope, HandleError, Handled, Handler};
use tercet_testbed::kafka;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use crate::support::{Act, Script, database, effects_are, options, run, send, start};

/// The client keeps a partition paused across rebalances, unless it is resumed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn paused_partition_is_read_after_it_moved_away_and_back() {
    const KEYS: usize = 24;
    const PAYLOADS: [&str; 10] = ["waits", "1", "2", "3", "4", "5", "6", "7", "8", "9"];
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 2).await;
    for key in 0..KEYS {
        send(&topic, &format!("k{key}"), &PAYLOADS).await;
    }
    let small = |instance| {
        let mut small = options(&group, &topic, instance);
        (small.queue_max, small.batch_max) = (1, 1);
        small.stalled_after = Duration::from_hours(1); // never recreates the client
        small
    };
    let (stays, leaves) = (Script::default(), Script::default());
    stays.set("waits", Act::Fail);
    leaves.set("waits", Act::Fail);
    let first = start(database.pool(), &stays, small("a"));
    stays.is_called(10).await; // both partitions are blocked by their first message, and paused
    let second = start(database.pool(), &leaves, small("b"));
    leaves.is_called(1).await; // one of them moved
    second.stop().await; // and moves back after this member's session timeout

    stays.unset("waits");
    effects_are(database.pool(), KEYS * PAYLOADS.len(), 60).await;
    first.stop().await;
}

/// A handler that never returns, and counts the messages that it has got.
struct Blocked(watch::Sender<usize>);

impl Handler for Blocked {
    async fn handle(&self, _: Envelope) -> Result<Handled, HandleError> {
        self.0.send_modify(|it| *it += 1);
        std::future::pending().await
    }
}

/// The first 37 messages fill the consumer. Each further second lets two in.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn full_consumer_reads_slowly_but_reaches_every_partition() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    kafka::create_topic(&topic, 60).await;
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", kafka::brokers())
        .create()
        .unwrap();
    let payload = vec![b'x'; 900_000];
    for partition in 0..60 {
        let record = FutureRecord::to(&topic)
            .partition(partition)
            .key("k")
            .payload(&payload);
        producer.send(record, Duration::ZERO).await.unwrap();
    }
    let (mut wide, (sender, mut got)) = (
        options(&kafka::unique("group"), &topic, "a"),
        watch::channel(0),
    );
    wide.concurrency_max = 60;
    let began = Instant::now();
    let _running = run(Consumer::new(
        wide,
        database.pool().clone(),
        Blocked(sender),
    ));
    timeout(Duration::from_mins(2), got.wait_for(|it| *it >= 60))
        .await
        .unwrap()
        .unwrap();
    assert!(
        began.elapsed() > Duration::from_secs(10),
        "it has read without a limit"
    );
}
