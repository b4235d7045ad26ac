//! This module lets operators handle quarantined events, which the broker has rejected too often. Each blocks the later
//! events of its aggregate, until an operator requeues it, because the cause is fixed, or discards it.
//!
//! In place of a discarded event, a stand-in with the same aggregate and version is published, so that no
//! consumer waits for a missing version.

use sqlx::{AssertSqlSafe, FromRow, PgConnection, Row as _, postgres::PgRow};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{Error, by_index};

/// The stand-in's id is the `UUIDv5` of this name in the namespace of the discarded event's id.
const STAND_IN: &[u8] = b"discarded";

/// A quarantined event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantined {
    /// The event's id.
    pub event_id: Uuid,
    /// The event's type.
    pub event_type: String,
    /// The kind of the event's aggregate.
    pub aggregate_type: String,
    /// The id of the event's aggregate.
    pub aggregate_id: String,
    /// The event's number within its aggregate.
    pub aggregate_version: i64,
    /// The topic that the event is meant for.
    pub topic: String,
    /// The number of times that the broker has rejected the event.
    pub attempts: i32,
    /// The broker's last error.
    pub last_error: Option<String>,
    /// The time at which the event was quarantined.
    pub quarantined_at: OffsetDateTime,
    /// The number of later events of the aggregate, which wait for this one, up to 100,000. Beyond the first 100 it is
    /// taken from their versions, so a skipped version counts too.
    pub waiting: i64,
}

impl FromRow<'_, PgRow> for Quarantined {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            event_id: row.try_get("event_id")?,
            event_type: row.try_get("event_type")?,
            aggregate_type: row.try_get("aggregate_type")?,
            aggregate_id: row.try_get("aggregate_id")?,
            aggregate_version: row.try_get("aggregate_version")?,
            topic: row.try_get("topic")?,
            attempts: row.try_get("attempts")?,
            last_error: row.try_get("last_error")?,
            quarantined_at: row.try_get("quarantined_at")?,
            waiting: row.try_get("waiting")?,
        })
    }
}

/// Who requeues or discards an event, and why. Both fields are stored, and must not be empty.
#[derive(Debug, Clone, Copy)]
pub struct Justification<'a> {
    /// The operator or program that takes the decision.
    pub actor: &'a str,
    /// The reason for the decision.
    pub reason: &'a str,
}

/// Lists at most `limit` quarantined events, the oldest first.
pub async fn list(conn: &mut PgConnection, limit: i64) -> Result<Vec<Quarantined>, Error> {
    let events = sqlx::query_as(
        "SELECT e.event_id, e.event_type, e.topic, p.aggregate_type, p.aggregate_id,
                p.aggregate_version, p.attempts, p.last_error, p.quarantined_at,
                (SELECT CASE WHEN count(*) < 100 THEN count(*) ELSE least(100000, 100 - max(aggregate_version) + (
                            SELECT aggregate_version FROM outbox_pending
                             WHERE (aggregate_type, aggregate_id) = (p.aggregate_type, p.aggregate_id)
                             ORDER BY aggregate_version DESC LIMIT 1)) END
                   FROM (SELECT aggregate_version FROM outbox_pending
                          WHERE (aggregate_type, aggregate_id) = (p.aggregate_type, p.aggregate_id)
                            AND aggregate_version > p.aggregate_version
                          ORDER BY aggregate_version LIMIT 100) AS counted) AS waiting
           FROM (SELECT * FROM outbox_pending WHERE quarantined_at IS NOT NULL
                  ORDER BY quarantined_at, id LIMIT $1) AS p,
                LATERAL (SELECT * FROM outbox_events WHERE id = p.id LIMIT 1) AS e
          ORDER BY p.quarantined_at, p.id",
    );
    Ok(by_index::fetch(conn, events.bind(limit)).await?)
}

/// Locks the quarantined event with the id `$1`, and returns its row number. No index has that id, so the search reads
/// the quarantined events that are older: few for an event that [`list`] has returned.
const FIND: &str = "
    SELECT id FROM outbox_pending AS q
     WHERE quarantined_at IS NOT NULL AND (SELECT event_id FROM outbox_events WHERE id = q.id) = $1
     ORDER BY quarantined_at LIMIT 1 FOR UPDATE";

/// Retries the event, with its attempts reset. Returns false if no event with this id is quarantined.
pub async fn requeue(
    conn: &mut PgConnection,
    event_id: Uuid,
    decision: Justification<'_>,
) -> Result<bool, Error> {
    let decided = sqlx::query_as(AssertSqlSafe(format!(
        "WITH requeued AS (
             UPDATE outbox_pending AS p
                SET quarantined_at = NULL, attempts = 0, next_attempt_at = now()
              WHERE p.id = ({FIND})
             RETURNING p.last_error
         )
         INSERT INTO outbox_decisions (event_id, decision, actor, reason, last_error)
         SELECT $1, 'REQUEUED', $2, $3, last_error FROM requeued RETURNING true"
    )))
    .bind(event_id)
    .bind(decision.actor)
    .bind(decision.reason);
    let decided: Vec<(bool,)> = by_index::fetch(conn, decided).await?;
    Ok(!decided.is_empty())
}

/// Discards the event. In its place an event of type `stand_in_type` is published, then the later events of
/// the aggregate. Returns the stand-in's id, or `None` if no event with this id is quarantined.
///
/// The stand-in has the body `{ eventId, eventType, reason, occurredAt }` and the event's own headers,
/// without `ce_outcome`, because it is no outcome. Its time is that of the event, so that times do not
/// decrease along the versions of an aggregate.
///
/// For a record that was given as bytes, it returns [`Error::NotJson`]: choose [`discard_record`] or [`replace_record`].
pub async fn discard(
    conn: &mut PgConnection,
    event_id: Uuid,
    stand_in_type: &str,
    decision: Justification<'_>,
) -> Result<Option<Uuid>, Error> {
    match is_record(conn, event_id).await? {
        Some(true) => Err(Error::NotJson { event_id }),
        Some(false) => replace_record(conn, event_id, stand_in_type, decision).await,
        None => Ok(None),
    }
}

/// Does what [`discard`] does, also for a record that was given as bytes. The stand-in is JSON, so it stops a reader
/// that expects Avro or Protobuf, and on a compacted topic it replaces the key's last value.
pub async fn replace_record(
    conn: &mut PgConnection,
    event_id: Uuid,
    stand_in_type: &str,
    decision: Justification<'_>,
) -> Result<Option<Uuid>, Error> {
    // Derived, so that consumers can deduplicate a stand-in that is published twice.
    let stand_in_id = Uuid::new_v5(&event_id, STAND_IN);
    let decided = sqlx::query_as(AssertSqlSafe(format!(
        "WITH discarded AS (
             UPDATE outbox_pending AS p
                SET quarantined_at = NULL, attempts = 0, next_attempt_at = now(),
                    stand_in = jsonb_build_object(
                        'event_id', $4::uuid, 'event_type', $5::text,
                        'payload', jsonb_build_object(
                            'eventId', $1::uuid, 'eventType', e.event_type, 'reason', $3::text,
                            'occurredAt', coalesce(e.payload->'occurredAt',
                                to_jsonb(to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')))))
               FROM outbox_events AS e
              WHERE e.id = p.id AND p.id = ({FIND})
             RETURNING p.last_error
         )
         INSERT INTO outbox_decisions (event_id, decision, actor, reason, last_error, stand_in_id)
         SELECT $1, 'DISCARDED', $2, $3, last_error, $4 FROM discarded RETURNING true"
    )))
    .bind(event_id)
    .bind(decision.actor)
    .bind(decision.reason)
    .bind(stand_in_id)
    .bind(stand_in_type);
    let decided: Vec<(bool,)> = by_index::fetch(conn, decided).await?;
    Ok((!decided.is_empty()).then_some(stand_in_id))
}

/// Returns whether this quarantined event was [given as bytes](crate::enqueue_record), or `None` if there is none.
pub async fn is_record(conn: &mut PgConnection, event_id: Uuid) -> Result<Option<bool>, Error> {
    let select = format!("SELECT payload IS NULL FROM outbox_events WHERE id = ({FIND})");
    let select = sqlx::query_as(AssertSqlSafe(select)).bind(event_id);
    let mut found: Vec<(bool,)> = by_index::fetch(conn, select).await?;
    Ok(found.pop().map(|(is_record,)| is_record))
}

/// Deletes a quarantined record that was given as bytes, and publishes nothing in its place. Returns false if there
/// is no such record. A reader that counts versions then sees a gap.
pub async fn discard_record(
    conn: &mut PgConnection,
    event_id: Uuid,
    decision: Justification<'_>,
) -> Result<bool, Error> {
    // The event goes too. A stored one counts as published, so its successor could overtake the copies of earlier ones.
    let decided = sqlx::query_as(AssertSqlSafe(format!(
        "WITH record AS (
             DELETE FROM outbox_events WHERE id = ({FIND}) AND payload IS NULL RETURNING id
         ), discarded AS (
             DELETE FROM outbox_pending WHERE id = (SELECT id FROM record) RETURNING last_error
         )
         INSERT INTO outbox_decisions (event_id, decision, actor, reason, last_error)
         SELECT $1, 'DISCARDED', $2, $3, last_error FROM discarded RETURNING true"
    )))
    .bind(event_id)
    .bind(decision.actor)
    .bind(decision.reason);
    let decided: Vec<(bool,)> = by_index::fetch(conn, decided).await?;
    Ok(!decided.is_empty())
}
