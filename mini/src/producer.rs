//! Sends an event to Kafka. Success means that Kafka has stored it.

use std::time::Duration;

use anyhow::Result;
use rdkafka::ClientConfig;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{FutureProducer, FutureRecord};
use tracing::info;

use crate::{outbox::Event, trace};

/// Adds the settings without which a delivery report means too little.
pub fn settings(mut kafka: ClientConfig) -> ClientConfig {
    // A record that only the leader has would be lost with the leader.
    kafka.set("acks", "all");
    kafka.set("message.timeout.ms", "10000");
    kafka
}

/// Sends the event, and waits for its delivery report.
pub async fn send(
    producer: &FutureProducer,
    topic: &str,
    event: Event,
) -> Result<()> {
    let json = serde_json::to_string(&event)?;
    let header = Header { key: trace::HEADER, value: Some(&trace::current()) };

    // The key chooses the partition, and only a partition keeps its order.
    let record = FutureRecord::to(topic)
        .key(&event.aggregate)
        .headers(OwnedHeaders::new().insert(header))
        .payload(&json);

    producer.send(record, Duration::ZERO).await.map_err(|(error, _)| error)?;
    info!(topic, %event.id, "event published");
    Ok(())
}
