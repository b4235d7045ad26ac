//! How the row of a saga is read.

use serde::de::DeserializeOwned;
use sqlx::{
    Row as _,
    postgres::PgRow,
    types::{Json, JsonRawValue},
};
use tercet_saga::{
    DefinitionId, Instance, Reply as _, Rules, Saga, Wait, lost_fields, recovery::Candidate,
};
use time::OffsetDateTime;
use uuid::Uuid;

use super::History;
use crate::{
    error::Error,
    participants::{BoxError, SagaRef},
};

/// A saga is stuck for this reason if it was started by steps that no program here has.
pub const UNKNOWN_DEFINITION: &str = "UNKNOWN_DEFINITION";
/// A saga is stuck for this reason if its row cannot be read, or is at a step where it cannot continue.
pub const CORRUPT_ROW: &str = "CORRUPT_ROW";

/// In the column `wait`, for [`Wait::Acked`] at a step that waits for a person. Statements know no definitions, and
/// tell sleeping sagas by this.
pub(super) const ASLEEP: &str = "ASLEEP";

/// The locked row of a saga of any kind.
pub(crate) struct SagaRow {
    pub(crate) saga: SagaRef,
    /// Its definition, status, timer and lease.
    pub(crate) head: Candidate,
    pub(crate) version: i64,
    /// The database's clock when the row was read.
    pub(crate) now: OffsetDateTime,
    /// An error counts only if the definition is known: another version may store other values.
    pub(crate) state: Result<State, Error>,
    /// Read separately, and only if its definition needs it.
    pub(crate) history: History,
}

/// Where a saga stands. Its definition knows the type of its data.
pub(crate) struct State {
    pub(crate) instance: Instance<Box<JsonRawValue>>,
    /// It could not be run here, and now it can. The instance does not have the flag.
    pub(crate) was_quarantined: bool,
    pub(crate) saved_at: OffsetDateTime,
}

/// The columns that this module reads.
pub(super) const COLUMNS: &str = "id, kind, subject_id, definition_version, definition_hash, status, \
     stuck_reason, step, direction, command_id, wait, waiting_reason, attempt, asks, epoch, version, \
     data, learned, failure, traceparent, started_at, step_since, next_action_at, lease_until, updated_at, \
     clock_timestamp() AS read_at";

impl SagaRow {
    pub(super) fn read(row: &PgRow) -> Result<Self, Error> {
        let (head, now) = candidate(row)?;
        Ok(Self {
            saga: saga_ref(row)?,
            version: row.try_get("version")?,
            state: state(row, &head),
            history: History::default(),
            head,
            now,
        })
    }
}

impl State {
    /// The saga with the data type of its definition.
    pub(crate) fn typed<S: Saga>(self) -> Result<Instance<S::Data>, Error> {
        let saga_id = self.instance.saga_id;
        let (run, data, learned) = self.instance.into_parts();
        let parse = |column, json: Box<JsonRawValue>| read_data::<S>(saga_id, column, json.get());
        let learned = learned.map(|json| parse("learned", json)).transpose()?;
        Ok(run.with_data(parse("data", data)?, learned))
    }
}

/// Reads one form of a saga's data, which `column` names for an error.
pub(crate) fn read_data<S: Saga>(
    saga_id: Uuid,
    column: &'static str,
    json: &str,
) -> Result<S::Data, Error> {
    parse::<S>(json).map_err(|error| {
        if S::KEEPS_FIELDS || S::Reply::RULES == Rules::SDK {
            corrupt(saga_id, column, OtherRelease(error.to_string()).into())
        } else {
            corrupt(saga_id, column, error)
        }
    })
}

/// Why this program cannot read data whose type changes from release to release. Another release may have written it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct OtherRelease(String);

fn parse<S: Saga>(json: &str) -> Result<S::Data, BoxError> {
    if S::KEEPS_FIELDS {
        no_loss(&lost_fields::<S>(&serde_json::from_str(json)?)?)?;
    }
    Ok(serde_json::from_str(json)?)
}

/// Fails as [`read_data`] does if this program would lose fields of the saga's results.
pub(crate) fn require_no_loss(saga_id: Uuid, lost: &[String]) -> Result<(), Error> {
    no_loss(lost).map_err(|why| corrupt(saga_id, "results", OtherRelease(why).into()))
}

fn no_loss(lost: &[String]) -> Result<(), String> {
    match &*lost.join(", ") {
        "" => Ok(()),
        lost => Err(format!(
            "this program would lose {lost}; roll it back, or add #[serde(alias)] or DROPPED_FIELDS"
        )),
    }
}

pub(super) fn saga_ref(row: &PgRow) -> sqlx::Result<SagaRef> {
    Ok(SagaRef {
        saga_id: row.try_get("id")?,
        subject_id: row.try_get("subject_id")?,
        traceparent: row.try_get("traceparent")?,
    })
}

/// The columns that decide whether the saga is orphaned, and the database's clock when the row was read.
pub(super) fn candidate(row: &PgRow) -> Result<(Candidate, OffsetDateTime), Error> {
    let saga_id = row.try_get("id")?;
    let candidate = Candidate {
        saga_id,
        definition: DefinitionId {
            kind: row.try_get("kind")?,
            version: number(
                saga_id,
                "definition_version",
                row.try_get("definition_version")?,
            )?,
            hash: row.try_get("definition_hash")?,
        },
        status: parsed(row, saga_id, "status")?,
        next_action_at: row.try_get("next_action_at")?,
        lease_until: row.try_get("lease_until")?,
    };
    Ok((candidate, row.try_get("read_at")?))
}

fn state(row: &PgRow, head: &Candidate) -> Result<State, Error> {
    let saga_id = head.saga_id;
    let data = json(row, saga_id, "data")?;
    let stuck_reason: Option<String> = row.try_get("stuck_reason")?;
    let was_quarantined = matches!(
        stuck_reason.as_deref(),
        Some(UNKNOWN_DEFINITION | CORRUPT_ROW)
    );
    let instance = Instance {
        saga_id,
        status: head.status,
        stuck_reason: stuck_reason.filter(|_| !was_quarantined),
        step: row.try_get("step")?,
        direction: parsed(row, saga_id, "direction")?,
        command_id: row.try_get("command_id")?,
        wait: match row.try_get("wait")? {
            ASLEEP => Wait::Acked,
            _ => parsed(row, saga_id, "wait")?,
        },
        waiting_reason: row.try_get("waiting_reason")?,
        attempt: number(saga_id, "attempt", row.try_get("attempt")?)?,
        asks: number(saga_id, "asks", row.try_get("asks")?)?,
        epoch: row.try_get("epoch")?,
        version: row.try_get("version")?,
        data: data.ok_or_else(|| corrupt(saga_id, "data", "it is null".into()))?,
        learned: json(row, saga_id, "learned")?,
        failure: json(row, saga_id, "failure")?,
        started_at: row.try_get("started_at")?,
        step_since: row.try_get("step_since")?,
        next_action_at: head.next_action_at,
    };
    Ok(State {
        instance,
        was_quarantined,
        saved_at: row.try_get("updated_at")?,
    })
}

fn json<T: DeserializeOwned>(
    row: &PgRow,
    saga_id: Uuid,
    column: &'static str,
) -> Result<Option<T>, Error> {
    match row.try_get::<Option<Json<T>>, _>(column) {
        Ok(value) => Ok(value.map(|Json(value)| value)),
        Err(sqlx::Error::ColumnDecode { source, .. }) => Err(corrupt(saga_id, column, source)),
        Err(other) => Err(Error::Database(other)),
    }
}

/// A stored enum name.
fn parsed<T>(row: &PgRow, saga_id: Uuid, column: &'static str) -> Result<T, Error>
where
    T: std::str::FromStr<Err: std::error::Error + Send + Sync + 'static>,
{
    let name: String = row.try_get(column)?;
    name.parse()
        .map_err(|error: T::Err| corrupt(saga_id, column, Box::new(error)))
}

fn number(saga_id: Uuid, column: &'static str, value: i32) -> Result<u32, Error> {
    u32::try_from(value).map_err(|error| corrupt(saga_id, column, Box::new(error)))
}

pub(super) fn corrupt(saga_id: Uuid, column: &'static str, source: BoxError) -> Error {
    Error::Corrupt {
        saga_id,
        column,
        source,
    }
}
