//! Locks sagas and reads their rows.
//!
//! Two inputs for one saga must not both start from the same state. So a transition locks the saga's row first, and the
//! second input waits for the commit of the first. If a process crashes, PostgreSQL releases its locks with its
//! connection.
//!
//! To avoid deadlocks, every transaction locks in one order: inbox rows by message, sagas by id, then their subjects.

use sqlx::{AssertSqlSafe, PgConnection, Row as _, postgres::PgRow};
use tercet_inbox::RECORD_ALL;
use uuid::Uuid;

use super::row::{COLUMNS, SagaRow};
use crate::error::Error;

/// The name under which outcomes are recorded in the inbox, by whichever way they come. Give it to the outcomes'
/// consumer in [`inbox_names`](tercet_inbox::ConsumerOptions::inbox_names), so that their rows are purged.
pub const INBOX_NAME: &str = "saga";

/// Whether to wait for a transaction that has locked a saga's row.
#[derive(Clone, Copy)]
pub(crate) enum IfLocked {
    /// Wait, then see what it committed.
    Wait,
    /// Skip the saga.
    Skip,
}

/// The rows of these sagas, locked until the caller's transaction ends. They are locked in the order of their ids, so
/// that two batches never wait for each other. A saga that does not exist is left out.
pub(crate) async fn lock(
    conn: &mut PgConnection,
    saga_ids: &[Uuid],
    if_locked: IfLocked,
) -> Result<Vec<SagaRow>, Error> {
    let skip = match if_locked {
        IfLocked::Wait => "",
        IfLocked::Skip => " SKIP LOCKED",
    };
    // One index lookup for each: a plan that was made while there were few sagas stays good when there are
    // many.
    let sql = format!(
        "SELECT saga.* FROM (SELECT id FROM unnest($1::uuid[]) AS id ORDER BY id) AS wanted,
                LATERAL (SELECT {COLUMNS} FROM sagas WHERE sagas.id = wanted.id FOR UPDATE{skip}) AS saga"
    );
    let query = sqlx::query(AssertSqlSafe(sql)).bind(saga_ids);
    let rows = query.fetch_all(conn).await?;
    rows.iter().map(SagaRow::read).collect()
}

/// The row of a saga, without a lock.
pub(crate) async fn read(conn: &mut PgConnection, saga_id: Uuid) -> Result<SagaRow, Error> {
    let sql = format!("SELECT {COLUMNS} FROM sagas WHERE id = $1");
    let query = sqlx::query(AssertSqlSafe(sql)).bind(saga_id);
    let row = query.fetch_optional(conn).await?;
    SagaRow::read(&row.ok_or(Error::Unknown { saga_id })?)
}

/// Records the events in the inbox, and locks the saga of each that is no duplicate. `saga_ids` has the saga of each
/// event.
///
/// # Errors
/// [`Error::Unknown`] if one of those sagas does not exist.
pub(crate) async fn record_and_lock(
    conn: &mut PgConnection,
    event_ids: &[Uuid],
    saga_ids: &[Uuid],
) -> Result<Vec<SagaRow>, Error> {
    // The array is complete before the first saga is locked. A lock returns the row's latest version, also one that a
    // concurrent transaction committed while the insert waited.
    let sql = format!(
        "WITH recorded AS ({RECORD_ALL})
         SELECT wanted, saga.*
           FROM (SELECT wanted FROM unnest($2::uuid[], $3::uuid[]) AS outcome (event_id, wanted)
                  WHERE event_id = ANY (ARRAY(SELECT message_id FROM recorded)) ORDER BY wanted) AS first
           LEFT JOIN LATERAL (SELECT {COLUMNS} FROM sagas WHERE id = wanted FOR UPDATE) AS saga ON true"
    );
    let query = sqlx::query(AssertSqlSafe(sql)).bind(INBOX_NAME);
    let rows = query.bind(event_ids).bind(saga_ids).fetch_all(conn).await?;
    let read = |row: &PgRow| {
        let saga_id = row.try_get("wanted")?;
        let found: Option<Uuid> = row.try_get("id")?;
        found.ok_or(Error::Unknown { saga_id })?;
        SagaRow::read(row)
    };
    rows.iter().map(read).collect()
}
