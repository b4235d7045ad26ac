//! Publishes the outbox: each event at least once, and each aggregate's in order.

use std::time::Duration;

use anyhow::Result;
use sqlx::{PgPool, Row, query};
use tracing::{Instrument, info_span, warn};

use crate::polling::{Pass, backoff};
use crate::{crash::crash_point, outbox::Event, trace};

/// How long other relays leave a claimed event alone. A send ends sooner.
const LEASE: Duration = Duration::from_secs(15);

struct Claim {
    position: i64,
    attempts: i32,
    traceparent: String,
    event: Event,
}

/// Tries to publish one event. No transaction is open during `send`.
pub async fn pass<F>(db: &PgPool, send: impl FnOnce(Event) -> F) -> Result<Pass>
where
    F: Future<Output = Result<()>>,
{
    let Some(claim) = claim_next(db).await? else { return Ok(Pass::Idle) };
    let Claim { position, attempts, traceparent, event } = claim;
    crash_point("relay.taken");

    let aggregate = event.aggregate.clone();
    let span = trace::resume(&traceparent, info_span!("publish", event.name));
    let delivery = send(event).instrument(span).await;
    crash_point("relay.sent");

    match delivery {
        Ok(()) => delete(db, position).await?,
        Err(error) => {
            warn!(aggregate, "event not published, will retry: {error:#}");
            postpone(db, &aggregate, backoff(attempts)).await?;
        }
    }
    Ok(Pass::Worked)
}

async fn claim_next(db: &PgPool) -> Result<Option<Claim>> {
    // A claimed event stays in the table, so it holds back the later versions.
    let sql = "UPDATE outbox SET due_at = now() + $1, attempts = attempts + 1
                WHERE position = (
                      SELECT position FROM outbox AS event
                       WHERE due_at <= now()
                         AND version = (SELECT min(version) FROM outbox
                                         WHERE aggregate = event.aggregate)
                       ORDER BY due_at, position LIMIT 1 FOR UPDATE SKIP LOCKED)
               RETURNING *";
    let Some(row) = query(sql).bind(LEASE).fetch_optional(db).await? else {
        return Ok(None);
    };

    Ok(Some(Claim {
        position: row.try_get("position")?,
        attempts: row.try_get("attempts")?,
        traceparent: row.try_get("traceparent")?,
        event: Event {
            id: row.try_get("event_id")?,
            aggregate: row.try_get("aggregate")?,
            version: row.try_get("version")?,
            name: row.try_get("name")?,
            payload: row.try_get("payload")?,
        },
    }))
}

async fn delete(db: &PgPool, position: i64) -> Result<()> {
    let sql = "DELETE FROM outbox WHERE position = $1";
    query(sql).bind(position).execute(db).await?;
    Ok(())
}

/// Postpones the later versions too, or every poll would have to pass over them.
async fn postpone(db: &PgPool, aggregate: &str, pause: Duration) -> Result<()> {
    let sql = "UPDATE outbox SET due_at = now() + $2 WHERE aggregate = $1";
    query(sql).bind(aggregate).bind(pause).execute(db).await?;
    Ok(())
}
