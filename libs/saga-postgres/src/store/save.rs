//! Inserts and updates sagas with their timelines: any number of them with one statement.
//!
//! A round trip for each saga would keep the rows of a batch locked for long. So each column is bound as an array, and
//! `unnest` turns the arrays into rows again. The timelines' new lines are a part of the same statement, so no crash
//! can separate a saga's state from the lines that explain it.

use serde_json::Value;
use sqlx::{PgConnection, postgres::PgDatabaseError, types::Json};
use tercet_saga::{DefinitionId, Instance, LogEntry, Wait};
use tercet_statements::Statement;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    notes::{Line, Note},
    row::ASLEEP,
};
use crate::{error::Error, participants::SagaRef};

const ONE_LIVE_SAGA: &str = "sagas_one_live_a_subject";
const DATA_IS_SMALL: &str = "sagas_data_is_small";

/// A saga to be saved, of any kind.
pub(crate) struct Save {
    /// The version that the row must still have.
    pub(crate) version: i64,
    pub(crate) instance: Instance<()>,
    pub(crate) learned: Option<Value>,
    /// It waits for a person.
    pub(crate) is_asleep: bool,
    /// New lines of the timeline.
    pub(crate) log: Vec<LogEntry>,
    /// The engine's own lines, before those.
    pub(crate) notes: Vec<Note>,
}

impl Save {
    /// Every change of the instance raises its version.
    pub(crate) fn changes_anything(&self) -> bool {
        self.instance.version != self.version || !self.log.is_empty() || !self.notes.is_empty()
    }

    fn wait(&self) -> &'static str {
        match self.instance.wait {
            Wait::Acked if self.is_asleep => ASLEEP,
            wait => wait.as_str(),
        }
    }

    /// The error if the row has another version.
    fn conflict(&self) -> Error {
        Error::VersionConflict {
            saga_id: self.instance.saga_id,
            version: self.version,
        }
    }
}

/// A saga to be inserted.
#[derive(Clone, Copy)]
pub(crate) struct New<'a> {
    pub(crate) definition: &'a DefinitionId,
    pub(crate) saga: &'a SagaRef,
    pub(crate) save: &'a Save,
    pub(crate) data: &'a Value,
}

/// [`insert_in`] as a statement of its own.
pub(crate) async fn insert(conn: &mut PgConnection, sagas: &[New<'_>]) -> Result<(), Error> {
    if sagas.is_empty() {
        return Ok(());
    }
    let mut statement = Statement::new();
    insert_in(&mut statement, sagas);
    let Err(error) = statement.execute(conn).await else {
        return Ok(());
    };
    if let Some(subject_id) = busy_subject(&error, sagas) {
        return Err(Error::SubjectBusy { subject_id });
    }
    let constraint = error
        .as_database_error()
        .and_then(|refusal| refusal.constraint());
    if constraint == Some(DATA_IS_SMALL) {
        let sizes = sagas.iter().map(|saga| stored_len(saga.data));
        let bytes = sizes.max().unwrap_or_default();
        return Err(Error::DataTooLarge { bytes });
    }
    Err(Error::Database(error))
}

/// The length of `jsonb` as text, which has a space after each colon and comma.
fn stored_len(json: &Value) -> usize {
    let in_brackets = |items: usize| items.max(2);
    match json {
        Value::Array(items) => in_brackets(items.iter().map(|item| stored_len(item) + 2).sum()),
        Value::Object(fields) => {
            let field = |(name, value): (&String, _)| name.len() + stored_len(value) + 6;
            in_brackets(fields.iter().map(field).sum())
        }
        scalar => scalar.to_string().len(),
    }
}

const INSERT: &str = "saga_inserted AS (
         INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status,
             step, direction, command_id, wait, attempt, asks, epoch, version, data, learned,
             traceparent, started_at, step_since, next_action_at, updated_at)
         SELECT id, kind, subject_id, definition_version, hash, status, step, direction, command_id, wait,
             0, 0, epoch, version, data, learned, traceparent, now(), now(),
             now() + make_interval(secs => first_try), now()
           FROM unnest($1::text[], $2::int[], $3::text[], $4::uuid[], $5::uuid[], $6::text[], $7::text[],
                       $8::text[], $9::text[], $10::text[], $11::bigint[], $12::bigint[], $13::jsonb[],
                       $14::jsonb[], $15::text[], $16::float8[])
                AS new (kind, definition_version, hash, id, subject_id, status, step, direction, command_id,
                        wait, epoch, version, data, learned, traceparent, first_try)
          ORDER BY subject_id
     )";

/// Inserts sagas that were started at the Unix epoch: their times are added to the database's *now*, which
/// saves a query for the clock.
pub(crate) fn insert_in(statement: &mut Statement, sagas: &[New<'_>]) {
    let first_try = |new: &New<'_>| {
        let at = new.save.instance.next_action_at?;
        Some((at - OffsetDateTime::UNIX_EPOCH).as_seconds_f64())
    };
    statement
        .with(INSERT)
        .bind(column(sagas, |new| new.definition.kind.as_str()))
        .bind(column(sagas, |new| as_i32(new.definition.version)))
        .bind(column(sagas, |new| new.definition.hash.as_str()))
        .bind(column(sagas, |new| new.saga.saga_id))
        .bind(column(sagas, |new| new.saga.subject_id))
        .bind(column(sagas, |new| new.save.instance.status.as_str()))
        .bind(column(sagas, |new| new.save.instance.step.as_str()))
        .bind(column(sagas, |new| new.save.instance.direction.as_str()))
        .bind(column(sagas, |new| new.save.instance.command_id.as_deref()))
        .bind(column(sagas, |new| new.save.instance.wait.as_str()))
        .bind(column(sagas, |new| new.save.instance.epoch))
        .bind(column(sagas, |new| new.save.instance.version))
        .bind(column(sagas, |new| Json(new.data)))
        .bind(column(sagas, |new| new.save.learned.as_ref().map(Json)))
        .bind(column(sagas, |new| new.saga.traceparent.as_deref()))
        .bind(column(sagas, first_try));
    log_in(statement, sagas.iter().map(|new| new.save));
}

/// The subject that has a live saga already, if that is the error.
fn busy_subject(error: &sqlx::Error, sagas: &[New<'_>]) -> Option<Uuid> {
    let error = error.as_database_error()?;
    if error.constraint() != Some(ONE_LIVE_SAGA) {
        return None;
    }
    let mut subjects = sagas.iter().map(|new| new.saga.subject_id);
    if sagas.len() == 1 {
        return subjects.next();
    }
    // For example: Key (subject_id)=(…) already exists.
    let detail = error.try_downcast_ref::<PgDatabaseError>()?.detail()?;
    subjects.find(|subject| detail.contains(&subject.to_string()))
}

/// An engine's claim on a saga that it resumes, saved with it.
#[derive(Clone, Copy)]
pub(crate) struct Lease<'a> {
    pub(crate) owner: &'a str,
    pub(crate) seconds: f64,
}

/// The LIMIT is only for the planner. It then expects one row instead of ten, and looks up each saga by its id
/// also in a plan that was made while the table was small.
const SAVE: &str = "saga_saved AS (
         UPDATE sagas SET status = new.status, stuck_reason = new.stuck_reason, step = new.step,
             direction = new.direction, command_id = new.command_id, wait = new.wait,
             waiting_reason = new.waiting_reason, attempt = new.attempt, asks = new.asks,
             epoch = new.epoch, version = new.version, learned = new.learned,
             failure = new.failure, step_since = new.step_since,
             next_action_at = new.next_action_at, updated_at = clock_timestamp(),
             lease_owner = coalesce($18, lease_owner),
             lease_until = coalesce(clock_timestamp() + make_interval(secs => $19), lease_until)
           FROM (SELECT * FROM unnest($1::uuid[], $2::bigint[], $3::text[], $4::text[], $5::text[],
                                      $6::text[], $7::text[], $8::text[], $9::text[], $10::int[],
                                      $11::int[], $12::bigint[], $13::bigint[], $14::jsonb[],
                                      $15::jsonb[], $16::timestamptz[], $17::timestamptz[])
                  LIMIT cardinality($1))
                AS new (id, expected, status, stuck_reason, step, direction, command_id, wait,
                        waiting_reason, attempt, asks, epoch, version, learned, failure, step_since,
                        next_action_at)
          WHERE sagas.id = new.id AND sagas.version = new.expected
         RETURNING sagas.id
     )";

/// Saves changed sagas and their timelines, if each is still at the version that it was changed from. After an
/// error, nothing of the transaction may be committed.
///
/// The rows are locked already. The version check stops a save that was prepared without the lock, for
/// example before its process was suspended.
pub(crate) async fn save(
    conn: &mut PgConnection,
    saves: &[&Save],
    lease: Option<Lease<'_>>,
) -> Result<(), Error> {
    if saves.is_empty() {
        return Ok(());
    }
    let mut statement = Statement::new();
    save_in(&mut statement, saves, lease);
    let saved = statement.select("ARRAY(SELECT id FROM saga_saved)");
    let saved: Vec<Uuid> = statement.execute(conn).await?.get(saved)?;
    let conflict = saves
        .iter()
        .find(|save| !saved.contains(&save.instance.saga_id));
    conflict.map_or(Ok(()), |save| Err(save.conflict()))
}

/// The CTE `saga_saved` has the ids of those that were at their version. The timelines grow in any case.
fn save_in(statement: &mut Statement, saves: &[&Save], lease: Option<Lease<'_>>) {
    statement
        .with(SAVE)
        .bind(column(saves, |save| save.instance.saga_id))
        .bind(column(saves, |save| save.version))
        .bind(column(saves, |save| save.instance.status.as_str()))
        .bind(column(saves, |save| save.instance.stuck_reason.as_deref()))
        .bind(column(saves, |save| save.instance.step.as_str()))
        .bind(column(saves, |save| save.instance.direction.as_str()))
        .bind(column(saves, |save| save.instance.command_id.as_deref()))
        .bind(column(saves, |save| save.wait()))
        .bind(column(saves, |save| {
            save.instance.waiting_reason.as_deref()
        }))
        .bind(column(saves, |save| as_i32(save.instance.attempt)))
        .bind(column(saves, |save| as_i32(save.instance.asks)))
        .bind(column(saves, |save| save.instance.epoch))
        .bind(column(saves, |save| save.instance.version))
        .bind(column(saves, |save| save.learned.as_ref().map(Json)))
        .bind(column(saves, |save| {
            save.instance.failure.as_ref().map(Json)
        }))
        .bind(column(saves, |save| save.instance.step_since))
        .bind(column(saves, |save| save.instance.next_action_at))
        .bind(lease.as_ref().map(|lease| lease.owner))
        .bind(lease.as_ref().map(|lease| lease.seconds));
    log_in(statement, saves.iter().copied());
}

const LOG: &str = "saga_logged AS (
         INSERT INTO saga_log (saga_id, entry, step, direction, command_id, detail)
         SELECT saga_id, entry, step, direction, command_id, detail
           FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[], $6::text[])
                WITH ORDINALITY AS line (saga_id, entry, step, direction, command_id, detail, ordinal)
          ORDER BY ordinal
     )";

/// Appends the new lines of their timelines.
fn log_in<'a>(statement: &mut Statement, saves: impl Iterator<Item = &'a Save>) {
    let mut lines: Vec<(Uuid, Line<'_>)> = Vec::new();
    for save in saves {
        let notes = save.notes.iter().map(Line::from);
        let all = notes.chain(save.log.iter().map(Line::from));
        lines.extend(all.map(|line| (save.instance.saga_id, line)));
    }
    statement
        .with(LOG)
        .bind(column(&lines, |(saga_id, _)| *saga_id))
        .bind(column(&lines, |(_, line)| line.entry))
        .bind(column(&lines, |(_, line)| line.step))
        .bind(column(&lines, |(_, line)| line.direction.as_str()))
        .bind(column(&lines, |(_, line)| line.command_id))
        .bind(column(&lines, |(_, line)| line.detail));
}

fn column<'a, I, T>(items: &'a [I], value: impl Fn(&'a I) -> T) -> Vec<T> {
    items.iter().map(value).collect()
}

fn as_i32(count: u32) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}
