//! Steps that their sagas have left without an outcome or an undo, as after an operator's skip.
//!
//! Such a command may still wait, and would take a decision that no saga reads, or make an outside call. So the saga's
//! transaction stores a row, and [a task](crate::waits) copies it to a participant that is another service. The saga
//! does not wait for that, because operators must be able to close sagas whose participant is gone.
//!
//! That participant may come back, or may only have been cut off, and still have the call in its queue. So the task
//! reports every second, also if there is nothing new, and a queued call begins only shortly after a complete report.

use sqlx::{PgExecutor, PgPool};
use tercet_crash_point::durable;
use tercet_saga::RETRY_INFIX;
use uuid::Uuid;

/// `untold` is this service with their participant, also a local one, which may become a service.
pub(crate) async fn store(
    db: impl PgExecutor<'_>,
    saga_ids: &[Uuid],
    steps: &[&str],
    untold: Option<(&str, &str)>,
) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO tercet_abandoned SELECT *, $3, $4 FROM unnest($1::uuid[], $2::text[]) ON CONFLICT DO NOTHING",
    );
    let (orchestrator, participant) = untold.unzip();
    let insert = insert.bind(saga_ids).bind(steps);
    let insert = insert.bind(participant).bind(orchestrator);
    insert.execute(db).await.map(drop)
}

/// Records that `participant` has all the abandoned steps of `orchestrator`.
///
/// In a long outage, the retention may have deleted some. So its calls then leave the queue, and live sagas send theirs again.
pub(crate) async fn set_reported(
    pool: &PgPool,
    participant: &str,
    orchestrator: &str,
) -> sqlx::Result<()> {
    let upsert = sqlx::query(
        "WITH forgotten AS (
             DELETE FROM tercet_queued_calls WHERE orchestrator = $2 AND split_part(handler, '/', 1) = $1 AND EXISTS (
                    SELECT FROM tercet_orchestrators WHERE (participant, name) = ($1, $2) AND reported_at < now() - interval '1 hour'))
         INSERT INTO tercet_orchestrators VALUES ($1, $2, now())
             ON CONFLICT (participant, name) DO UPDATE SET reported_at = now()",
    );
    let upsert = upsert.bind(participant).bind(orchestrator);
    durable("abandoned.reported", upsert.execute(pool))
        .await
        .map(drop)
}

/// `step` may be that of an operator's retry.
pub(crate) async fn exists(
    db: impl PgExecutor<'_>,
    saga_id: Uuid,
    step: &str,
) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM tercet_abandoned WHERE (saga_id, step) = ($1, split_part($2, $3, 1)))",
    );
    let query = query.bind(saga_id).bind(step).bind(RETRY_INFIX);
    query.fetch_one(db).await
}

pub(crate) async fn untold(
    pool: &PgPool,
    participant: &str,
    orchestrator: &str,
    kinds: &[&str],
    limit: i32,
) -> sqlx::Result<Vec<(Uuid, String)>> {
    let query = sqlx::query_as(
        "SELECT saga_id, step FROM tercet_abandoned
          WHERE untold = $1 AND (orchestrator = $4 OR (SELECT kind FROM sagas WHERE id = saga_id) = ANY ($2))
          ORDER BY saga_id, step LIMIT $3",
    );
    query
        .bind(participant)
        .bind(kinds)
        .bind(limit)
        .bind(orchestrator)
        .fetch_all(pool)
        .await
}

pub(crate) async fn set_told(pool: &PgPool, steps: Vec<(Uuid, String)>) -> sqlx::Result<()> {
    let (saga_ids, steps): (Vec<_>, Vec<_>) = steps.into_iter().unzip();
    let update = sqlx::query(
        "UPDATE tercet_abandoned SET untold = NULL WHERE (saga_id, step) IN (SELECT * FROM unnest($1::uuid[], $2::text[]))",
    );
    let update = update.bind(saga_ids).bind(steps);
    durable("abandoned.told", update.execute(pool))
        .await
        .map(drop)
}
