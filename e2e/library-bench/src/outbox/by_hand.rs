//! The loop that a team would write. It sends the relay's records, but has no leases and no quarantine.

use std::sync::Arc;

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{DeliveryFuture, FutureProducer, FutureRecord},
};
use sqlx::{Row as _, postgres::PgRow};
use tercet_outbox::RelayOptions;

use super::{
    Shape,
    backlog::Backlog,
    meter::{Figures, Meter},
};
use crate::Result;

const BATCH: u16 = 500;
/// A team with large events would read fewer.
const BATCH_BYTES: u32 = 16_000_000;
/// `OFFSET 0` keeps the look-ups by id. A merge join would read all published events again.
const READ: &str = r#"
    SELECT p.id, event_id::text, aggregate_type, aggregate_id, aggregate_version::text, topic, event_type,
           payload::text, to_char(created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') AS time
      FROM (SELECT id FROM outbox_pending ORDER BY id LIMIT $1) AS p,
           LATERAL (SELECT * FROM outbox_events WHERE id = p.id OFFSET 0) AS e
     ORDER BY p.id"#;
const DELETE: &str = "DELETE FROM outbox_pending WHERE id = ANY($1)";

pub(super) async fn publish(backlog: &Backlog, meter: Arc<Meter>) -> Result<Figures> {
    let waits_for_each = matches!(backlog.shape, Shape::One | Shape::Requeued);
    let (in_flight, linger_ms) = if waits_for_each {
        (1, "0")
    } else {
        (BATCH, "5")
    };
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", &backlog.brokers)
        .set("enable.idempotence", "true")
        .set("acks", "all")
        .set("linger.ms", linger_ms)
        .create()?;
    // Connects before the clock starts.
    let first = FutureRecord::to(&backlog.topic).key("").payload("");
    acknowledged(producer.send_result(first).map_err(|it| it.0)?).await?;
    let work = async {
        while !meter.stop.is_cancelled() {
            let rows = sqlx::query(READ)
                .bind(i64::from(
                    u32::from(BATCH).min(BATCH_BYTES / backlog.event_bytes),
                ))
                .fetch_all(&backlog.pool)
                .await?;
            if rows.is_empty() {
                break;
            }
            meter.begin_event();
            for rows in rows.chunks(usize::from(in_flight)) {
                let sent = rows
                    .iter()
                    .map(|row| send(&producer, row, &backlog.options));
                for delivery in sent.collect::<Result<Vec<_>>>()? {
                    acknowledged(delivery).await?;
                    meter.finish_event();
                }
            }
            let ids: Vec<i64> = rows.iter().map(|row| row.get("id")).collect();
            sqlx::query(DELETE).bind(ids).execute(&backlog.pool).await?;
        }
        Result::Ok(())
    };
    meter.measure(work).await
}

fn send(producer: &FutureProducer, row: &PgRow, options: &RelayOptions) -> Result<DeliveryFuture> {
    let text = |column: &'static str| row.try_get::<&str, _>(column);
    let (aggregate, event_type) = (text("aggregate_id")?, text("event_type")?);
    let schema = format!("{}{event_type}", options.schema_base);
    let attributes = [
        ("ce_aggregatetype", text("aggregate_type")?),
        ("ce_aggregateversion", text("aggregate_version")?),
        ("ce_dataschema", schema.as_str()),
        ("ce_id", text("event_id")?),
        ("ce_source", options.source.as_str()),
        ("ce_specversion", "1.0"),
        ("ce_subject", aggregate),
        ("ce_time", text("time")?),
        ("ce_type", event_type),
        ("content-type", "application/json"),
    ];
    let mut headers = OwnedHeaders::new_with_capacity(attributes.len());
    for (key, value) in attributes {
        headers = headers.insert(Header {
            key,
            value: Some(value),
        });
    }
    let record = FutureRecord::to(text("topic")?)
        .key(aggregate)
        .payload(text("payload")?)
        .headers(headers);
    Ok(producer.send_result(record).map_err(|it| it.0)?)
}

async fn acknowledged(delivery: DeliveryFuture) -> Result {
    delivery
        .await
        .map_err(|why| why.to_string())?
        .map_err(|it| it.0)?;
    Ok(())
}
