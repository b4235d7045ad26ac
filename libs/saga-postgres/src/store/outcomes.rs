//! The statements for outcomes. Lock order: inbox rows by message, then sagas by id.

use sqlx::{AssertSqlSafe, PgConnection, postgres::PgRow};
use tercet_inbox::RECORD_ALL;
use tercet_statements::Statement;
use uuid::Uuid;

use super::{Save, save::save_in};
use crate::{error::Error, row::COLUMNS};

/// The name under which outcomes are recorded in the inbox, by whichever way they come.
const CONSUMER: &str = "saga";
/// `SQLSTATE`.
const DIVISION_BY_ZERO: &str = "22012";

/// Records the events in the inbox, and locks the saga of each that is no duplicate. `saga_ids` has the saga of each
/// event. A row has the saga's id as `wanted`. Its other columns are null if the saga does not exist.
pub(crate) async fn record_and_lock(
    conn: &mut PgConnection,
    event_ids: &[Uuid],
    saga_ids: &[Uuid],
) -> Result<Vec<PgRow>, Error> {
    // The array is complete before the first saga is locked. A lock returns the row's latest version, also one that a
    // rival committed while the insert waited.
    let sql = format!(
        "WITH recorded AS ({RECORD_ALL})
         SELECT wanted, saga.*
           FROM (SELECT wanted FROM unnest($2::uuid[], $3::uuid[]) AS outcome (event_id, wanted)
                  WHERE event_id = ANY (ARRAY(SELECT message_id FROM recorded)) ORDER BY wanted) AS first
           LEFT JOIN LATERAL (SELECT {COLUMNS} FROM sagas WHERE id = wanted FOR UPDATE) AS saga ON true"
    );
    let query = sqlx::query(AssertSqlSafe(sql)).bind(CONSUMER);
    Ok(query.bind(event_ids).bind(saga_ids).fetch_all(conn).await?)
}

/// The saga's row, without a lock.
pub(crate) async fn read_unlocked(
    conn: &mut PgConnection,
    saga_id: Uuid,
) -> Result<Option<PgRow>, Error> {
    let sql = format!("SELECT {COLUMNS} FROM sagas WHERE id = $1");
    let query = sqlx::query(AssertSqlSafe(sql)).bind(saga_id);
    Ok(query.fetch_optional(conn).await?)
}

/// Compare-and-set: records the event in the inbox and saves its saga, both or neither. Needs no transaction.
///
/// # Errors
/// [`Error::VersionConflict`] if the saga has changed since it was read, or the event is a duplicate.
pub(crate) async fn record_and_save(
    conn: &mut PgConnection,
    event_id: Uuid,
    save: &Save,
) -> Result<(), Error> {
    let mut statement = Statement::new();
    let record = format!("recorded AS ({RECORD_ALL})");
    statement.with(&record).bind(CONSUMER).bind([event_id]);
    save_in(&mut statement, &[save], None);
    // Only an error undoes the other parts, and plain SQL cannot raise one. The comment is for PostgreSQL's log.
    statement.select::<i64>("1 / (SELECT count(*) FROM recorded) /* harmless: a duplicate */");
    statement.select::<i64>(
        "1 / (SELECT count(*) FROM saga_saved) /* harmless: the saga has changed */",
    );
    match statement.execute(conn).await {
        Ok(_) => Ok(()),
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some(DIVISION_BY_ZERO) => {
            Err(save.conflict())
        }
        Err(error) => Err(error.into()),
    }
}
