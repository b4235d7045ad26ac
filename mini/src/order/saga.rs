//! Runs the plan. A saga is a row with a timer, which sends the outstanding command
//! until a reply moves the row on. That is also all the recovery after a crash.

use std::time::Duration;

use anyhow::Result;
use serde_json::Value;
use sqlx::{PgPool, PgTransaction, Row, query, query_as};
use tracing::{Instrument, error, info, info_span, warn};
use uuid::Uuid;

use super::plan::{self, End, State};
use crate::polling::{Pass, backoff};
use crate::step::{Outcome, Reason, Reply, Step};
use crate::{crash::crash_point, trace};

/// How long a step may stay without an outcome.
const BUDGET: Duration = Duration::from_mins(5);

/// How long an acknowledged command is not repeated. Its reply is on the way, and
/// each repeat would add one more to a queue that is already late.
const WAIT_FOR_REPLY: Duration = Duration::from_mins(1);

/// The participants must be able to serve so many sagas well within a budget.
const RUNNING_MAX: i64 = 50;

pub struct Command {
    pub saga: Uuid,
    pub step: Step,
    pub data: Value,
}

struct Timer {
    command: Command,
    traceparent: String,
    attempts: i32,
    is_overdue: bool,
}

pub struct Progress {
    /// As it is stored, because it may be a step that this program lacks.
    pub state: String,
    pub is_stuck: bool,
    pub reason: Option<String>,
}

/// Saves a new saga, which waits for its admission.
pub async fn start(
    tx: &mut PgTransaction<'_>,
    id: Uuid,
    data: &Value,
) -> Result<()> {
    let sql = "INSERT INTO sagas (id, data, traceparent, state)
               VALUES ($1, $2, $3, $4)";
    query(sql)
        .bind(id)
        .bind(data)
        .bind(trace::current())
        .bind(plan::FIRST.to_string())
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Fires one timer: sends the saga's command, or gives its step up.
pub async fn pass<F>(db: &PgPool, send: impl FnOnce(Command) -> F) -> Result<Pass>
where
    F: Future<Output = Result<()>>,
{
    admit_next(db).await?;

    let mut tx = db.begin().await?;
    let Some(timer) = lock_due_timer(&mut tx).await? else {
        tx.commit().await?;
        return Ok(Pass::Idle);
    };
    let Command { saga, step, .. } = timer.command;

    if timer.is_overdue {
        if let Some(undo) = plan::undo_of(step) {
            warn!(%saga, %step, "step timed out, undoing it");
            enter(&mut tx, saga, State::At(undo), Some(Reason::TimedOut)).await?;
            tx.commit().await?;
            return Ok(Pass::Worked);
        }
        error!(%saga, %step, "saga is STUCK: check the step's participant");
    }

    // The retry is saved before the attempt, so no lock is held during the call.
    schedule_retry(&mut tx, &timer).await?;
    tx.commit().await?;
    crash_point("saga.taken");

    // A call that fails may still have been executed, so it decides nothing.
    let span = trace::resume(&timer.traceparent, info_span!("send", %saga, %step));
    let ack = send(timer.command).instrument(span).await;
    crash_point("saga.sent");

    match ack {
        Ok(()) => wait_for_reply(db, saga, step).await?,
        Err(error) => {
            warn!(%saga, %step, "command not acknowledged, will retry: {error:#}");
        }
    }
    Ok(Pass::Worked)
}

/// In a sale, orders wait here, where they hold no stock and use up no budget.
/// Concurrent passes can each exceed the limit by one, which does no harm.
async fn admit_next(db: &PgPool) -> Result<()> {
    // With an order and a limit, the count uses the index even without statistics.
    let sql = "UPDATE sagas SET since = now(), due_at = now()
                WHERE $1 > (SELECT count(*) FROM (
                            SELECT FROM sagas WHERE due_at IS NOT NULL AND NOT stuck
                             ORDER BY due_at LIMIT $1) AS running)
                  AND id = (SELECT id FROM sagas WHERE since IS NULL
                             ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)";
    query(sql).bind(RUNNING_MAX).execute(db).await?;
    Ok(())
}

async fn lock_due_timer(tx: &mut PgTransaction<'_>) -> Result<Option<Timer>> {
    let sql = "SELECT id, state, data, traceparent, attempts,
                      attempts > 0 AND since < now() - $1 AS is_overdue
                 FROM sagas WHERE due_at <= now()
                ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED";
    let Some(row) = query(sql).bind(BUDGET).fetch_optional(&mut **tx).await? else {
        return Ok(None);
    };

    let saga = row.try_get("id")?;
    let Some(State::At(step)) = State::parse(row.try_get("state")?) else {
        mark_stuck(tx, saga).await?;
        return Ok(None);
    };
    Ok(Some(Timer {
        command: Command { saga, step, data: row.try_get("data")? },
        traceparent: row.try_get("traceparent")?,
        attempts: row.try_get("attempts")?,
        is_overdue: row.try_get("is_overdue")?,
    }))
}

/// After a rollback, a saga can be at a step that only the newer program has. If
/// its timer stayed the first one, it would hold up all others.
async fn mark_stuck(tx: &mut PgTransaction<'_>, saga: Uuid) -> Result<()> {
    error!(%saga, "saga is STUCK: deploy the program that has its step");
    let sql = "UPDATE sagas SET stuck = true, due_at = now() + interval '1 minute'
                WHERE id = $1";
    query(sql).bind(saga).execute(&mut **tx).await?;
    Ok(())
}

async fn schedule_retry(tx: &mut PgTransaction<'_>, timer: &Timer) -> Result<()> {
    let attempts = timer.attempts + 1;
    let sql = "UPDATE sagas SET attempts = $2, due_at = now() + $3, stuck = $4
                WHERE id = $1";
    query(sql)
        .bind(timer.command.saga)
        .bind(attempts)
        .bind(backoff(attempts))
        .bind(timer.is_overdue)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Changes nothing if the reply has overtaken the ack, and has moved the saga on.
async fn wait_for_reply(db: &PgPool, saga: Uuid, step: Step) -> Result<()> {
    let sql = "UPDATE sagas SET due_at = now() + $3 WHERE (id, state) = ($1, $2)";
    let update = query(sql).bind(saga).bind(step.to_string()).bind(WAIT_FOR_REPLY);
    update.execute(db).await?;
    Ok(())
}

/// Moves a saga on. Returns its end, if this reply has ended it.
pub async fn apply(
    tx: &mut PgTransaction<'_>,
    reply: Reply,
) -> Result<Option<End>> {
    // A late or repeated reply finds the saga at another step, and is ignored.
    let sql = "SELECT FROM sagas WHERE id = $1 AND state = $2 FOR UPDATE";
    let lock = query(sql).bind(reply.saga).bind(reply.step.to_string());
    let is_awaited = lock.fetch_optional(&mut **tx).await?.is_some();

    if is_awaited && let Some(next) = plan::after(reply.step, reply.outcome) {
        let reason = match reply.outcome {
            Outcome::Succeeded => None,
            Outcome::Refused(reason) => Some(reason),
        };
        enter(tx, reply.saga, next, reason).await?;
        if let State::Ended(end) = next {
            return Ok(Some(end));
        }
    }
    Ok(None)
}

/// Each step begins with a whole budget, and with a timer that is due.
async fn enter(
    tx: &mut PgTransaction<'_>,
    saga: Uuid,
    state: State,
    reason: Option<Reason>,
) -> Result<()> {
    let has_command = matches!(state, State::At(_));
    let sql = "UPDATE sagas
                  SET state = $2, since = now(), attempts = 0, stuck = false,
                      due_at = CASE WHEN $3 THEN now() END,
                      reason = coalesce(reason, $4)
                WHERE id = $1";
    query(sql)
        .bind(saga)
        .bind(state.to_string())
        .bind(has_command)
        .bind(reason.map(|reason| reason.to_string()))
        .execute(&mut **tx)
        .await?;
    info!(%saga, %state, "saga advances");
    Ok(())
}

/// Reads where a saga is, or returns `None` if there is no such saga.
pub async fn progress(db: &PgPool, id: Uuid) -> Result<Option<Progress>> {
    let sql = "SELECT state, stuck, reason FROM sagas WHERE id = $1";
    let row = query_as(sql).bind(id).fetch_optional(db).await?;
    Ok(row.map(|(state, is_stuck, reason)| Progress { state, is_stuck, reason }))
}
