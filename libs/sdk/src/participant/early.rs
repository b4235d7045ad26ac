//! Decisions by subject and step, which may arrive before their step waits.
//!
//! The decision and the handler that begins to wait both write one row, so the later one sees the earlier one:
//!
//! - The decision is committed first. If the row names a command, that is then decided. After a crash in between, the
//!   caller has no answer, and repeats its call.
//! - A handler's reply that it waits is replaced by a decision that the row has already.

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
    error::{ErrorKind, Result},
};

/// The first decision counts. That for an earlier saga of the subject is replaced.
const KEEP: &str = "
    INSERT INTO tercet_decisions AS it (subject_id, step, saga_id, reply) VALUES ($1, $2, $3, $4)
        ON CONFLICT (subject_id, step) DO UPDATE
       SET reply = CASE WHEN it.saga_id <> $3 THEN $4 ELSE coalesce(it.reply, $4) END,
           guarded_step = CASE WHEN it.saga_id <> $3 THEN NULL ELSE it.guarded_step END,
           saga_id = coalesce($3, it.saga_id)
    RETURNING saga_id, coalesce(guarded_step, step), reply, reply = $4";
/// A participant in another database knows no saga before its command. There, a decision is for a saga that had started
/// by then, to within the difference of two clocks.
const WAIT: &str = "
    INSERT INTO tercet_decisions AS it (subject_id, step, saga_id, guarded_step) VALUES ($1, $2, $3, $4)
        ON CONFLICT (subject_id, step) DO UPDATE
       SET reply = CASE WHEN it.guarded_step IS NULL
                         AND coalesce(it.saga_id = $3, it.created_at > to_timestamp($5) - interval '2 s') THEN it.reply END,
           saga_id = $3, guarded_step = $4
    RETURNING reply";
const IS_CLOSED: &str = "SELECT EXISTS (SELECT FROM command_guards
    WHERE (saga_id, step, direction) = ($1, $2, 'FORWARD') AND (undone OR outcome IS NOT NULL))";

/// The type and the body of a reply's event.
type Stored = Json<(String, Value)>;

/// The result of [`Running::decide_step`](crate::Running::decide_step).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decided {
    /// The step was waiting, and has its outcome now.
    Applied,
    /// The step does not wait yet, and gets this outcome as soon as it does.
    Kept,
    /// The step was decided or undone before, perhaps by the same request, or its saga no longer goes forward.
    TooLate,
}

pub(crate) async fn decide(
    host: &Host,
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
    let (subject_id, saga_id) = match saga {
        Some(saga) if saga.status() == Status::Running => (saga.subject_id, Some(saga.saga_id)),
        Some(_) => return Ok(Decided::TooLate),
        None if host.engine.is_some() && !host.has_broker => {
            return Err(ErrorKind::no_saga(subject_id));
        }
        None => (subject_id, None),
    };
    let has_outcome = async |saga_id: Option<Uuid>, step: &str| {
        sqlx::query_scalar::<_, bool>(IS_CLOSED)
            .bind(saga_id)
            .bind(step)
            .fetch_one(&host.pool)
            .await
    };
    let keep = sqlx::query_as(KEEP)
        .bind(subject_id)
        .bind(step)
        .bind(saga_id)
        .bind(Json(event));
    let (saga_id, step, first, is_first): (Option<Uuid>, String, Stored, bool) =
        durable("decision.keep", keep.fetch_all(&host.pool))
            .await?
            .pop()
            .ok_or(sqlx::Error::RowNotFound)?;

    let is_applied = match saga_id {
        Some(saga_id) => Decision::apply(host, saga_id, &step, &read(first)?).await?,
        None => false,
    };
    Ok(match (is_first, is_applied) {
        (true, true) => Decided::Applied,
        (true, false) if !has_outcome(saga_id, &step).await? => Decided::Kept,
        _ => Decided::TooLate,
    })
}

/// Records that the command begins to wait, and returns its decision if that has come first.
pub(super) async fn take(
    conn: &mut PgConnection,
    subject_id: Uuid,
    command: &OpenCommand,
) -> Result<Option<Reply>> {
    let step = command.step.split(RETRY_INFIX).next();
    let started_at = command
        .saga_id
        .get_timestamp()
        .map_or(0, |it| it.to_unix().0.cast_signed());
    let wait = sqlx::query_scalar(WAIT)
        .bind(subject_id)
        .bind(step)
        .bind(command.saga_id)
        .bind(&command.step)
        .bind(started_at);
    let early: Option<Stored> = wait.fetch_one(conn).await?;
    early.map(read).transpose()
}

fn read(Json((event_type, body)): Stored) -> Result<Reply> {
    Ok(Reply::from_event(&event_type, body.to_string().as_bytes())?)
}
