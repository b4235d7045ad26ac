//! Gives each event of a topic to a handler, at least once.

use std::sync::Arc;

use anyhow::{Error, Result};
use rdkafka::consumer::{CommitMode, Consumer, StreamConsumer};
use rdkafka::message::{Headers, OwnedMessage};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use sqlx::{PgPool, error::DatabaseError, query};
use tokio::task::spawn_blocking;
use tracing::{Instrument, error, info_span};

use crate::{crash::crash_point, outbox::Event, shutdown, trace};

/// Adds the settings without which a consumer can lose records.
pub fn settings(mut kafka: ClientConfig, group: &str) -> ClientConfig {
    kafka.set("group.id", group);
    // An automatic commit would include a record that is not handled yet.
    kafka.set("enable.auto.commit", "false");
    // By default, a new group skips the records that already exist.
    kafka.set("auto.offset.reset", "earliest");
    kafka
}

/// Runs until the shutdown or an error. The next call continues at the committed
/// offset.
pub async fn run<F>(
    db: &PgPool,
    settings: &ClientConfig,
    topic: &str,
    handle: impl Fn(Event) -> F,
) -> Result<()>
where
    F: Future<Output = Result<()>>,
{
    let consumer: Arc<StreamConsumer> = Arc::new(settings.create()?);
    consumer.subscribe(&[topic])?;

    // It must not go on after an error: the next offset would cover this record.
    let mut result = Ok(());
    while result.is_ok() && !shutdown::is_requested() {
        result = handle_next(db, &consumer, &handle).await;
    }

    // Closing and committing block their thread until the broker answers.
    spawn_blocking(move || drop(consumer)).await?;
    result
}

async fn handle_next<F>(
    db: &PgPool,
    consumer: &Arc<StreamConsumer>,
    handle: impl Fn(Event) -> F,
) -> Result<()>
where
    F: Future<Output = Result<()>>,
{
    let record = tokio::select! {
        record = consumer.recv() => record?.detach(),
        () = shutdown::requested() => return Ok(()),
    };
    crash_point("consumer.received");

    if let Err(error) = deliver(&record, handle).await {
        if !is_unreadable(&error) {
            return Err(error.context(place(&record)));
        }
        store_dead_letter(db, &record, &error).await?;
    }
    crash_point("consumer.handled");

    // The offset comes last, so that a crash repeats the event and never skips it.
    commit(Arc::clone(consumer), &record).await?;
    crash_point("consumer.committed");
    Ok(())
}

async fn deliver<F>(record: &OwnedMessage, handle: impl Fn(Event) -> F) -> F::Output
where
    F: Future<Output = Result<()>>,
{
    let event: Event =
        serde_json::from_slice(record.payload().unwrap_or_default())?;
    let parent = traceparent(record).unwrap_or_default();
    let span = trace::resume(parent, info_span!("consume", event.name));
    handle(event).instrument(span).await
}

/// Whether the record itself is at fault, so that no retry can succeed: its JSON
/// does not fit, or PostgreSQL finds a value invalid (22…) or too large (54000).
fn is_unreadable(error: &Error) -> bool {
    let refusal = error.downcast_ref().and_then(sqlx::Error::as_database_error);
    let code = refusal.and_then(DatabaseError::code).unwrap_or_default();
    error.is::<serde_json::Error>() || code.starts_with("22") || code == "54000"
}

/// Kafka deletes the record after a while, so we keep a copy before we skip it.
async fn store_dead_letter(
    db: &PgPool,
    record: &OwnedMessage,
    error: &Error,
) -> Result<()> {
    // The error may quote the record, and PostgreSQL's text cannot hold NUL.
    let (place, error) = (place(record), format!("{error:#}").replace('\0', ""));
    let sql = "INSERT INTO dead_letters (place, key, payload, error)
               VALUES ($1, $2, $3, $4)";
    let insert = query(sql).bind(&place).bind(record.key()).bind(record.payload());
    insert.bind(&error).execute(db).await?;
    error!(place, "unreadable record moved to dead_letters: {error}");
    Ok(())
}

fn place(record: &OwnedMessage) -> String {
    let (topic, partition) = (record.topic(), record.partition());
    format!("{topic}, partition {partition}, offset {}", record.offset())
}

fn traceparent(record: &OwnedMessage) -> Option<&str> {
    let mut headers = record.headers()?.iter();
    let header = headers.find(|header| header.key == trace::HEADER)?;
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
