//! The rows of a step beside its guards: its wait, its decision, and its latest outside attempt. A writer locks the guards first.

use std::time::Duration;

use serde_json::Value;
use sqlx::{PgConnection, PgPool, Row as _, types::Json};
use tercet_participant::OpenCommand;
use tercet_statements::Statement;
use uuid::Uuid;

use super::{
    request::{Failed, Request},
    rules::{Forward, StepState},
};
use crate::{command::Reply, error::Result};

/// In `outside_calls.refusal` without an error: the other system has answered "not now" to every attempt.
pub(super) const ONLY_PUT_OFF: &str = "ONLY_PUT_OFF";
/// In the same place: it has answered that to the latest attempt that has ended.
pub(super) const PUT_OFF: &str = "PUT_OFF";

/// The type and the body of a reply's event.
pub(super) type Stored = Json<(String, Value)>;

/// The state of the command's step, and the step's result.
pub(super) async fn read_step(
    conn: &mut PgConnection,
    command: &OpenCommand,
) -> sqlx::Result<(StepState, Option<Value>)> {
    let query = sqlx::query(
        "SELECT forward.outcome->>'event_type' AS reply, forward.outcome->'payload'->'result' AS result,
                forward.outcome->'payload' ? 'isResultUnknown' IS TRUE AS needs_undo,
                forward.undone, undo.outcome IS NOT NULL AS is_undo_decided, waiting.reason IS NOT NULL AS is_waiting,
                coalesce(call.attempt, 0) AS attempts,
                coalesce(call.running_until > clock_timestamp(), false) AS is_running
           FROM command_guards AS forward
           LEFT JOIN command_guards AS undo ON (undo.saga_id, undo.step, undo.direction) = ($1, $2, 'BACKWARD')
           LEFT JOIN waiting_commands AS waiting ON (waiting.saga_id, waiting.step) = ($1, $2)
           LEFT JOIN outside_calls AS call ON (call.saga_id, call.step) = ($1, $2)
          WHERE (forward.saga_id, forward.step, forward.direction) = ($1, $2, 'FORWARD')",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    let row = query.fetch_one(conn).await?;
    let (done, _) = Reply::done().to_event();
    let forward = match row.try_get::<Option<&str>, _>("reply")? {
        Some(reply) if reply == done || row.try_get("needs_undo")? => Forward::Done,
        Some(_) => Forward::Refused,
        None if row.try_get("is_waiting")? => Forward::Waiting,
        None => Forward::Open,
    };
    let state = StepState {
        forward,
        is_undone: row.try_get("undone")?,
        is_undo_decided: row.try_get("is_undo_decided")?,
        attempts: row.try_get("attempts")?,
        is_running: row.try_get("is_running")?,
    };
    let result: Option<Json<Value>> = row.try_get("result")?;
    Ok((state, result.map(|Json(result)| result)))
}

/// Fails with a serialization failure if an attempt has begun or ended since the transaction's snapshot. An undo would
/// not see that attempt, and conclude that there is nothing to undo.
pub(super) async fn require_latest_attempt(
    conn: &mut PgConnection,
    command: &OpenCommand,
) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO outside_calls VALUES ($1, $2, 'FORWARD', 0) ON CONFLICT DO NOTHING",
    );
    insert
        .bind(command.saga_id)
        .bind(&command.step)
        .execute(conn)
        .await
        .map(drop)
}

/// Whether the command's saga is in this database, and may still send it.
pub(super) async fn goes_forward(
    conn: &mut PgConnection,
    command: &OpenCommand,
) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM sagas WHERE id = $1 AND status = 'RUNNING'
                           AND (step = $2 OR NOT EXISTS (SELECT FROM saga_log WHERE saga_id = $1 AND step = $2)))",
    );
    query
        .bind(command.saga_id)
        .bind(&command.step)
        .fetch_one(conn)
        .await
}

/// Whether a saga with this id has sent a command, or one about this subject has waited.
pub(super) async fn has_rows_of(conn: &mut PgConnection, id: Uuid) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM command_guards WHERE saga_id = $1)
             OR EXISTS (SELECT FROM tercet_decisions WHERE subject_id = $1)",
    );
    query.bind(id).fetch_one(conn).await
}

pub(super) async fn lock_saga(conn: &mut PgConnection, saga_id: Uuid) -> sqlx::Result<()> {
    sqlx::query("SELECT FROM sagas WHERE id = $1 FOR UPDATE")
        .bind(saga_id)
        .execute(conn)
        .await
        .map(drop)
}

/// Whether the command has no committed guard, and its epoch is the latest.
pub(super) async fn is_new(pool: &PgPool, request: &Request) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT NOT EXISTS (SELECT FROM command_guards WHERE saga_id = $1 AND ((step, direction) = ($2, $3) OR epoch > $4))",
    );
    let key = &request.key;
    query
        .bind(key.saga_id)
        .bind(&key.step)
        .bind(request.direction.as_str())
        .bind(key.epoch)
        .fetch_one(pool)
        .await
}

pub(super) async fn begin_wait(
    conn: &mut PgConnection,
    command: &OpenCommand,
    reason: &str,
) -> sqlx::Result<()> {
    let insert = sqlx::query("INSERT INTO waiting_commands VALUES ($1, $2, $3)");
    let insert = insert.bind(command.saga_id).bind(&command.step);
    insert.bind(reason).execute(conn).await.map(drop)
}

pub(super) async fn end_wait(conn: &mut PgConnection, command: &OpenCommand) -> sqlx::Result<()> {
    let delete = sqlx::query("DELETE FROM waiting_commands WHERE saga_id = $1 AND step = $2");
    let delete = delete.bind(command.saga_id).bind(&command.step);
    delete.execute(conn).await.map(drop)
}

/// Why an open command has no outcome.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) waiting_reason: Option<String>,
    /// Its latest attempt has failed.
    pub(super) failed: Option<Failed>,
    /// Its latest attempt has not ended, and its lease has not expired.
    pub(super) is_running: bool,
    /// The latest attempt that has ended was answered with "not now".
    pub(super) is_put_off: bool,
}

pub(super) async fn read_progress(pool: &PgPool, command: &OpenCommand) -> sqlx::Result<Progress> {
    let query = sqlx::query_as(
        "SELECT waiting.reason, call.error, call.refusal, coalesce(call.running_until > clock_timestamp(), false)
           FROM (VALUES (1)) AS one
           LEFT JOIN waiting_commands AS waiting ON (waiting.saga_id, waiting.step, 'FORWARD') = ($1, $2, $3)
           LEFT JOIN outside_calls AS call ON (call.saga_id, call.step, call.direction) = ($1, $2, $3)",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    let query = query.bind(command.direction.as_str());
    let (waiting_reason, error, refusal, is_running): (_, Option<String>, Option<String>, _) =
        query.fetch_one(pool).await?;
    Ok(Progress {
        waiting_reason,
        is_put_off: error.is_none() && refusal.is_some(),
        failed: error.map(|error| Failed { error, refusal }),
        is_running,
    })
}

/// Whether all attempts of the command's step were put off, so that none has had an effect.
pub(super) async fn was_only_put_off(
    conn: &mut PgConnection,
    command: &OpenCommand,
) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM outside_calls WHERE (saga_id, step, refusal) = ($1, $2, $3) AND error IS NULL)",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    query.bind(ONLY_PUT_OFF).fetch_one(conn).await
}

pub(super) fn begin_attempts(
    statement: &mut Statement,
    commands: &[OpenCommand],
    attempt: i32,
    lease: Duration,
) {
    let columns = commands
        .iter()
        .map(|it| (it.saga_id, &*it.step, it.direction.as_str()));
    let (sagas, steps, directions): (Vec<_>, Vec<_>, Vec<_>) = columns.collect();
    let upsert = statement.with(
        "attempts_begun AS (
             INSERT INTO outside_calls AS last SELECT *, $4, clock_timestamp() + make_interval(secs => $5)
               FROM unnest($1::uuid[], $2::text[], $3::text[])
                 ON CONFLICT (saga_id, step) DO UPDATE
                SET (direction, attempt, running_until, error, refusal)
                  = (excluded.direction, excluded.attempt, excluded.running_until, NULL,
                     CASE WHEN last.running_until IS NULL AND last.error IS NULL AND last.refusal IS NOT NULL THEN $6 END))",
    );
    upsert
        .bind(sagas)
        .bind(steps)
        .bind(directions)
        .bind(attempt)
        .bind(lease.as_secs_f64())
        .bind(PUT_OFF);
}

/// Records that the command begins to wait, and returns its decision if that has come first.
pub(super) async fn take_decision(
    conn: &mut PgConnection,
    subject_id: Uuid,
    command: &OpenCommand,
) -> Result<Option<Reply>> {
    let upsert = sqlx::query_scalar(
        "INSERT INTO tercet_decisions (saga_id, step, subject_id) VALUES ($1, $2, $3)
             ON CONFLICT (saga_id, step) DO UPDATE SET subject_id = $3
         RETURNING reply",
    );
    let upsert = upsert.bind(command.saga_id).bind(&command.step);
    let reply: Option<Stored> = upsert.bind(subject_id).fetch_one(conn).await?;
    reply.map(to_reply).transpose()
}

/// A decision that has not reached its waiting command, as after a crash.
pub(super) async fn missed_decision(pool: &PgPool, command: &OpenCommand) -> Result<Option<Reply>> {
    let query = sqlx::query_scalar(
        "SELECT reply FROM tercet_decisions WHERE (saga_id, step) = ($1, $2) AND reply IS NOT NULL",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    query.fetch_optional(pool).await?.map(to_reply).transpose()
}

pub(super) fn to_reply(Json((event_type, body)): Stored) -> Result<Reply> {
    Ok(Reply::from_event(&event_type, body.to_string().as_bytes())?)
}
