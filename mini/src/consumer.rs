//! Gives each event of a topic to a handler, at least once.

use std::{convert::Infallible, sync::Arc};

use anyhow::Result;
use rdkafka::consumer::{CommitMode, Consumer, StreamConsumer};
use rdkafka::message::{Headers, OwnedMessage};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use tokio::task::spawn_blocking;
use tracing::{Instrument, info_span};

use crate::{crash::crash_point, outbox::Event, trace};

pub fn settings(mut kafka: ClientConfig, group: &str) -> ClientConfig {
    kafka.set("group.id", group);
    // An automatic commit would include a record that is not handled yet.
    kafka.set("enable.auto.commit", "false");
    // By default, a new group skips the records that already exist.
    kafka.set("auto.offset.reset", "earliest");
    kafka
}

/// Runs until an error. The next call continues at the committed offset.
pub async fn run<F>(
    settings: &ClientConfig,
    topic: &str,
    handle: impl Fn(Event) -> F,
) -> Result<Infallible>
where
    F: Future<Output = Result<()>>,
{
    let consumer: Arc<StreamConsumer> = Arc::new(settings.create()?);
    consumer.subscribe(&[topic])?;

    // It must not go on after an error: the next offset would cover this record.
    let error = loop {
        if let Err(error) = handle_next(&consumer, &handle).await {
            break error;
        }
    };

    // Closing and committing block their thread until the broker answers.
    spawn_blocking(move || drop(consumer)).await?;
    Err(error)
}

async fn handle_next<F>(
    consumer: &Arc<StreamConsumer>,
    handle: impl Fn(Event) -> F,
) -> Result<()>
where
    F: Future<Output = Result<()>>,
{
    let record = consumer.recv().await?.detach();
    crash_point("consumer.received");

    let event: Event =
        serde_json::from_slice(record.payload().unwrap_or_default())?;
    let parent = traceparent(&record).unwrap_or_default();
    let span = trace::resume(parent, info_span!("consume", event.name));
    handle(event).instrument(span).await?;
    crash_point("consumer.handled");

    // The offset comes last, so that a crash repeats the event and never skips it.
    commit(Arc::clone(consumer), &record).await?;
    crash_point("consumer.committed");
    Ok(())
}

fn traceparent(record: &OwnedMessage) -> Option<&str> {
    let header = record.headers()?.iter().find(|it| it.key == trace::HEADER)?;
    str::from_utf8(header.value?).ok()
}

async fn commit(
    consumer: Arc<StreamConsumer>,
    record: &OwnedMessage,
) -> Result<()> {
    let mut offsets = TopicPartitionList::new();
    let next = Offset::Offset(record.offset() + 1);
    offsets.add_partition_offset(record.topic(), record.partition(), next)?;

    spawn_blocking(move || consumer.commit(&offsets, CommitMode::Sync)).await??;
    Ok(())
}
