//! Former names, for programs that were written for an earlier release.

use sqlx::PgConnection;

pub use crate::quarantine::Justification as Decision;
use crate::{
    Error, by_index,
    republish::{Batch, remove_purged},
};

/// The result of [`queue_batch`], as row numbers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Queued {
    /// The events that are pending again, or in the log for Debezium.
    pub events: Vec<i64>,
    /// First events whose aggregates have a pending one, which could overtake them. Queue them later.
    pub busy: Vec<i64>,
    /// First events whose aggregates have a quarantined one.
    pub blocked: Vec<i64>,
}

/// Makes each of the events `firsts` pending again, together with all later ones of its aggregate. A discarded event
/// is replaced by its stand-in again, whose type is `stand_in_type`.
pub async fn queue_batch(
    conn: &mut PgConnection,
    firsts: &[i64],
    stand_in_type: &str,
) -> Result<Queued, Error> {
    let mut batch = Batch::new(firsts.to_vec());
    batch.queue(conn, Some(stand_in_type)).await?;
    let events = sqlx::query_as(
        "SELECT e.id FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[]) AS a (kind, id, low, high),
                LATERAL (SELECT id FROM outbox_events
                          WHERE (aggregate_type, aggregate_id) = (a.kind, a.id)
                            AND aggregate_version BETWEEN a.low AND a.high ORDER BY aggregate_version) AS e",
    )
    .bind(batch.unpublished.aggregate_types)
    .bind(batch.unpublished.aggregate_ids)
    .bind(batch.unpublished.lows)
    .bind(batch.unpublished.highs);
    let events: Vec<(i64,)> = by_index::fetch(conn, events).await?;
    Ok(Queued {
        events: events.into_iter().map(|(id,)| id).collect(),
        busy: batch.busy,
        blocked: batch.blocked,
    })
}

/// How many of the queued `events` are still to be published, and how many wait for a quarantined one or are.
///
/// Also removes pending rows whose event retention deleted while they were queued: they would block their aggregates.
pub async fn unpublished(conn: &mut PgConnection, events: &[i64]) -> Result<(i64, i64), Error> {
    remove_purged(conn).await?;
    let count = sqlx::query_as(
        "SELECT count(*) FILTER (WHERE NOT is_blocked), count(*) FILTER (WHERE is_blocked)
         FROM (SELECT EXISTS (SELECT FROM outbox_pending AS q
                              WHERE (q.aggregate_type, q.aggregate_id) = (p.aggregate_type, p.aggregate_id)
                                AND q.quarantined_at IS NOT NULL) AS is_blocked
               FROM outbox_pending AS p WHERE id = ANY ($1)) AS pending",
    );
    Ok(count.bind(events).fetch_one(conn).await?)
}
