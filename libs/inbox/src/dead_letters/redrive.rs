//! Processes a dead letter again, or gives it up.
//!
//! It is passed to the consumer's handler and not sent to its topic, which belongs to the producer and has
//! other readers. It keeps its id, so it has its effect once.

use std::time::Duration;

use sqlx::{PgExecutor, PgPool};
use tercet_crash_point::durable;
use tercet_error_chain::chain;

use super::query::find;
use crate::{Envelope, Error, HandleError, Handled, Handler};

/// An age up to which dead letters can be redriven with the default retentions: 14 days for the inbox, and
/// 7 for a topic.
pub const AGE_MAX: Duration = Duration::from_hours(6 * 24);

/// Of every entry in the log.
pub(super) const CRASH_POINT: &str = "inbox.redrive";

/// Who requests a redrive, and why. Both are stored in the log.
#[derive(Debug, Clone, Copy)]
pub struct OperatorAction<'a> {
    /// The operator or program that requests the redrive.
    pub actor: &'a str,
    /// The reason for the redrive.
    pub reason: &'a str,
}

/// The result of a redrive.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Redriven {
    /// The message was processed, now or by an earlier delivery.
    Done,
    /// The message is not meant for this consumer.
    Skipped,
    /// The message still can never be processed, for this reason. It stays a dead letter.
    Poison(String),
}

/// Passes dead letter `id` to `handler` again. Several processes may do so concurrently.
///
/// Returns an error if it was moved to the dead letters longer than `age_max` ago: an earlier delivery may
/// have been processed, and its inbox row deleted since. See [`purge`](crate::purge).
///
/// The request is logged before the attempt, and the result after it.
pub async fn redrive<H: Handler>(
    pool: &PgPool,
    handler: &H,
    id: i64,
    age_max: Duration,
    action: OperatorAction<'_>,
) -> Result<Redriven, Error> {
    let envelope = read_if_recent(pool, id, age_max).await?;
    log(pool, id, "REDRIVE", action.actor, action.reason).await?;
    log_result(pool, id, action.actor, handler.handle(envelope).await).await
}

/// Gives dead letter `id` up, so that it no longer counts. Its content stays, and it can still be redriven.
///
/// Does nothing if it is closed already, or does not exist.
pub async fn discard(
    database: impl PgExecutor<'_>,
    id: i64,
    action: OperatorAction<'_>,
) -> Result<(), Error> {
    // The log's schema has no entry for it. A redrive's SKIPPED has no detail.
    let discard = sqlx::query(
        "WITH closed AS (UPDATE dead_letters SET redriven_at = now() WHERE id = $1 AND redriven_at IS NULL RETURNING id)
         INSERT INTO dead_letter_log (dead_letter_id, entry, actor, detail)
         SELECT id, 'SKIPPED', $2, coalesce(nullif($3, ''), 'no reason') FROM closed",
    );
    let discard = discard.bind(id).bind(action.actor).bind(action.reason);
    durable(CRASH_POINT, discard.execute(database)).await?;
    Ok(())
}

pub(super) async fn read_if_recent(
    pool: &PgPool,
    id: i64,
    age_max: Duration,
) -> Result<Envelope, Error> {
    let mut conn = pool.acquire().await?;
    let letter = find(&mut conn, id).await?;
    let letter = letter.ok_or(Error::NoDeadLetter { id })?;
    let is_recent: bool = sqlx::query_scalar("SELECT $1 > now() - make_interval(secs => $2)")
        .bind(letter.parked_at)
        .bind(age_max.as_secs_f64())
        .fetch_one(&mut *conn)
        .await?;
    if !is_recent {
        return Err(Error::DeadLetterTooOld { id, age_max });
    }
    Ok(letter.envelope)
}

pub(super) async fn log_result(
    pool: &PgPool,
    id: i64,
    actor: &str,
    handled: Result<Handled, HandleError>,
) -> Result<Redriven, Error> {
    let (entry, detail, result) = match handled {
        Ok(Handled::Done) => ("DONE", String::new(), Ok(Redriven::Done)),
        Ok(Handled::Skipped) => ("SKIPPED", String::new(), Ok(Redriven::Skipped)),
        Err(HandleError::Poison(error)) => {
            let reason = chain(error.as_ref());
            ("POISON", reason.clone(), Ok(Redriven::Poison(reason)))
        }
        Err(HandleError::Transient(source)) => {
            let reason = chain(source.as_ref());
            ("FAILED", reason, Err(Error::NotRedriven { id, source }))
        }
    };
    log(pool, id, entry, actor, &detail).await?;
    result
}

/// Adds an entry to the log, and flags the dead letter as redriven if it was processed.
pub(super) async fn log(
    database: impl PgExecutor<'_>,
    id: i64,
    entry: &str,
    actor: &str,
    detail: &str,
) -> Result<(), Error> {
    let log = sqlx::query(
        "WITH closed AS (
             UPDATE dead_letters SET redriven_at = now()
              WHERE id = $1 AND $2 IN ('DONE', 'SKIPPED') AND redriven_at IS NULL
         )
         INSERT INTO dead_letter_log (dead_letter_id, entry, actor, detail) VALUES ($1, $2, $3, $4)",
    )
    .bind(id)
    .bind(entry)
    .bind(actor)
    .bind(detail.replace('\0', "\u{fffd}"))
    .execute(database);
    durable(CRASH_POINT, log).await?;
    Ok(())
}
