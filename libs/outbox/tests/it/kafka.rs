//! A real broker: delivery reports, partitions, and topics that are deleted and recreated.

use std::{collections::BTreeMap, time::Duration};

use rdkafka::{
    ClientConfig,
    admin::{AdminClient, AdminOptions, NewTopic, TopicReplication},
    types::{RDKafkaApiKey, RDKafkaRespErr},
};
use tercet_outbox::{
    Health, KafkaPublisher, NewEvent, PublishError, Publisher as _, Record, Relay, enqueue,
    quarantine,
};
use tercet_testbed::{eventually, kafka};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{
    support::{database, event, long_lease, options},
    topic::{TopicContents, all_published},
};

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Less than the client needs by default to notice a recreated topic.
const SOON: Duration = Duration::from_secs(25);

fn publisher() -> KafkaPublisher {
    KafkaPublisher::new(&kafka::brokers(), "test", DELIVERY_TIMEOUT).unwrap()
}

async fn write(pool: &sqlx::PgPool, topic: &str, aggregate: &str, version: i64) -> NewEvent {
    let mut tx = pool.begin().await.unwrap();
    let mut event = event(aggregate, version);
    event.topic = topic.to_owned();
    let appended = enqueue(&mut tx, event).await.unwrap();
    tx.commit().await.unwrap();
    appended.event
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_of_each_aggregate_are_published_in_order() {
    let (database, topic) = (database().await, kafka::unique("outbox"));
    kafka::create_topic(&topic, 4).await;
    for version in 1..=20 {
        for aggregate in ["A", "B", "C", "D", "E"] {
            write(database.pool(), &topic, aggregate, version).await;
        }
    }
    let stop = CancellationToken::new();
    let (relay, _) = Relay::new(database.pool(), publisher(), options("r")).unwrap();
    let running = tokio::task::spawn(relay.run(stop.clone()));
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();

    let contents = TopicContents::read(&topic, &kafka::brokers()).await;
    contents.assert_complete(database.pool()).await;
    assert_eq!(contents.events(), 100);
}

/// Otherwise a wrong clock would quarantine every event.
#[tokio::test]
async fn refused_timestamp_counts_as_an_outage() {
    let name = kafka::unique("outbox");
    let topic = NewTopic::new(&name, 1, TopicReplication::Fixed(1));
    let topic = topic.set("message.timestamp.before.max.ms", "0");
    let mut config = ClientConfig::new();
    let admin: AdminClient<_> =
        (config.set("bootstrap.servers", kafka::brokers()).create()).unwrap();
    let created = admin.create_topics([&topic], &AdminOptions::new()).await;
    assert_eq!(created.unwrap(), [Ok(name.clone())]);
    let record = Record {
        topic: name,
        key: "A".to_owned(),
        payload: Vec::new(),
        headers: BTreeMap::new(),
    };
    // The topic may not be ready yet, and takes a record that arrives within its millisecond.
    let error = timeout(SOON, async {
        loop {
            if let Err(error) = publisher().publish(record.clone()).await
                && format!("{error:?}").contains("InvalidTimestamp")
            {
                break error;
            }
        }
    });
    let error = error.await.unwrap();
    assert!(
        matches!(&error, PublishError::Unavailable(text) if text.contains("clock")),
        "{error:?}"
    );
}

/// After a wrong sequence number, the broker rejects everything from this producer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn producer_is_recreated_after_a_fatal_error() {
    let database = database().await;
    // A real broker cannot be made to return errors.
    let cluster = kafka::mock_cluster(1);
    cluster.create_topic("orders", 1, 1).unwrap();
    let brokers = cluster.bootstrap_servers();
    let publisher = KafkaPublisher::new(&brokers, "test", DELIVERY_TIMEOUT).unwrap();
    let stop = CancellationToken::new();
    let (relay, wake) = Relay::new(database.pool(), publisher, options("r")).unwrap();
    let mut health = relay.health();
    let running = tokio::task::spawn(relay.run(stop.clone()));
    write(database.pool(), "orders", "before", 1).await;
    wake.notify();
    all_published(database.pool(), SOON).await;

    // For each new producer, too, until the health has been observed.
    let out_of_order = RDKafkaRespErr::RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    cluster.request_errors(RDKafkaApiKey::Produce, &vec![out_of_order; 10_000]);
    write(database.pool(), "orders", "after", 1).await;
    wake.notify();
    let failed =
        |health: &Health| matches!(health, Health::NotReady(reason) if reason.contains("fatal"));
    let not_ready = timeout(SOON, health.wait_for(failed));
    drop(not_ready.await.expect("the relay is not ready").unwrap());
    cluster.clear_request_errors(RDKafkaApiKey::Produce);
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();
}

/// The client may conclude from sequence numbers that a record was written. Without a retry the event could
/// be lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn record_without_a_real_acknowledgement_is_sent_again() {
    let database = database().await;
    let cluster = kafka::mock_cluster(1);
    cluster.create_topic("orders", 1, 1).unwrap();
    let brokers = cluster.bootstrap_servers();
    let publisher = KafkaPublisher::new(&brokers, "test", DELIVERY_TIMEOUT).unwrap();
    let stop = CancellationToken::new();
    let (relay, wake) = Relay::new(database.pool(), publisher, options("r")).unwrap();
    let running = tokio::task::spawn(relay.run(stop.clone()));
    write(database.pool(), "orders", "A", 1).await;
    wake.notify();
    all_published(database.pool(), SOON).await;

    let duplicate = RDKafkaRespErr::RD_KAFKA_RESP_ERR_DUPLICATE_SEQUENCE_NUMBER;
    cluster.request_errors(RDKafkaApiKey::Produce, &[duplicate]);
    write(database.pool(), "orders", "A", 2).await;
    wake.notify();
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();
    let contents = TopicContents::read("orders", &brokers).await;
    assert_eq!(contents.versions["A"], [1, 2]);
}

/// An invalid topic name is the event's fault, not an outage.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn event_with_an_invalid_topic_is_quarantined() {
    let database = database().await;
    let topics = ["", "no topic", ".", "..", "bücher", &"a".repeat(250)];
    for (aggregate, topic) in topics.iter().enumerate() {
        write(database.pool(), topic, &aggregate.to_string(), 1).await;
    }
    let mut twice = long_lease("r");
    twice.attempts_max = 2;
    let (mut relay, _) = Relay::new(database.pool(), publisher(), twice).unwrap();
    for _ in 0..2 {
        assert_eq!(relay.one_pass().await.unwrap().failed.len(), topics.len());
    }
    let mut conn = database.pool().acquire().await.unwrap();
    let quarantined = quarantine::list(&mut conn, 10).await.unwrap();
    assert_eq!(quarantined.len(), topics.len(), "{quarantined:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn recreated_topic_is_published_to_within_seconds() {
    let (database, topic) = (database().await, kafka::unique("outbox"));
    kafka::create_topic(&topic, 3).await;
    let stop = CancellationToken::new();
    let (relay, wake) = Relay::new(database.pool(), publisher(), options("r")).unwrap();
    let running = tokio::task::spawn(relay.run(stop.clone()));
    for n in 0..30 {
        write(database.pool(), &topic, &format!("before-{n}"), 1).await;
    }
    wake.notify();
    all_published(database.pool(), SOON).await;

    kafka::delete_topic(&topic).await;
    for n in 0..30 {
        write(database.pool(), &topic, &format!("during-{n}"), 1).await;
        wake.notify();
    }
    eventually(
        "the producer notices",
        Duration::from_secs(30),
        async || {
            let failed =
                "SELECT count(*) FROM outbox_pending WHERE last_error LIKE '%UnknownTopic%'";
            let failed = sqlx::query_scalar::<_, i64>(failed).fetch_one(database.pool());
            (failed.await.unwrap() > 0).then_some(())
        },
    )
    .await;
    kafka::create_topic(&topic, 3).await;
    write(database.pool(), &topic, "after", 1).await;
    wake.notify();
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();

    let mut keys: Vec<_> = kafka::read_all(&topic)
        .await
        .into_iter()
        .filter_map(|record| record.key)
        .collect();
    keys.sort();
    keys.dedup();
    assert_eq!(keys.len(), 31, "{keys:?}");
}

/// The producer does not notice, but the broker has lost its sequence numbers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_recreated_immediately_is_published_to_within_seconds() {
    let (database, topic) = (database().await, kafka::unique("outbox"));
    kafka::create_topic(&topic, 1).await;
    let stop = CancellationToken::new();
    let (relay, wake) = Relay::new(database.pool(), publisher(), options("r")).unwrap();
    let running = tokio::task::spawn(relay.run(stop.clone()));
    for n in 0..30 {
        write(database.pool(), &topic, &format!("before-{n}"), 1).await;
    }
    wake.notify();
    all_published(database.pool(), SOON).await;
    kafka::delete_topic(&topic).await;
    kafka::create_topic(&topic, 1).await;
    for n in 0..30 {
        write(database.pool(), &topic, &format!("after-{n}"), 1).await;
    }
    wake.notify();
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();
    assert!(kafka::read_all(&topic).await.len() >= 30);
}
