//! This module lets operators publish stored events again, after the broker has lost them.
//!
//! The events become pending again, so the running relays publish them with their ids and in order. The caller first
//! runs [`remove_purged`]. It then walks through the table with [`next_batch`], and repeats [`Batch::advance`] until
//! each batch is done. That bounds the number of aggregates in front of new events.

use sqlx::{FromRow, PgConnection, Row as _, postgres::PgRow};
use time::OffsetDateTime;

use crate::{Error, by_index};

/// A summary of the stored events of a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stored {
    /// The number of events in the period.
    pub events: i64,
    /// The time at which the oldest event was written, if there is one.
    pub oldest: Option<OffsetDateTime>,
    /// The lowest row number of the events, or 0 if there are none.
    pub first_row: i64,
    /// The highest row number of the events, or 0 if there are none.
    pub last_row: i64,
}

/// [`count`] reads its one row into this type, which keeps `FromRow` out of the public API of [`Stored`].
struct StoredRow(Stored);

impl FromRow<'_, PgRow> for StoredRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self(Stored {
            events: row.try_get(0)?,
            oldest: row.try_get(1)?,
            first_row: row.try_get(2)?,
            last_row: row.try_get(3)?,
        }))
    }
}

/// Counts the events that were written at `since` or later.
pub async fn count(conn: &mut PgConnection, since: OffsetDateTime) -> Result<Stored, Error> {
    let count = sqlx::query_as(
        "SELECT count(*), min(created_at), coalesce(min(id), 0), coalesce(max(id), 0)
           FROM outbox_events WHERE created_at >= $1",
    )
    .bind(since);
    let counted: Option<StoredRow> = by_index::fetch_long(conn, count).await?.pop();
    let StoredRow(stored) = counted.ok_or(sqlx::Error::RowNotFound)?;
    Ok(stored)
}

/// Reads up to `size` events since `since` whose row numbers are in `rows`. Returns the last row number, and those of
/// the events that are their aggregate's first since that time. Returns `None` if no event is left.
///
/// An event is compared only with its predecessor. So if the clock was set back across `since`, an aggregate can have
/// two first events, and the events from the second on may be published twice.
pub async fn next_batch(
    conn: &mut PgConnection,
    since: OffsetDateTime,
    rows: std::ops::RangeInclusive<i64>,
    size: u32,
) -> Result<Option<(i64, Vec<i64>)>, Error> {
    next_batch_after(conn, since, 0, rows, size).await
}

/// Does what [`next_batch`] does, for a period that begins after the row number `after`.
pub(crate) async fn next_batch_after(
    conn: &mut PgConnection,
    since: OffsetDateTime,
    after: i64,
    rows: std::ops::RangeInclusive<i64>,
    size: u32,
) -> Result<Option<(i64, Vec<i64>)>, Error> {
    let batch = sqlx::query_as(
        "SELECT id, coalesce((SELECT created_at < $1 OR id <= $5 FROM outbox_events AS earlier
                               WHERE (earlier.aggregate_type, earlier.aggregate_id) = (e.aggregate_type, e.aggregate_id)
                                 AND earlier.aggregate_version < e.aggregate_version
                               ORDER BY earlier.aggregate_version DESC LIMIT 1), true)
           FROM outbox_events AS e WHERE id BETWEEN $2 AND $3 AND created_at >= $1 ORDER BY id LIMIT $4",
    )
    .bind(since)
    .bind(rows.start())
    .bind(rows.end())
    .bind(i64::from(size))
    .bind(after);
    let batch: Vec<(i64, bool)> = by_index::fetch_long(conn, batch).await?;
    let firsts = batch.iter().filter(|(_, is_first)| *is_first);
    let firsts = firsts.map(|(id, _)| *id).collect();
    Ok(batch.last().map(|(last, _)| (*last, firsts)))
}

/// Removes pending rows whose event retention deleted while they were queued: they would block their aggregates. An
/// interrupted run can leave such rows. Reads all pending rows once.
pub async fn remove_purged(conn: &mut PgConnection) -> Result<(), Error> {
    let remove = sqlx::query_as(
        "DELETE FROM outbox_pending AS p WHERE (SELECT id FROM outbox_events AS e WHERE e.id = p.id) IS NULL",
    );
    by_index::fetch_long::<()>(conn, remove).await?;
    Ok(())
}

/// All events of an aggregate are queued in one statement, because a new event could be published between two parts.
/// Returns one row for each aggregate. `outbox_decisions` has no index on `event_id`, so it is read once, into a map.
const QUEUE: &str = "
    WITH first AS MATERIALIZED (
        SELECT DISTINCT ON (aggregate_type, aggregate_id) e.*,
               (SELECT quarantined_at IS NOT NULL FROM outbox_pending AS p
                 WHERE (p.aggregate_type, p.aggregate_id) = (e.aggregate_type, e.aggregate_id)
                 ORDER BY p.aggregate_version LIMIT 1) AS is_blocked
          FROM unnest($1::bigint[]) AS given (id),
               LATERAL (SELECT id, aggregate_type, aggregate_id, aggregate_version FROM outbox_events
                         WHERE id = given.id LIMIT 1) AS e
         ORDER BY aggregate_type, aggregate_id, aggregate_version
    ), chosen AS MATERIALIZED (
        SELECT first.id AS first_id, e.*
          FROM first, LATERAL (
               SELECT id, aggregate_type, aggregate_id, aggregate_version,
                      (SELECT jsonb_object_agg(event_id, id ORDER BY id) FROM outbox_decisions
                        WHERE stand_in_id IS NOT NULL) ->> event_id::text AS decision_id
                 FROM outbox_events
                WHERE (aggregate_type, aggregate_id) = (first.aggregate_type, first.aggregate_id)
                  AND aggregate_version >= first.aggregate_version ORDER BY aggregate_version) AS e
         WHERE is_blocked IS NULL
    ), queued AS (
        INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version, stand_in)
        SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version,
               CASE WHEN decision_id IS NOT NULL THEN (
                   SELECT jsonb_build_object(
                              'event_id', d.stand_in_id, 'event_type', $2::text,
                              'payload', jsonb_build_object('eventId', e.event_id, 'eventType', e.event_type,
                                                            'reason', d.reason, 'occurredAt', coalesce(e.payload->'occurredAt',
                                                                to_jsonb(to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')))))
                     FROM outbox_decisions AS d, outbox_events AS e
                    WHERE d.id = decision_id::bigint AND e.id = chosen.id) END
          FROM chosen WHERE decision_id IS NULL OR $2::text IS NOT NULL ORDER BY id ON CONFLICT DO NOTHING
    )
    SELECT first_id, NULL::boolean, count(*), aggregate_type, aggregate_id, min(aggregate_version), max(aggregate_version)
      FROM chosen GROUP BY first_id, aggregate_type, aggregate_id
    UNION ALL
    SELECT id, is_blocked, 0, aggregate_type, aggregate_id, 0, 0 FROM first WHERE is_blocked IS NOT NULL";

/// [`QUEUE`] returns one such row for each aggregate.
struct QueueRow {
    /// The row number of the aggregate's first event to publish again.
    first: i64,
    state: QueueState,
    /// The number of events that were queued, which is 0 for a blocked or busy aggregate.
    events: i64,
    /// The versions that were queued. They mean nothing for a blocked or busy aggregate.
    range: VersionRange,
}

/// [`QUEUE`] queues an aggregate's events only if none of them is pending.
enum QueueState {
    /// The aggregate had no pending event, so its events are queued now.
    Queued,
    /// The aggregate has a pending event, which could overtake the queued ones. A later call tries again.
    Busy,
    /// The aggregate's lowest pending event is quarantined, so its events are left out.
    Blocked,
}

impl FromRow<'_, PgRow> for QueueRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        // The column says whether the lowest pending event is quarantined. It is null if no event is pending.
        let state = match row.try_get::<Option<bool>, _>(1)? {
            None => QueueState::Queued,
            Some(false) => QueueState::Busy,
            Some(true) => QueueState::Blocked,
        };
        Ok(Self {
            first: row.try_get(0)?,
            state,
            events: row.try_get(2)?,
            range: VersionRange {
                aggregate_type: row.try_get(3)?,
                aggregate_id: row.try_get(4)?,
                low: row.try_get(5)?,
                high: row.try_get(6)?,
            },
        })
    }
}

/// Reads the lowest pending version of each range. If that is quarantined, counts the events that are left.
const POLL: &str = "
    SELECT a.kind, a.id, lowest.aggregate_version, a.high,
           (SELECT id FROM outbox_events WHERE id = lowest.id) IS NULL,
           CASE WHEN lowest.quarantined_at IS NOT NULL THEN (
               SELECT count(*) FROM outbox_pending
                WHERE (aggregate_type, aggregate_id) = (a.kind, a.id) AND aggregate_version BETWEEN a.low AND a.high) END
      FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[]) AS a (kind, id, low, high),
           LATERAL (SELECT id, aggregate_version, quarantined_at FROM outbox_pending
                     WHERE (aggregate_type, aggregate_id) = (a.kind, a.id) AND aggregate_version BETWEEN a.low AND a.high
                     ORDER BY aggregate_version LIMIT 1) AS lowest";

/// [`POLL`] returns one such row for each range that still has a pending event.
struct PollRow {
    /// The part of the range that is not published yet.
    range: VersionRange,
    /// Whether retention has deleted the event of the lowest pending version.
    is_purged: bool,
    /// The number of pending events in the range, if the lowest of them is quarantined.
    left_out: Option<i64>,
}

impl FromRow<'_, PgRow> for PollRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            range: VersionRange {
                aggregate_type: row.try_get(0)?,
                aggregate_id: row.try_get(1)?,
                low: row.try_get(2)?,
                high: row.try_get(3)?,
            },
            is_purged: row.try_get(4)?,
            left_out: row.try_get(5)?,
        })
    }
}

/// A range holds the versions of one aggregate from `low` to `high`, both included.
struct VersionRange {
    aggregate_type: String,
    aggregate_id: String,
    low: i64,
    high: i64,
}

/// Holds [`VersionRange`]s as columns, which is the form that `unnest` takes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Ranges {
    pub(crate) aggregate_types: Vec<String>,
    pub(crate) aggregate_ids: Vec<String>,
    pub(crate) lows: Vec<i64>,
    pub(crate) highs: Vec<i64>,
}

impl Ranges {
    fn push(&mut self, range: VersionRange) {
        self.aggregate_types.push(range.aggregate_type);
        self.aggregate_ids.push(range.aggregate_id);
        self.lows.push(range.low);
        self.highs.push(range.high);
    }

    fn is_empty(&self) -> bool {
        self.aggregate_ids.is_empty()
    }
}

/// A batch holds aggregates that are being published again. Its size does not depend on the number of their events.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Batch {
    /// These first events are not queued yet, because a pending event of their aggregate could overtake them.
    pub(crate) busy: Vec<i64>,
    /// These first events are not queued, because their aggregates wait for a quarantined event.
    pub(crate) blocked: Vec<i64>,
    pub(crate) unpublished: Ranges,
    queued: i64,
    /// This many queued events were quarantined, or wait for one that was.
    left_out: i64,
}

impl Batch {
    /// Creates a batch of the events `firsts`, which [`next_batch`] has returned, each with all later ones of its
    /// aggregate.
    pub fn new(firsts: Vec<i64>) -> Self {
        Self {
            busy: firsts,
            ..Self::default()
        }
    }

    /// Queues the aggregates that have no pending event, and checks how far the relays are. Returns whether anything
    /// has changed. A discarded event is replaced by its stand-in again, whose type is `stand_in_type`.
    pub async fn advance(
        &mut self,
        conn: &mut PgConnection,
        stand_in_type: &str,
    ) -> Result<bool, Error> {
        let busy = self.busy.len();
        if busy > 0 {
            self.queue(conn, Some(stand_in_type)).await?;
        }
        Ok(self.poll(conn).await? || self.busy.len() < busy)
    }

    /// Returns whether each event is published, in the log for Debezium, or left out.
    pub fn is_done(&self) -> bool {
        self.busy.is_empty() && self.unpublished.is_empty()
    }

    /// Returns whether events were left out because their aggregates have a quarantined one.
    pub fn is_blocked(&self) -> bool {
        !self.blocked.is_empty() || self.left_out > 0
    }

    /// Returns the number of events that were published again, once the batch is done.
    pub fn republished(&self) -> i64 {
        self.queued - self.left_out
    }

    /// Queues the busy aggregates that have no pending event now. Without a `stand_in_type`, discarded events are left
    /// out.
    pub(crate) async fn queue(
        &mut self,
        conn: &mut PgConnection,
        stand_in_type: Option<&str>,
    ) -> Result<(), Error> {
        let queue = sqlx::query_as(QUEUE).bind(&self.busy).bind(stand_in_type);
        let rows: Vec<QueueRow> = by_index::fetch_long(conn, queue).await?;
        self.busy.clear();
        for row in rows {
            self.queued += row.events;
            match row.state {
                QueueState::Blocked => self.blocked.push(row.first),
                QueueState::Busy => self.busy.push(row.first),
                QueueState::Queued => self.unpublished.push(row.range),
            }
        }
        Ok(())
    }

    /// Shrinks the unpublished ranges to what is still pending. Returns whether any of them has changed.
    async fn poll(&mut self, conn: &mut PgConnection) -> Result<bool, Error> {
        let poll = sqlx::query_as(POLL)
            .bind(&self.unpublished.aggregate_types)
            .bind(&self.unpublished.aggregate_ids)
            .bind(&self.unpublished.lows)
            .bind(&self.unpublished.highs);
        let rows: Vec<PollRow> = by_index::fetch_long(conn, poll).await?;
        let before = std::mem::take(&mut self.unpublished);
        let mut has_purged = false;
        for row in rows {
            has_purged |= row.is_purged;
            match row.left_out {
                Some(events) => self.left_out += events,
                None => self.unpublished.push(row.range),
            }
        }
        if has_purged {
            remove_purged(conn).await?;
        }
        Ok(self.unpublished != before)
    }
}
