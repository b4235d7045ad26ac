//! Makes a participant safe against repeated commands, and against a command that
//! arrives after its undo.

use anyhow::{Result, bail};
use sqlx::{PgTransaction, query, query_scalar, types::Json};
use uuid::Uuid;

use crate::crash::crash_point;
use crate::step::{Outcome, Step};

/// Runs `work` for the first copy of a command. Later copies get its outcome.
pub async fn run(
    tx: &mut PgTransaction<'_>,
    saga: Uuid,
    step: Step,
    work: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<Outcome>,
) -> Result<Outcome> {
    let sql = "INSERT INTO guards (saga, step) VALUES ($1, $2)
               ON CONFLICT DO NOTHING";
    let insert = query(sql).bind(saga).bind(step.to_string());
    let is_repeat = insert.execute(&mut **tx).await?.rows_affected() == 0;
    if is_repeat {
        return stored_outcome(tx, saga, step).await;
    }

    // A refused step gets no undo, so nothing that it has written may remain.
    query("SAVEPOINT step").execute(&mut **tx).await?;
    let outcome = work(tx).await?;
    if let Outcome::Refused(_) = outcome {
        query("ROLLBACK TO step").execute(&mut **tx).await?;
    }

    let sql = "UPDATE guards SET outcome = $3 WHERE (saga, step) = ($1, $2)";
    let save = query(sql).bind(saga).bind(step.to_string()).bind(Json(outcome));
    save.execute(&mut **tx).await?;
    crash_point("guard.worked");
    Ok(outcome)
}

async fn stored_outcome(
    tx: &mut PgTransaction<'_>,
    saga: Uuid,
    step: Step,
) -> Result<Outcome> {
    let sql = "SELECT outcome FROM guards
                WHERE (saga, step) = ($1, $2) AND NOT undone";
    let read = query_scalar(sql).bind(saga).bind(step.to_string());
    match read.fetch_optional(&mut **tx).await? {
        Some(Json(outcome)) => Ok(outcome),
        None => bail!("{step} of {saga} is already undone"),
    }
}

/// Runs `reverse` once, and only if `step` has succeeded.
pub async fn undo(
    tx: &mut PgTransaction<'_>,
    saga: Uuid,
    step: Step,
    reverse: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<()>,
) -> Result<()> {
    // An undo that comes first leaves a tombstone in its command's place.
    let sql = "INSERT INTO guards (saga, step, undone) VALUES ($1, $2, true)
               ON CONFLICT (saga, step) DO UPDATE SET undone = true
               WHERE NOT guards.undone RETURNING outcome";
    let undo = query_scalar(sql).bind(saga).bind(step.to_string());
    let earlier: Option<Json<Outcome>> =
        undo.fetch_optional(&mut **tx).await?.flatten();

    if earlier == Some(Json(Outcome::Succeeded)) {
        reverse(tx).await?;
        crash_point("guard.reversed");
    }
    Ok(())
}
