//! Decisions that may arrive before their step waits.
//!
//! The decision and the handler that begins to wait both write one row, so the later one sees the earlier one:
//!
//! - The decision is committed first. If the row names a command, that is then decided. After a crash in between, the
//!   caller has no answer, and repeats its call.
//! - A handler's reply that it waits is replaced by a decision that the row has already.

use serde_json::json;
use sqlx::{PgConnection, types::Json};
use tercet_crash_point::durable;
use tercet_participant::OpenCommand;
use tercet_saga::{RETRY_INFIX, Status};
use tercet_saga_postgres::admin::{self, SagaView};
use uuid::Uuid;

use super::{
    decision::Decision,
    host::Host,
    store::{self, Stored},
};
use crate::{
    abandoned,
    command::{IS_RESULT_UNKNOWN, Reply},
    deployment::Program,
    error::{ErrorKind, Result},
};

/// The first decision counts. It is for the step's latest retry, whose name has the infix `$4` and a number.
const KEEP: &str = "
    INSERT INTO tercet_decisions AS it (saga_id, step, reply)
    SELECT $1, step, $3 FROM (SELECT step FROM command_guards WHERE saga_id = $1
                              UNION ALL SELECT split_part(command_id, ':', 2) FROM sagas WHERE id = $1
                              UNION ALL SELECT $2) AS known
     WHERE split_part(step, $4, 1) = $2 ORDER BY length(step) DESC, step DESC LIMIT 1
        ON CONFLICT (saga_id, step) DO UPDATE SET reply = coalesce(it.reply, $3)
    RETURNING step, reply, reply = $3";
const LAST_TO_WAIT: &str = "
    SELECT it.saga_id,
           coalesce(sagas.status = 'RUNNING', true) AND EXISTS (
               SELECT FROM command_guards
                WHERE (saga_id, split_part(step, $3, 1), direction) = (it.saga_id, $2, 'FORWARD')
                  AND outcome IS NULL AND NOT undone)
               AND NOT EXISTS (SELECT FROM tercet_abandoned WHERE (saga_id, step) = (it.saga_id, $2)),
           sagas.id IS NULL
      FROM tercet_decisions AS it LEFT JOIN sagas ON sagas.id = it.saga_id
     WHERE (it.subject_id, split_part(it.step, $3, 1)) = ($1, $2) ORDER BY it.created_at DESC LIMIT 1";
/// No row while the step is open. Otherwise whether its outcome is the reply `$3`.
const HAS_OUTCOME: &str = "
    SELECT (outcome->'event_type' = $3->0 AND outcome->'payload' @> ($3->1)) IS TRUE FROM command_guards
     WHERE (saga_id, step, direction) = ($1, $2, 'FORWARD') AND (undone OR outcome IS NOT NULL)";

/// The result of [`Running::decide_step`](crate::Running::decide_step).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decided {
    /// The step has this outcome, from this call or from an earlier one with the same decision.
    Applied,
    /// The step does not wait yet, and gets this outcome as soon as it does.
    Kept,
    /// The decision has no effect: the step has another decision, has reached its limit, or was undone or skipped, or
    /// its saga is finished or compensates.
    TooLate,
}

/// How a decision names its saga.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Whose {
    Subject(Uuid),
    Saga(Uuid),
}

impl Whose {
    /// The other kind of id would find the saga too, but no longer after a split.
    pub(crate) fn require_id_of(self, saga: &SagaView) -> Result {
        if [Self::Subject(saga.subject_id), Self::Saga(saga.saga_id)].contains(&self) {
            return Ok(());
        }
        Err(ErrorKind::NotFound
            .error("decide_step takes a subject's id, and decide_saga_step a saga's"))
    }
}

/// A subject's last saga that has waited at a step.
#[derive(Clone, Copy)]
struct LastToWait {
    saga_id: Uuid,
    waits: bool,
    /// In another database.
    is_elsewhere: bool,
}

impl LastToWait {
    async fn read(conn: &mut PgConnection, subject_id: Uuid, step: &str) -> Result<Option<Self>> {
        let query = sqlx::query_as(LAST_TO_WAIT).bind(subject_id).bind(step);
        let row = query.bind(RETRY_INFIX).fetch_optional(conn).await?;
        Ok(row.map(|(saga_id, waits, is_elsewhere)| Self {
            saga_id,
            waits,
            is_elsewhere,
        }))
    }
}

/// The saga that a decision is for, or `None` if that no longer goes forward.
pub(crate) async fn find_saga(
    host: &Host,
    program: &Program,
    whose: Whose,
    participant: &str,
    step: &str,
) -> Result<Option<Uuid>> {
    let is_served = program.served == Some(participant);
    if !is_served && !matches!(program.handlers.get(participant), Some(Some(it)) if !it.is_empty())
    {
        return Err(ErrorKind::Invalid.error(format!(
            "this service has no handlers of {participant}; decide {step} where its handler is"
        )));
    }
    let (Whose::Subject(id) | Whose::Saga(id)) = whose;
    let mut conn = host.pool.acquire().await?;
    let saga = admin::find(&mut conn, id).await?;
    saga.iter().try_for_each(|saga| whose.require_id_of(saga))?;
    // A service with sagas and without a broker expects no callers, until one has sent a command.
    let is_served = is_served || (saga.is_none() && store::has_rows_of(&mut conn, id).await?);
    if is_served && whose == Whose::Subject(id) {
        let last = LastToWait::read(&mut conn, id, step).await?;
        // The sagas here are its caller's only if it runs none itself.
        if saga.is_none() || !program.kinds.is_empty() || last.is_some_and(|it| it.is_elsewhere) {
            return require_waiting(last, id, step).map(Some);
        }
    }
    match saga {
        Some(saga) if program.lacks_step(&saga, step) => {
            let (kind, version) = (saga.kind, saga.definition_version);
            Err(ErrorKind::Invalid.error(format!(
                "version {version} of the saga {kind} has no step {step} with a handler"
            )))
        }
        Some(saga) => Ok((saga.status() == Status::Running).then_some(saga.saga_id)),
        None if is_served => Ok(Some(id)),
        None => Err(ErrorKind::no_saga(id)),
    }
}

/// For a subject whose saga may be in another database.
fn require_waiting(last: Option<LastToWait>, subject_id: Uuid, step: &str) -> Result<Uuid> {
    match last {
        Some(last) if last.waits => Ok(last.saga_id),
        // Its caller would drop it after `TooLate`. After `TooEarly` it would repeat it until the next saga waits.
        Some(_) => Err(ErrorKind::NotFound.error(format!(
            "a saga about {subject_id} has left {step}, and this decision may be late for it or early for the next; \
             it was not kept, so use decide_saga_step"
        ))),
        // Kept under its subject, a cancelled saga's approval would reach the next one.
        None => Err(ErrorKind::TooEarly.error(format!(
            "no saga about {subject_id} is known to wait at {step}; try again, or use decide_saga_step"
        ))),
    }
}

pub(crate) async fn decide(
    host: &Host,
    saga_id: Uuid,
    step: &str,
    mut reply: Reply,
) -> Result<Decided> {
    if let Reply::Refused(failure) = &mut reply {
        // The step's handler has run, and only its undo knows what to remove.
        failure.detail = json!({ IS_RESULT_UNKNOWN: true });
    }
    // Already here, because a kept decision cannot be replaced.
    host.require_publishable(&reply)?;
    let event = reply.into_decision()?.to_event();
    if abandoned::exists(&host.pool, saga_id, step).await? {
        return Ok(Decided::TooLate);
    }
    let keep = sqlx::query_as(KEEP)
        .bind(saga_id)
        .bind(step)
        .bind(Json(&event))
        .bind(RETRY_INFIX);
    let (step, first, is_first): (String, Stored, bool) =
        durable("decision.keep", keep.fetch_all(&host.pool))
            .await?
            .pop()
            .ok_or(sqlx::Error::RowNotFound)?;

    Decision::apply(host, saga_id, &step, &store::to_reply(first)?).await?;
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

/// Decides a waiting command whose decision is stored, and returns whether there is one.
pub(super) async fn catch_up(host: &Host, command: &OpenCommand) -> Result<bool> {
    let missed = store::missed_decision(&host.pool, command).await?;
    if let Some(reply) = &missed {
        Decision::apply(host, command.saga_id, &command.step, reply).await?;
    }
    Ok(missed.is_some())
}
