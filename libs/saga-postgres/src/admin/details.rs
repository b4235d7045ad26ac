//! What a saga holds beside its state: its data, and the results and errors of its steps.

use std::collections::BTreeMap;

use serde_json::Value;
use sqlx::{PgConnection, types::Json};
use tercet_saga::{Entry, Failure, STEP_ERROR};
use uuid::Uuid;

use crate::store::STEP_RESULT;

/// The data, results and errors of a saga of any kind, also of one that this program cannot run.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Details {
    /// The saga's data, with what [`Saga::learn_from`](tercet_saga::Saga::learn_from) has added.
    pub data: Value,
    /// The reason why the saga compensates, if it does.
    pub failure: Option<Failure>,
    /// The reason why the saga is stuck, if it is, with its text, such as the message of a refusal.
    pub stuck_cause: Option<String>,
    /// The result of each step, by the step's name. See [`results`].
    pub results: BTreeMap<String, Value>,
    /// The last error of each step's command or undo, by the step's name. It is kept also if the step has succeeded
    /// since.
    pub last_errors: BTreeMap<String, String>,
}

/// Reads a saga's data, and the results and errors of its steps.
///
/// # Errors
/// The database is unavailable, or has no such saga.
pub async fn details(conn: &mut PgConnection, saga_id: Uuid) -> sqlx::Result<Details> {
    let query = sqlx::query_as(
        "SELECT coalesce(learned, data), failure,
                (SELECT detail FROM saga_log WHERE saga_id = $1 AND entry = $2 AND stuck_reason IS NOT NULL
                  ORDER BY seq DESC LIMIT 1)
           FROM sagas WHERE id = $1",
    );
    let query = query.bind(saga_id).bind(Entry::Stuck.as_str());
    let (data, failure, stuck_cause): (Value, Option<Value>, _) =
        query.fetch_one(&mut *conn).await?;
    let errors = sqlx::query_as(
        "SELECT DISTINCT ON (step) step, detail FROM saga_log
          WHERE saga_id = $1 AND entry = $2 ORDER BY step, seq DESC",
    );
    let errors = errors.bind(saga_id).bind(STEP_ERROR);
    Ok(Details {
        data,
        // A corrupt row is shown too.
        failure: failure.and_then(|failure| serde_json::from_value(failure).ok()),
        stuck_cause,
        last_errors: errors.fetch_all(&mut *conn).await?.into_iter().collect(),
        results: results(conn, saga_id).await?,
    })
}

/// Returns what [`Participants::result_of`](crate::Participants::result_of) has kept of each step's reply, by the
/// step's name.
///
/// # Errors
/// The database is unavailable.
pub async fn results(
    conn: &mut PgConnection,
    saga_id: Uuid,
) -> sqlx::Result<BTreeMap<String, Value>> {
    let query = sqlx::query_as::<_, (String, Json<Value>)>(
        "SELECT step, detail::json FROM saga_log WHERE saga_id = $1 AND entry = $2",
    );
    let rows = query
        .bind(saga_id)
        .bind(STEP_RESULT)
        .fetch_all(conn)
        .await?;
    Ok(rows
        .into_iter()
        .map(|(step, json)| (step, json.0))
        .collect())
}
