//! The rows of a step beside its guards: its wait, its decision, and its latest outside attempt. A writer locks the guards first.

use std::{slice, time::Duration};

use serde_json::Value;
use sqlx::{PgConnection, PgPool, Row as _, postgres::PgRow, types::Json};
use tercet_participant::OpenCommand;
use tercet_saga::RETRY_INFIX;
use tercet_statements::Statement;
use uuid::Uuid;

use super::{
    request::{Failed, Queued, Request},
    rules::{Forward, StepState},
};
use crate::{command::Reply, error::Result, restore};

/// In `outside_calls.refusal` without an error: the other system has answered "not now" to every attempt.
pub(super) const ONLY_PUT_OFF: &str = "ONLY_PUT_OFF";
/// In the same place: it has answered that to the latest attempt that has ended.
pub(super) const PUT_OFF: &str = "PUT_OFF";

/// The type and the body of a reply's event.
pub(super) type Stored = Json<(String, Value)>;

/// A step, as one of its two commands finds it.
pub(super) struct Step {
    /// Its attempts leave out those that were put off, because they have had no effect.
    pub(super) state: StepState,
    pub(super) all_attempts: i32,
    pub(super) result: Option<Value>,
    pub(super) is_abandoned: bool,
    /// A restore may have lost an attempt.
    pub(super) may_be_incomplete: bool,
    /// The command's latest attempt has failed.
    pub(super) failed: Option<Failed>,
    /// Its latest attempt that has ended was answered with "not now".
    pub(super) is_put_off: bool,
    /// It is in the queue.
    pub(super) queued: Option<Queued>,
}

/// A few "not now" may be bad luck in a long queue, so [`Queued::PutOff`] takes three.
const STEPS: &str = "
    SELECT step.* FROM unnest($1::uuid[], $2::text[], $3::text[]) WITH ORDINALITY AS it (saga_id, step, direction, ordinal), LATERAL (
        SELECT it.saga_id, (SELECT tercet_restored_at()) AS restored_at, forward.outcome->>'event_type' AS reply, forward.outcome->'payload'->'result' AS result,
               forward.outcome->'payload' ? 'isResultUnknown' IS TRUE AS needs_undo,
               forward.undone, undo.outcome IS NOT NULL AS is_undo_decided, waiting.reason IS NOT NULL AS is_waiting,
               coalesce(call.attempt, 0) AS attempts, call.direction = it.direction IS TRUE AS is_own_call, call.error, call.refusal,
               coalesce(call.running_until > clock_timestamp(), false) AS is_running,
               abandoned.saga_id IS NOT NULL AS is_abandoned, queued.saga_id IS NOT NULL AS is_queued,
               (queued.put_offs >= 3 AND queued.put_off_since < now() - interval '1 hour') IS TRUE AS is_put_off_long
          FROM command_guards AS forward
          LEFT JOIN command_guards AS undo ON (undo.saga_id, undo.step, undo.direction) = (it.saga_id, it.step, 'BACKWARD')
          LEFT JOIN waiting_commands AS waiting ON (waiting.saga_id, waiting.step) = (it.saga_id, it.step)
          LEFT JOIN outside_calls AS call ON (call.saga_id, call.step) = (it.saga_id, it.step)
          LEFT JOIN tercet_abandoned AS abandoned ON (abandoned.saga_id, abandoned.step) = (it.saga_id, split_part(it.step, $4, 1))
          LEFT JOIN tercet_queued_calls AS queued ON (queued.saga_id, queued.step, queued.direction) = (it.saga_id, it.step, it.direction)
         WHERE (forward.saga_id, forward.step, forward.direction) = (it.saga_id, it.step, 'FORWARD') LIMIT 1) AS step
     ORDER BY ordinal";

/// Returns the step of each command. Fails with `RowNotFound` if one of them has no guard.
pub(super) async fn read_steps(
    conn: &mut PgConnection,
    commands: &[OpenCommand],
) -> sqlx::Result<Vec<Step>> {
    let (sagas, steps, directions) = keys(commands);
    let query = sqlx::query(STEPS).bind(sagas).bind(steps).bind(directions);
    let rows = query.bind(RETRY_INFIX).fetch_all(conn).await?;
    if rows.len() < commands.len() {
        return Err(sqlx::Error::RowNotFound);
    }
    rows.iter().map(Step::from_row).collect()
}

pub(super) async fn read_step(
    conn: &mut PgConnection,
    command: &OpenCommand,
) -> sqlx::Result<Step> {
    let step = read_steps(conn, slice::from_ref(command)).await?.pop();
    step.ok_or(sqlx::Error::RowNotFound)
}

/// Returns the commands' sagas, steps and directions, for `unnest`.
pub(super) fn keys<'a>(
    commands: impl IntoIterator<Item = &'a OpenCommand>,
) -> (Vec<Uuid>, Vec<&'a str>, Vec<&'a str>) {
    let key =
        |command: &'a OpenCommand| (command.saga_id, &*command.step, command.direction.as_str());
    commands.into_iter().map(key).collect()
}

impl Step {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let (done, _) = Reply::done().to_event();
        let forward = match row.try_get::<Option<&str>, _>("reply")? {
            Some(reply) if reply == done || row.try_get("needs_undo")? => Forward::Done,
            Some(_) => Forward::Refused,
            None if row.try_get("is_waiting")? => Forward::Waiting,
            None => Forward::Open,
        };
        let (error, refusal): (Option<String>, Option<String>) =
            (row.try_get("error")?, row.try_get("refusal")?);
        let (all_attempts, is_own_call) = (row.try_get("attempts")?, row.try_get("is_own_call")?);
        let was_only_put_off = error.is_none() && refusal.as_deref() == Some(ONLY_PUT_OFF);
        let result: Option<Json<Value>> = row.try_get("result")?;
        Ok(Self {
            state: StepState {
                forward,
                is_undone: row.try_get("undone")?,
                is_undo_decided: row.try_get("is_undo_decided")?,
                attempts: if was_only_put_off { 0 } else { all_attempts },
                is_running: row.try_get("is_running")?,
            },
            all_attempts,
            result: result.map(|Json(result)| result),
            may_be_incomplete: restore::may_have_lost(
                row.try_get("restored_at")?,
                row.try_get("saga_id")?,
            ),
            is_abandoned: row.try_get("is_abandoned")?,
            is_put_off: is_own_call && error.is_none() && refusal.is_some(),
            failed: error
                .filter(|_| is_own_call)
                .map(|error| Failed { error, refusal }),
            queued: match (row.try_get("is_queued")?, row.try_get("is_put_off_long")?) {
                (_, true) => Some(Queued::PutOff),
                (is_queued, _) => bool::then_some(is_queued, Queued::Stored),
            },
        })
    }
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

pub(super) async fn has_outcome(pool: &PgPool, command: &OpenCommand) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM command_guards WHERE (saga_id, step, direction) = ($1, $2, $3) AND outcome IS NOT NULL)",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    query.bind(command.direction.as_str()).fetch_one(pool).await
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

/// Each command has the number of its attempt, and its lease.
pub(super) fn begin_attempts(statement: &mut Statement, attempts: &[(OpenCommand, i32, Duration)]) {
    let (sagas, steps, directions) = keys(attempts.iter().map(|(command, ..)| command));
    let (numbers, leases): (Vec<_>, Vec<_>) = attempts
        .iter()
        .map(|(_, number, lease)| (*number, lease.as_secs_f64()))
        .unzip();
    let upsert = statement.with(
        "attempts_begun AS (
             INSERT INTO outside_calls AS last SELECT saga_id, step, direction, attempt, clock_timestamp() + make_interval(secs => lease)
               FROM unnest($1::uuid[], $2::text[], $3::text[], $4::int[], $5::float8[]) AS it (saga_id, step, direction, attempt, lease)
                 ON CONFLICT (saga_id, step) DO UPDATE
                SET (direction, attempt, running_until, error, refusal)
                  = (excluded.direction, excluded.attempt, excluded.running_until, NULL,
                     CASE WHEN last.running_until IS NULL AND last.error IS NULL AND last.refusal IS NOT NULL THEN $6 END))",
    );
    let upsert = upsert.bind(sagas).bind(steps).bind(directions);
    upsert.bind(numbers).bind(leases).bind(PUT_OFF);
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

/// Returns the reason for which the command's handler has replied that it waits.
pub(super) async fn waiting_reason(
    pool: &PgPool,
    command: &OpenCommand,
) -> sqlx::Result<Option<String>> {
    let query = sqlx::query_scalar(
        "SELECT reason FROM waiting_commands WHERE (saga_id, step, 'FORWARD') = ($1, $2, $3)",
    );
    let query = query.bind(command.saga_id).bind(&command.step);
    query
        .bind(command.direction.as_str())
        .fetch_optional(pool)
        .await
}
