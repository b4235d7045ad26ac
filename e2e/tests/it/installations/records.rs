//! The records that a service reads to find out whether its database has lost events.

use std::collections::BTreeMap;

use futures::future::join_all;
use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use tercet_connect::kafka::{KafkaSettings, RecordHeaders};
use tercet_testbed::{eventually, kafka};
use time::{Duration, OffsetDateTime};

use crate::fixture::SOON;

pub(super) fn producer() -> FutureProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", kafka::brokers());
    config.set("enable.idempotence", "true").create().unwrap()
}

pub(super) async fn publish(
    producer: &FutureProducer,
    topic: &str,
    headers: RecordHeaders,
    time: OffsetDateTime,
) {
    let headers = headers
        .iter()
        .fold(OwnedHeaders::new(), |all, (key, value)| {
            let value = Some(value);
            all.insert(Header { key, value })
        });
    let record = FutureRecord::to(topic)
        .key("")
        .payload("{}")
        .headers(headers);
    let millis = (time.unix_timestamp_nanos() / 1_000_000)
        .try_into()
        .unwrap();
    producer.send(record.timestamp(millis), SOON).await.unwrap();
}

/// Under load, the lost events are neither the first nor the last of their partition.
#[tokio::test]
async fn records_around_the_change_are_read_in_a_long_topic() {
    let topic = kafka::unique("around");
    kafka::create_topic(&topic, 1).await;
    let began = tercet_client::settings::now() - Duration::hours(1);
    let producer = producer();
    let sent = (0..500).map(|second| {
        let headers = BTreeMap::from([("second".to_owned(), second.to_string())]);
        let time = began + Duration::seconds(second);
        publish(&producer, &topic, headers, time)
    });
    join_all(sent).await;

    let change = began + Duration::seconds(250) - Duration::milliseconds(999);
    let (settings, brokers) = (KafkaSettings::default(), kafka::brokers());
    let read = async || {
        settings
            .headers_around(&brokers, &topic, change.into())
            .await
    };
    let records = eventually("the topic is read", SOON, read).await;
    let seconds = records
        .iter()
        .map(|headers| headers["second"].parse::<i64>().unwrap());
    assert_eq!(seconds.collect::<Vec<_>>(), (150..350).collect::<Vec<_>>());
    kafka::delete_topic(&topic).await;
}
