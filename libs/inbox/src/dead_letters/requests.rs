//! Redrives for a program that does not have the handler: it stores a request, and the consumer runs it.
//!
//! A request is an entry `REDRIVE` whose detail begins with [`PREFIX`], so it needs no table or grant of its own. It is
//! open until the next `REDRIVE` without the prefix. The consumer commits that one before it calls the handler, so a
//! message that crashes the process does so once, and stays a dead letter.

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::durable;

use super::redrive::{CRASH_POINT, OperatorAction, Redriven, log, log_result, read_if_recent};
use crate::{ConsumerOptions, Envelope, Error, HandleError, Handled};

const PREFIX: &str = "[request to the consumer] ";

/// A stored request for a redrive.
#[derive(Debug, Clone, Copy)]
pub struct RedriveRequest {
    id: i64,
    seq: i64,
}

/// Requests one attempt at dead letter `id` from the [`Consumer`](crate::Consumer) that stored it. A running one
/// finds the request within about ten seconds, a stopped one at its start. It refuses a dead letter that is older
/// than its [`redrive_age_max`](ConsumerOptions::redrive_age_max).
pub async fn request_redrive(
    conn: &mut PgConnection,
    id: i64,
    action: OperatorAction<'_>,
) -> Result<RedriveRequest, Error> {
    let seq: Option<i64> = sqlx::query_scalar(
        "INSERT INTO dead_letter_log (dead_letter_id, entry, actor, detail)
         SELECT id, 'REDRIVE', $2, $3 FROM dead_letters WHERE id = $1 RETURNING seq",
    )
    .bind(id)
    .bind(action.actor)
    .bind(format!("{PREFIX}{}", action.reason))
    .fetch_optional(conn)
    .await?;
    let seq = seq.ok_or(Error::NoDeadLetter { id })?;
    Ok(RedriveRequest { id, seq })
}

impl RedriveRequest {
    /// Returns the result of the attempt, or `None` until it has ended. It stays `None` if the consumer crashed in the
    /// attempt. Returns [`Error::NotRedriven`] if the attempt failed or the dead letter is too old.
    pub async fn result(self, conn: &mut PgConnection) -> Result<Option<Redriven>, Error> {
        // A success counts whenever it happened, but a failure only if its attempt began after the request.
        let found: Option<(String, String)> = sqlx::query_as(
            "SELECT entry, detail FROM dead_letter_log
              WHERE dead_letter_id = $1 AND entry <> 'REDRIVE'
                AND (entry IN ('DONE', 'SKIPPED') OR seq > (
                     SELECT min(seq) FROM dead_letter_log
                      WHERE dead_letter_id = $1 AND seq > $2
                        AND entry = 'REDRIVE' AND NOT starts_with(detail, $3)))
              ORDER BY entry IN ('DONE', 'SKIPPED') DESC, seq LIMIT 1",
        )
        .bind(self.id)
        .bind(self.seq)
        .bind(PREFIX)
        .fetch_optional(conn)
        .await?;
        let result = found.map(|(entry, detail)| match entry.as_str() {
            "DONE" => Ok(Redriven::Done),
            "SKIPPED" => Ok(Redriven::Skipped),
            "POISON" => Ok(Redriven::Poison(detail)),
            _ => Err(Error::NotRedriven {
                id: self.id,
                source: detail.into(),
            }),
        });
        result.transpose()
    }
}

/// The dead letters of `consumer` that have an open request, in the order of the requests.
pub(crate) async fn requested(pool: &PgPool, consumer: &str) -> Result<Vec<i64>, Error> {
    let ids = sqlx::query_scalar(
        "SELECT d.id FROM dead_letter_log AS r JOIN dead_letters AS d ON d.id = r.dead_letter_id
          WHERE r.entry = 'REDRIVE' AND starts_with(r.detail, $2)
            AND d.consumer = $1 AND d.redriven_at IS NULL
            AND NOT EXISTS (SELECT FROM dead_letter_log
                             WHERE dead_letter_id = r.dead_letter_id AND seq > r.seq AND entry = 'REDRIVE')
          ORDER BY r.seq LIMIT 10000",
    );
    Ok(ids.bind(consumer).bind(PREFIX).fetch_all(pool).await?)
}

/// Runs the request for dead letter `id`, unless another member of the group has claimed it.
pub(crate) async fn redrive_requested<F: Future<Output = Result<Handled, HandleError>>>(
    pool: &PgPool,
    options: &ConsumerOptions,
    id: i64,
    handle: impl FnOnce(Envelope) -> F,
) -> Result<(), Error> {
    let Some(actor) = claim(pool, id, &options.instance_id).await? else {
        return Ok(());
    };
    let age_max = options.redrive_age_max.min(options.keep);
    let result = match read_if_recent(pool, id, age_max).await {
        Ok(envelope) => handle(envelope).await,
        Err(error) => Err(HandleError::Transient(error.into())),
    };
    log_result(pool, id, &actor, result).await.map(drop)
}

/// Closes the open request, if there is one, and returns its actor.
async fn claim(pool: &PgPool, id: i64, instance: &str) -> Result<Option<String>, Error> {
    let mut tx = pool.begin().await?;
    // A statement of its own, so that the next one sees the claim that this one has waited for.
    let lock = sqlx::query("SELECT FROM dead_letters WHERE id = $1 FOR UPDATE");
    lock.bind(id).execute(&mut *tx).await?;
    let actor: Option<String> = sqlx::query_scalar(
        "SELECT actor FROM (SELECT actor, detail FROM dead_letter_log
                             WHERE dead_letter_id = $1 AND entry = 'REDRIVE' ORDER BY seq DESC LIMIT 1) AS latest
          WHERE starts_with(detail, $2)",
    )
    .bind(id)
    .bind(PREFIX)
    .fetch_optional(&mut *tx)
    .await?;
    if let Some(actor) = &actor {
        let detail = format!("started by {instance}");
        log(&mut *tx, id, "REDRIVE", actor, &detail).await?;
    }
    durable(CRASH_POINT, tx.commit()).await?;
    Ok(actor)
}
