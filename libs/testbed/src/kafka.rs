//! Creates, deletes and reads topics on the test broker.

use std::collections::BTreeMap;
use std::time::Duration;

use rdkafka::Message;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::message::{BorrowedMessage, Headers};
use rdkafka::mocking::MockCluster;
use rdkafka::producer::DefaultProducerContext;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tercet_connect::kafka::KafkaSettings;
use uuid::Uuid;

use crate::eventually;
use crate::local::Shared;

/// The variable that names the test broker: `host:port[,host:port…]`.
pub const BROKERS_VARIABLE: &str = "TERCET_TEST_KAFKA_BROKERS";

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// librdkafka retries to connect until then.
const METADATA_TIMEOUT: Duration = Duration::from_secs(2);
const TOPIC_TIMEOUT: Duration = Duration::from_mins(1);
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// One message of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The record's key, the aggregate id in our topics.
    pub key: Option<String>,
    /// Empty for a tombstone.
    pub payload: Vec<u8>,
    /// The headers as text: those of CloudEvents are UTF-8.
    pub headers: BTreeMap<String, String>,
    /// Its partition.
    pub partition: i32,
    /// Its offset in the partition.
    pub offset: i64,
}

/// The test brokers: those of [`BROKERS_VARIABLE`], or else a shared one, which is started if it is not running.
pub fn brokers() -> String {
    before_first_client();
    Shared::Kafka.address()
}

/// librdkafka's own brokers in this process, for faults that a real one cannot be made to have.
pub fn mock_cluster(brokers: i32) -> MockCluster<'static, DefaultProducerContext> {
    before_first_client();
    MockCluster::new(brokers).unwrap()
}

/// With their feature `kafka-tls`, the settings keep OpenSSL from freeing its state at the exit. Otherwise a client that
/// a test has left running can crash the program after its last test.
fn before_first_client() {
    drop(KafkaSettings::default());
}

/// Checks that the brokers respond to a metadata request.
pub(crate) async fn check(brokers: &str) -> Result<(), String> {
    // Checked first, because librdkafka pauses after a refused connection.
    let connected = tokio::net::TcpStream::connect(brokers).await;
    connected.map_err(|error| error.to_string())?;
    let brokers = brokers.to_owned();
    let metadata = tokio::task::spawn_blocking(move || {
        let metadata = reader(&brokers)?.fetch_metadata(None, METADATA_TIMEOUT)?;
        anyhow::ensure!(!metadata.brokers().is_empty(), "no broker yet");
        Ok(())
    });
    let metadata = metadata.await.map_err(|error| error.to_string())?;
    metadata.map_err(|error| error.to_string())
}

/// A unique name with this prefix, for the topics and consumer groups of one test.
pub fn unique(prefix: &str) -> String {
    // The end of a v7 id is random. Its beginning is the time.
    let id = Uuid::now_v7().simple().to_string();
    format!("{prefix}-{}", &id[16..])
}

/// Creates a topic on the test brokers, and waits until it can be used.
pub async fn create_topic(name: &str, partitions: i32) {
    create_topic_on(&brokers(), name, partitions)
        .await
        .unwrap_or_else(|error| panic!("topic {name}: {error:#}"));
}

/// Creates a topic on `brokers`, and waits until the leaders of all partitions respond.
///
/// # Errors
/// The topic exists, or the broker is unreachable.
pub async fn create_topic_on(brokers: &str, name: &str, partitions: i32) -> anyhow::Result<()> {
    let topic = NewTopic::new(name, partitions, TopicReplication::Fixed(1));
    let results = admin(brokers)?
        .create_topics([&topic], &AdminOptions::new())
        .await?;
    for result in results {
        result.map_err(|(topic, code)| anyhow::anyhow!("cannot create topic {topic}: {code}"))?;
    }
    let wanted = usize::try_from(partitions)?;
    wait_for_partitions(brokers, name, wanted).await;
    Ok(())
}

/// Deletes a topic on the test brokers, and waits until it is gone.
pub async fn delete_topic(name: &str) {
    let brokers = brokers();
    let admin = admin(&brokers).unwrap();
    for result in admin
        .delete_topics(&[name], &AdminOptions::new())
        .await
        .unwrap()
    {
        result.unwrap_or_else(|(topic, code)| panic!("cannot delete topic {topic}: {code}"));
    }
    wait_for_partitions(&brokers, name, 0).await;
}

/// All messages of a topic up to its current end, sorted by partition and offset.
pub async fn read_all(topic: &str) -> Vec<Record> {
    read_all_from(&brokers(), topic)
        .await
        .unwrap_or_else(|error| panic!("{topic}: {error:#}"))
}

/// Like [`read_all`], from other brokers.
///
/// # Errors
/// The topic does not exist, or the broker is unreachable.
pub async fn read_all_from(brokers: &str, topic: &str) -> anyhow::Result<Vec<Record>> {
    let (brokers, topic) = (brokers.to_owned(), topic.to_owned());
    tokio::task::spawn_blocking(move || read_blocking(&brokers, &topic)).await?
}

fn read_blocking(brokers: &str, topic: &str) -> anyhow::Result<Vec<Record>> {
    let consumer = reader(brokers)?;
    let metadata = consumer.fetch_metadata(Some(topic), READ_TIMEOUT)?;
    let found = metadata.topics().first();
    let partitions = found
        .map(rdkafka::metadata::MetadataTopic::partitions)
        .unwrap_or_default();
    anyhow::ensure!(!partitions.is_empty(), "no such topic: {topic}");

    let mut assignment = TopicPartitionList::new();
    let mut ends = BTreeMap::new();
    for partition in partitions {
        let (low, high) = consumer.fetch_watermarks(topic, partition.id(), READ_TIMEOUT)?;
        if high > low {
            assignment.add_partition_offset(topic, partition.id(), Offset::Beginning)?;
            ends.insert(partition.id(), high);
        }
    }
    consumer.assign(&assignment)?;

    let mut records = Vec::new();
    let deadline = std::time::Instant::now() + READ_TIMEOUT;
    while !ends.is_empty() {
        anyhow::ensure!(
            std::time::Instant::now() < deadline,
            "cannot read {topic} to its end in time"
        );
        let Some(message) = consumer.poll(Duration::from_millis(100)) else {
            continue;
        };
        let record = record(&message?);
        let end = ends.get(&record.partition).copied();
        if end.is_some_and(|end| record.offset + 1 >= end) {
            ends.remove(&record.partition);
        }
        if end.is_some() {
            records.push(record);
        }
    }
    records.sort_by_key(|record| (record.partition, record.offset));
    Ok(records)
}

fn record(message: &BorrowedMessage<'_>) -> Record {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let headers = message.headers().map(|headers| {
        headers
            .iter()
            .map(|header| {
                (
                    header.key.to_owned(),
                    header.value.map(text).unwrap_or_default(),
                )
            })
            .collect()
    });
    Record {
        key: message.key().map(text),
        payload: message.payload().unwrap_or_default().to_vec(),
        headers: headers.unwrap_or_default(),
        partition: message.partition(),
        offset: message.offset(),
    }
}

/// Waits until the topic has this number of readable partitions. 0 waits until it is deleted.
async fn wait_for_partitions(brokers: &str, topic: &str, partitions: usize) {
    let what = format!("topic {topic} with {partitions} partitions");
    eventually(&what, TOPIC_TIMEOUT, async || {
        let (brokers, topic) = (brokers.to_owned(), topic.to_owned());
        let found = tokio::task::spawn_blocking(move || {
            // A new client each time, because librdkafka caches metadata.
            let reader = reader(&brokers)?;
            let metadata = reader.fetch_metadata(None, REQUEST_TIMEOUT)?;
            let found = metadata.topics().iter().find(|it| it.name() == topic);
            let found = found.map_or(&[][..], |it| it.partitions());
            // A broker is named as the leader before it can serve requests.
            for partition in found {
                reader.fetch_watermarks(&topic, partition.id(), REQUEST_TIMEOUT)?;
            }
            anyhow::Ok(found.len())
        });
        (found.await.ok()?.ok()? == partitions).then_some(())
    })
    .await;
}

fn admin(brokers: &str) -> anyhow::Result<AdminClient<DefaultClientContext>> {
    before_first_client();
    Ok(ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .create()?)
}

fn reader(brokers: &str) -> anyhow::Result<BaseConsumer> {
    before_first_client();
    Ok(ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .set("group.id", "testbed") // required, but never joined: partitions are assigned manually
        .set("enable.auto.commit", "false")
        .set("allow.auto.create.topics", "false")
        .create()?)
}
