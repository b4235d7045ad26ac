//! Decisions by subject and step, which may arrive before their step waits.
//!
//! The decision and the handler that begins to wait both write one row, so the later one sees the earlier one:
//!
//! - The decision is committed first. If the row names a command, that is then decided. After a crash in between, the
//!   caller has no answer, and repeats its call.
//! - A handler's reply that it waits is replaced by a decision that the row has already.

use std::time::Duration;

use serde_json::{Value, json};
use sqlx::{PgConnection, types::Json};
use tercet_crash_point::durable;
use tercet_participant::OpenCommand;
use tercet_saga::{RETRY_INFIX, Status};
use tercet_saga_postgres::admin;
use uuid::Uuid;

use super::{decision::Decision, host::Host};
use crate::{
    command::{IS_RESULT_UNKNOWN, Reply},
    deployment::Program,
    error::{ErrorKind, Result},
};

/// The first decision counts. That for an earlier saga of the subject is replaced.
const KEEP: &str = "
    INSERT INTO tercet_decisions AS it (subject_id, step, saga_id, reply) VALUES ($1, $2, $3, $4)
        ON CONFLICT (subject_id, step) DO UPDATE
       SET reply = CASE WHEN it.saga_id <> $3 THEN $4 ELSE coalesce(it.reply, $4) END,
           guarded_step = CASE WHEN it.saga_id <> $3 THEN NULL ELSE it.guarded_step END,
           saga_id = coalesce($3, it.saga_id),
           late = CASE WHEN $3 IS NULL AND (it.reply IS NOT NULL OR NOT EXISTS (
               SELECT FROM waiting_commands WHERE (saga_id, step) = (it.saga_id, it.guarded_step)))
               THEN array_append(it.late, jsonb_build_array(extract(epoch FROM now()), $4)) END
    RETURNING saga_id, coalesce(guarded_step, step), reply, reply = $4";
/// A participant in another database knows no saga before its command. There, a decision is for a saga that had started
/// by then, to within the difference of two clocks.
const WAIT: &str = "
    INSERT INTO tercet_decisions AS it (subject_id, step, saga_id, guarded_step) VALUES ($1, $2, $3, $4)
        ON CONFLICT (subject_id, step) DO UPDATE
       SET reply = CASE WHEN it.guarded_step IS NULL
                         AND coalesce(it.saga_id = $3, it.created_at > to_timestamp($5) - interval '2 s') THEN it.reply
                        WHEN it.saga_id IS DISTINCT FROM $3
                        THEN (SELECT one->1 FROM unnest(it.late) AS one WHERE (one->>0)::float8 > $5 LIMIT 1) END,
           late = NULL, saga_id = $3, guarded_step = $4
    RETURNING reply";
/// A decision that has not reached its waiting command: after a crash, or if an earlier release began that wait.
const MISSED: &str = "SELECT reply FROM tercet_decisions WHERE (subject_id, step) = ($1, $2) AND reply IS NOT NULL
    AND coalesce(saga_id = $3, created_at > to_timestamp($5)) AND coalesce(guarded_step, step) = $4";
/// No row while the step is open. Otherwise whether its outcome is the reply `$3`.
const HAS_OUTCOME: &str = "
    SELECT (outcome->'event_type' = $3->0 AND outcome->'payload' @> ($3->1)) IS TRUE FROM command_guards
     WHERE (saga_id, step, direction) = ($1, $2, 'FORWARD') AND (undone OR outcome IS NOT NULL)";

/// The type and the body of a reply's event.
type Stored = Json<(String, Value)>;

/// The result of [`Running::decide_step`](crate::Running::decide_step).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decided {
    /// The step has this outcome, now or from the same request before.
    Applied,
    /// The step does not wait yet, and gets this outcome as soon as it does.
    Kept,
    /// The step has another decision or was undone, or its saga is finished or compensates.
    TooLate,
}

pub(crate) async fn decide(
    host: &Host,
    program: &Program,
    subject_id: Uuid,
    step: &str,
    mut reply: Reply,
) -> Result<Decided> {
    match &mut reply {
        Reply::Done(_) => {}
        // The step's handler has run, and only its undo knows what to remove.
        Reply::Refused(failure) => failure.detail = json!({ IS_RESULT_UNKNOWN: true }),
        Reply::Waiting(_) => {
            return Err(ErrorKind::Invalid.error("a decision must be done or refused"));
        }
    }
    let event = reply.storable()?.to_event();
    let saga = admin::find(&mut *host.pool.acquire().await?, subject_id).await?;
    // A saga's id would stop working with the split.
    let saga_id = match saga.filter(|it| it.subject_id == subject_id) {
        Some(saga) if program.lacks_step(&saga, step) => {
            let (kind, version) = (saga.kind, saga.definition_version);
            let text = format!("version {version} of the saga {kind} has no step {step}");
            return Err(ErrorKind::Invalid.error(text));
        }
        Some(saga) if saga.status() == Status::Running => Some(saga.saga_id),
        Some(_) => return Ok(Decided::TooLate),
        None if host.engine.is_some() && !host.has_broker => {
            return Err(ErrorKind::no_saga(subject_id));
        }
        None => None,
    };
    let keep = sqlx::query_as(KEEP)
        .bind(subject_id)
        .bind(step)
        .bind(saga_id)
        .bind(Json(&event));
    let (saga_id, step, first, is_first): (Option<Uuid>, String, Stored, bool) =
        durable("decision.keep", keep.fetch_all(&host.pool))
            .await?
            .pop()
            .ok_or(sqlx::Error::RowNotFound)?;

    if let Some(saga_id) = saga_id {
        Decision::apply(host, saga_id, &step, &read(first)?).await?;
    }
    // Its handler may have taken the decision meanwhile.
    let has_outcome = sqlx::query_scalar(HAS_OUTCOME)
        .bind(saga_id)
        .bind(step)
        .bind(Json(event));
    Ok(
        match (is_first, has_outcome.fetch_optional(&host.pool).await?) {
            (true, Some(true)) => Decided::Applied,
            (true, None) => Decided::Kept,
            _ => Decided::TooLate,
        },
    )
}

/// Records that the command begins to wait, and returns its decision if that has come first.
pub(super) async fn take(
    conn: &mut PgConnection,
    subject_id: Uuid,
    command: &OpenCommand,
) -> Result<Option<Reply>> {
    stored(conn, WAIT, subject_id, command).await
}

/// Decides a waiting command whose decision is stored, and returns whether there is one.
pub(super) async fn catch_up(host: &Host, subject_id: Uuid, command: &OpenCommand) -> Result<bool> {
    let missed = stored(
        &mut *host.pool.acquire().await?,
        MISSED,
        subject_id,
        command,
    )
    .await?;
    if let Some(reply) = &missed {
        Decision::apply(host, command.saga_id, &command.step, reply).await?;
    }
    Ok(missed.is_some())
}

async fn stored(
    conn: &mut PgConnection,
    sql: &'static str,
    subject_id: Uuid,
    command: &OpenCommand,
) -> Result<Option<Reply>> {
    let step = command.step.split(RETRY_INFIX).next();
    let (seconds, nanos) = command
        .saga_id
        .get_timestamp()
        .map_or((0, 0), |it| it.to_unix());
    let query = sqlx::query_scalar(sql)
        .bind(subject_id)
        .bind(step)
        .bind(command.saga_id)
        .bind(&command.step);
    let reply: Option<Option<Stored>> = query
        .bind(Duration::new(seconds, nanos).as_secs_f64())
        .fetch_optional(conn)
        .await?;
    reply.flatten().map(read).transpose()
}

fn read(Json((event_type, body)): Stored) -> Result<Reply> {
    Ok(Reply::from_event(&event_type, body.to_string().as_bytes())?)
}
