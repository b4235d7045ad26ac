//! Finds a stored event by its id.

use sqlx::PgConnection;
use uuid::Uuid;

use crate::Error;

/// The clocks of a service and of its database are closer than this.
const CLOCK_SKEW_SECONDS: u64 = 10;
/// An event is stored within this time after its id was made. It ends the search for an id that no event has.
const STORED_WITHIN_SECONDS: u64 = 600;

/// An event that [`find_event`] has found.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredEvent {
    /// The event's body, as it is published. It is `null` for a [`NewRecord`](crate::NewRecord).
    pub payload: serde_json::Value,
    /// The headers that were enqueued with the event.
    pub headers: serde_json::Value,
}

/// Finds an event whose id is a `UUIDv7` that was created with it. Returns `None` for any other id.
///
/// No index leads from an event's id to its row. But the id contains its time, and rows are sorted by time: so the
/// first row of that time is found by bisection, and a few seconds of events are read. An event that was stored more
/// than ten minutes after its id was made is not found.
pub async fn find_event(conn: &mut PgConnection, id: Uuid) -> Result<Option<StoredEvent>, Error> {
    let Some((seconds, _)) = id.get_timestamp().map(|timestamp| timestamp.to_unix()) else {
        return Ok(None);
    };
    let row = sqlx::query_as(
        "WITH RECURSIVE search (seconds, low, high) AS (
             SELECT seconds, (SELECT min(id) FROM outbox_events), (SELECT max(id) FROM outbox_events)
               FROM unnest(ARRAY[$2, $3]) AS seconds
             UNION ALL
             SELECT seconds, CASE WHEN probe.is_earlier THEN probe.id + 1 ELSE low END,
                    CASE WHEN probe.is_earlier THEN high ELSE (low + high) / 2 END
               FROM search CROSS JOIN LATERAL (
                    SELECT id, extract(epoch FROM created_at) < seconds AS is_earlier FROM outbox_events
                     WHERE id >= (low + high) / 2 ORDER BY id LIMIT 1) AS probe
              WHERE low < high
         )
         SELECT coalesce(payload, 'null'), headers
           FROM (SELECT * FROM outbox_events
                  WHERE id BETWEEN (SELECT max(low) FROM search WHERE seconds = $2) AND (SELECT max(low) FROM search)
                  ORDER BY id LIMIT 50000) AS near
          WHERE near.event_id = $1 LIMIT 1",
    )
    .bind(id)
    .bind(seconds.saturating_sub(CLOCK_SKEW_SECONDS).cast_signed())
    .bind((seconds + STORED_WITHIN_SECONDS).cast_signed())
    .fetch_optional(conn)
    .await?;
    Ok(row.map(|(payload, headers)| StoredEvent { payload, headers }))
}
