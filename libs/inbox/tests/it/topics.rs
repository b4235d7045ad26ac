//! Topics that are created, deleted and recreated while the consumer runs.

use std::time::Duration;

use rdkafka::{
    ClientConfig, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer as _},
};
use tercet_testbed::{eventually, kafka};

use crate::support::{Script, database, effects_are, options, send, start};

/// In seconds. Shorter than the time after which a client counts as stalled.
const WITHIN: u64 = 50;

/// Waits until the group has committed this offset. A commit after the topic was recreated would apply to the
/// new topic.
pub(crate) async fn has_committed(group: &str, topic: &str, offset: i64) {
    let what = format!("a commit of offset {offset}");
    eventually(&what, Duration::from_secs(WITHIN), async || {
        let (group, topic) = (group.to_owned(), topic.to_owned());
        let committed = tokio::task::spawn_blocking(move || {
            let client: BaseConsumer = ClientConfig::new()
                .set("bootstrap.servers", kafka::brokers())
                .set("group.id", group)
                .create()?;
            let mut partition = TopicPartitionList::new();
            partition.add_partition(&topic, 0);
            client.committed_offsets(partition, Duration::from_secs(5))
        });
        let committed = committed.await.unwrap().ok()?;
        (committed.elements()[0].offset() == Offset::Offset(offset)).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_created_after_the_start_is_read() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    tokio::time::sleep(Duration::from_secs(2)).await;
    kafka::create_topic(&topic, 2).await;
    send(&topic, "k", &["first"]).await;
    effects_are(database.pool(), 1, WITHIN).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn recreated_topic_is_read_from_the_beginning() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 2).await;
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    for n in 0..20 {
        send(&topic, &format!("k{n}"), &["before"]).await;
    }
    effects_are(database.pool(), 20, WITHIN).await;
    kafka::delete_topic(&topic).await;
    tokio::time::sleep(Duration::from_secs(8)).await; // longer than the metadata refresh
    kafka::create_topic(&topic, 2).await;
    for n in 0..5 {
        send(&topic, &format!("k{n}"), &["after"]).await;
    }
    effects_are(database.pool(), 25, WITHIN).await;
    running.stop().await;
}

/// Recreated so quickly that the consumer does not notice. The new topic ends before the committed offset.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shorter_topic_recreated_immediately_is_read_from_the_beginning() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 1).await;
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    for n in 0..20 {
        send(&topic, "k", &[&format!("before-{n}")]).await;
    }
    effects_are(database.pool(), 20, WITHIN).await;
    has_committed(&group, &topic, 20).await;
    kafka::delete_topic(&topic).await;
    kafka::create_topic(&topic, 1).await;
    for n in 0..5 {
        send(&topic, "k", &[&format!("after-{n}")]).await;
    }
    effects_are(database.pool(), 25, WITHIN).await;
    running.stop().await;
}

/// The new topic has grown past the committed offset before the consumer fetches again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn longer_topic_recreated_immediately_is_read_from_the_beginning() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 1).await;
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    send(&topic, "k", &["before-1", "before-2"]).await;
    effects_are(database.pool(), 2, WITHIN).await;
    has_committed(&group, &topic, 2).await;
    kafka::delete_topic(&topic).await;
    kafka::create_topic(&topic, 1).await;
    let payloads: Vec<String> = (0..10).map(|n| format!("after-{n}")).collect();
    send(
        &topic,
        "k",
        &payloads.iter().map(String::as_str).collect::<Vec<_>>(),
    )
    .await;
    effects_are(database.pool(), 12, WITHIN).await;
    running.stop().await;
}

/// The committed offset belongs to the old topic.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_recreated_while_the_consumer_is_down_is_read_from_the_beginning() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 1).await;
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    send(&topic, "k", &["before-1", "before-2"]).await;
    effects_are(database.pool(), 2, WITHIN).await;
    running.stop().await;
    kafka::delete_topic(&topic).await;
    kafka::create_topic(&topic, 1).await;
    send(&topic, "k", &["after-1", "after-2", "after-3"]).await;
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    effects_are(database.pool(), 5, WITHIN).await;
    running.stop().await;
}
