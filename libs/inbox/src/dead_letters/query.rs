//! Lists dead letters and what operators did about them.

use std::collections::BTreeMap;

use sqlx::{PgConnection, Row as _, postgres::PgRow, types::Json};
use time::OffsetDateTime;

use crate::{Envelope, Error};

/// A message that was moved to the dead letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// The dead letter's id.
    pub id: i64,
    /// The consumer that could not process the message.
    pub consumer: String,
    /// The complete message.
    pub envelope: Envelope,
    /// The error because of which the message could not be processed.
    pub error: String,
    /// The time at which the message was moved to the dead letters.
    pub parked_at: OffsetDateTime,
    /// The time of the successful redrive or of the discard, if there was one.
    pub redriven_at: Option<OffsetDateTime>,
}

/// An entry of a dead letter's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The time at which the entry was written.
    pub at: OffsetDateTime,
    /// The kind of entry. A redrive writes `REDRIVE`, and then `DONE`, `SKIPPED`, `POISON` or `FAILED`. If the process
    /// crashed, there is no second entry. A discard writes `DISCARD`.
    pub entry: String,
    /// The operator or program that requested the redrive.
    pub actor: String,
    /// The reason for the redrive, or the error.
    pub detail: String,
}

const COLUMNS: &str = "id, consumer, topic, partition, kafka_offset, key, payload, headers, error, \
     parked_at, redriven_at";
const SUMMARY: &str = "id, consumer, topic, partition, kafka_offset, NULL::text AS key, ''::bytea AS payload, error,
     parked_at, redriven_at, jsonb_strip_nulls(jsonb_build_object(
         'ce_id', left(headers->>'ce_id', 1000), 'ce_type', left(headers->>'ce_type', 1000))) AS headers";

/// Lists at most `limit` dead letters, the newest first, with ids below `before`. Those that were redriven are included
/// only if `all` is true.
pub async fn list(
    conn: &mut PgConnection,
    all: bool,
    before: Option<i64>,
    limit: i64,
) -> Result<Vec<DeadLetter>, Error> {
    select(conn, COLUMNS, all, before, limit).await
}

/// Lists dead letters as [`list`] does, but without their content, so that a page is small however large they are. Each
/// has only the headers `ce_id` and `ce_type`, and neither key nor payload.
pub async fn list_summaries(
    conn: &mut PgConnection,
    all: bool,
    before: Option<i64>,
    limit: i64,
) -> Result<Vec<DeadLetter>, Error> {
    select(conn, SUMMARY, all, before, limit).await
}

async fn select(
    conn: &mut PgConnection,
    columns: &str,
    all: bool,
    before: Option<i64>,
    limit: i64,
) -> Result<Vec<DeadLetter>, Error> {
    // No condition is switched by a parameter, because a generic plan could not use an index for it.
    let open = if all { "" } else { "AND redriven_at IS NULL" };
    let sql = format!(
        "SELECT {columns} FROM dead_letters WHERE id < $1 {open} ORDER BY id DESC LIMIT $2"
    );
    let rows = sqlx::query(sqlx::AssertSqlSafe(sql))
        .bind(before.unwrap_or(i64::MAX))
        .bind(limit)
        .fetch_all(conn)
        .await?;
    Ok(rows.iter().map(read).collect::<sqlx::Result<_>>()?)
}

/// Returns the dead letter with this id, if there is one.
pub async fn find(conn: &mut PgConnection, id: i64) -> Result<Option<DeadLetter>, Error> {
    let sql = format!("SELECT {COLUMNS} FROM dead_letters WHERE id = $1");
    let row = sqlx::query(sqlx::AssertSqlSafe(sql))
        .bind(id)
        .fetch_optional(conn)
        .await?;
    Ok(row.as_ref().map(read).transpose()?)
}

/// Returns at most `limit` entries of a dead letter's log, the oldest first.
pub async fn log(conn: &mut PgConnection, id: i64, limit: i64) -> Result<Vec<Entry>, Error> {
    let rows = sqlx::query(
        "SELECT at, CASE WHEN entry = 'SKIPPED' AND detail <> '' THEN 'DISCARD' ELSE entry END AS entry, actor, detail
           FROM dead_letter_log
          WHERE dead_letter_id = $1 ORDER BY seq LIMIT $2",
    )
    .bind(id)
    .bind(limit)
    .fetch_all(conn)
    .await?;
    Ok(rows.iter().map(entry).collect::<sqlx::Result<_>>()?)
}

fn entry(row: &PgRow) -> sqlx::Result<Entry> {
    Ok(Entry {
        at: row.try_get("at")?,
        entry: row.try_get("entry")?,
        actor: row.try_get("actor")?,
        detail: row.try_get("detail")?,
    })
}

fn read(row: &PgRow) -> sqlx::Result<DeadLetter> {
    let Json(headers) = row.try_get::<Json<BTreeMap<String, String>>, _>("headers")?;
    Ok(DeadLetter {
        id: row.try_get("id")?,
        consumer: row.try_get("consumer")?,
        envelope: Envelope {
            topic: row.try_get("topic")?,
            partition: row.try_get("partition")?,
            offset: row.try_get("kafka_offset")?,
            key: row.try_get("key")?,
            payload: row.try_get("payload")?,
            headers,
            is_redriven: true,
        },
        error: row.try_get("error")?,
        parked_at: row.try_get("parked_at")?,
        redriven_at: row.try_get("redriven_at")?,
    })
}
