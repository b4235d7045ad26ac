//! The lines of a timeline that the engine adds to those of the transitions.
//!
//! Results and errors are such lines, and not columns. So they need no migration, are archived with their saga, and
//! cost a saga without any nothing.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::{AssertSqlSafe, PgConnection, Row as _, types::Json};
use tercet_saga::{
    CALL_QUEUED, CAUGHT_UP, COMMAND_REJECTED, Direction, Judgement, LogEntry, RESTORED, Results,
    STEP_ERROR, STEP_LEFT_OUT, Status, Terms,
};
use uuid::Uuid;

use super::row::{SagaRow, corrupt};
use crate::error::Error;

/// The detail is the step's result as JSON.
pub const STEP_RESULT: &str = "STEP_RESULT";

/// The detail is the decision as JSON. Only the first decision for a wait is stored.
pub const STEP_DECISION: &str = "STEP_DECISION";
/// The detail is the saga's data as JSON, as it was before this step's reply changed it.
pub const FORMER_DATA: &str = "FORMER_DATA";
/// The detail has [`Terms`] as JSON. A later line adds to the earlier ones.
pub const SAGA_TERMS: &str = "SAGA_TERMS";
/// The detail is what [`Participants::arguments_of`](crate::Participants::arguments_of) returned when the step started.
pub const STEP_ARGUMENTS: &str = "STEP_ARGUMENTS";
/// Only release 0.1.12 has written these.
const LEARNED_TERMS: &str = "LEARNED_TERMS";
/// These lines are data, and are left out where a timeline is shown.
pub(crate) const HIDDEN: &[&str] = &[
    STEP_RESULT,
    STEP_DECISION,
    FORMER_DATA,
    SAGA_TERMS,
    STEP_ARGUMENTS,
    LEARNED_TERMS,
];

/// The decision for a wait, as the timeline stores it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct KeptDecision {
    pub(crate) step: String,
    pub(crate) event_type: String,
    pub(crate) body: Value,
}

/// A line about the command that was outstanding before a transition.
pub(crate) struct Note {
    pub(crate) entry: &'static str,
    pub(crate) step: String,
    pub(crate) direction: Direction,
    pub(crate) command_id: Option<String>,
    pub(crate) detail: String,
}

/// A row of `saga_log`.
pub(super) struct Line<'a> {
    pub(super) entry: &'static str,
    pub(super) step: &'a str,
    pub(super) direction: Direction,
    pub(super) command_id: Option<&'a str>,
    pub(super) detail: &'a str,
}

impl<'a> From<&'a Note> for Line<'a> {
    fn from(note: &'a Note) -> Self {
        Self {
            entry: note.entry,
            step: &note.step,
            direction: note.direction,
            command_id: note.command_id.as_deref(),
            detail: &note.detail,
        }
    }
}

impl<'a> From<&'a LogEntry> for Line<'a> {
    fn from(line: &'a LogEntry) -> Self {
        Self {
            entry: line.name(),
            step: &line.step,
            direction: line.direction,
            command_id: line.command_id.as_deref(),
            detail: &line.detail,
        }
    }
}

/// What a transition needs from its saga's timeline.
#[derive(Default)]
pub(crate) struct History {
    pub(crate) left_out: Vec<String>,
    /// A line [is blocked](LogEntry::is_blocked).
    pub(crate) was_blocked: bool,
    /// It has the line `RESUMED` with the detail `RESTORED`.
    pub(crate) was_restored: bool,
    /// No such line with the detail `CAUGHT_UP` follows that one.
    pub(crate) is_behind: bool,
    pub(crate) terms: Terms,
    pub(crate) results: Results,
    pub(crate) decisions: Vec<KeptDecision>,
    /// The steps that have succeeded or were refused. They are read only for a saga with a decision.
    pub(crate) ended: Vec<String>,
    /// The step and the detail of each line [`FORMER_DATA`].
    pub(crate) former_data: Vec<(String, String)>,
}

impl History {
    /// Returns the judgement of a decision that changes nothing, because its step has one already or was left out.
    pub(crate) fn judge(&self, decision: &KeptDecision, status: Status) -> Option<Judgement> {
        let step = &decision.step;
        if self.left_out.contains(step) {
            return Some(Judgement::Late);
        }
        let first = self.decisions.iter().find(|first| first.step == *step)?;
        Some(match status {
            _ if first != decision => Judgement::Late,
            _ if self.ended.contains(step) => Judgement::Applied,
            Status::Running => Judgement::Early,
            _ => Judgement::Late,
        })
    }
}

/// Gives each of these locked rows its history. `check` is [the check for a restore](crate::EngineBuilder::restore_check).
pub(crate) async fn read_histories(
    conn: &mut PgConnection,
    rows: Vec<&mut SagaRow>,
    check: Option<&str>,
) -> Result<(), Error> {
    if rows.is_empty() {
        return Ok(());
    }
    let saga_ids: Vec<Uuid> = rows.iter().map(|row| row.saga.saga_id).collect();
    let check = check.unwrap_or("NULL");
    let query = sqlx::query(AssertSqlSafe(format!(
        "SELECT coalesce(left_out, '{{}}') AS left_out, was_blocked IS TRUE AS was_blocked, restores[1] AS last_restore,
                coalesce(decisions, '{{}}') AS decisions,
                CASE WHEN decisions IS NULL THEN '{{}}' ELSE coalesce(ended, '{{}}') END AS ended,
                coalesce(former_data, '[]') AS former_data, coalesce(terms, '[]') AS terms, coalesce(results, '[]') AS results,
                (SELECT {check}) AS checked
           FROM unnest($1::uuid[]) WITH ORDINALITY AS it (id, ordinal), LATERAL (
                SELECT array_agg(step) FILTER (WHERE entry = $2) AS left_out,
                       bool_or((entry, detail) = ('WAITING', $3) OR (entry = 'STUCK' AND starts_with(detail, $4))) AS was_blocked,
                       array_agg(detail ORDER BY seq DESC) FILTER (WHERE entry = 'RESUMED' AND detail = ANY ($5)) AS restores,
                       array_agg(detail::json) FILTER (WHERE entry = $6) AS decisions,
                       json_agg(ARRAY[step, detail] ORDER BY seq) FILTER (WHERE entry = $7) AS former_data,
                       json_agg(detail::json ORDER BY seq) FILTER (WHERE entry = $8) AS terms,
                       json_agg(ARRAY[step, detail]) FILTER (WHERE entry = $9) AS results,
                       array_agg(step) FILTER (WHERE entry IN ('STEP_SUCCEEDED', 'STEP_REFUSED')) AS ended
                  FROM saga_log WHERE saga_id = it.id) AS lines
          ORDER BY ordinal"
    )));
    let histories = query
        .bind(saga_ids)
        .bind(STEP_LEFT_OUT)
        .bind(CALL_QUEUED)
        .bind(COMMAND_REJECTED)
        .bind([RESTORED, CAUGHT_UP])
        .bind(STEP_DECISION)
        .bind(FORMER_DATA)
        .bind(SAGA_TERMS)
        .bind(STEP_RESULT)
        .fetch_all(conn)
        .await?;
    for (row, history) in rows.into_iter().zip(histories) {
        let decisions: Vec<Json<KeptDecision>> = history.try_get("decisions")?;
        let Json(former_data) = history.try_get("former_data")?;
        let last_restore: Option<&str> = history.try_get("last_restore")?;
        let Json::<Vec<Terms>>(terms) = history.try_get("terms")?;
        let Json::<Vec<(String, String)>>(results) = history.try_get("results")?;
        let parse = |(step, json): (String, String)| Ok((step, serde_json::from_str(&json)?));
        // A condition would take a missing result for a step that has none.
        let results = results.into_iter().map(parse).collect::<Result<_, _>>();
        let results = results.unwrap_or_else(|error| {
            row.state = Err(corrupt(row.saga.saga_id, "results", error));
            Results::new()
        });
        row.history = History {
            terms: terms.into_iter().collect(),
            results,
            is_behind: last_restore == Some(RESTORED),
            former_data,
            left_out: history.try_get("left_out")?,
            was_blocked: history.try_get("was_blocked")?,
            was_restored: last_restore.is_some(),
            decisions: decisions.into_iter().map(|Json(kept)| kept).collect(),
            ended: history.try_get("ended")?,
        };
    }
    Ok(())
}

/// The error of one send, redacted.
#[derive(Clone)]
pub(crate) struct SendFault {
    pub(crate) saga_id: Uuid,
    pub(crate) command_id: String,
    pub(crate) text: String,
}

/// Adds each error to the timeline of its saga, which is locked, if its command is outstanding and its last error was
/// another.
pub(crate) async fn record_errors(
    conn: &mut PgConnection,
    errors: &[&SendFault],
) -> Result<(), Error> {
    if errors.is_empty() {
        return Ok(());
    }
    let saga_ids: Vec<Uuid> = errors.iter().map(|error| error.saga_id).collect();
    let commands: Vec<&str> = errors.iter().map(|error| &*error.command_id).collect();
    let texts: Vec<&str> = errors.iter().map(|error| &*error.text).collect();
    // The LIMIT keeps it one index lookup for each, as in `lock`.
    let insert = sqlx::query(
        "INSERT INTO saga_log (saga_id, entry, step, direction, command_id, detail)
         SELECT error.saga_id, $4, saga.step, saga.direction, error.command_id, error.detail
           FROM unnest($1::uuid[], $2::text[], $3::text[]) AS error (saga_id, command_id, detail),
                LATERAL (SELECT step, direction, command_id FROM sagas WHERE id = error.saga_id LIMIT 1) AS saga
          WHERE saga.command_id = error.command_id AND error.detail IS DISTINCT FROM (
                SELECT last.detail FROM saga_log AS last
                 WHERE last.saga_id = error.saga_id AND last.entry = $4 AND last.command_id = error.command_id
                 ORDER BY last.seq DESC LIMIT 1)",
    );
    let insert = insert.bind(saga_ids).bind(commands).bind(texts);
    insert.bind(STEP_ERROR).execute(conn).await?;
    Ok(())
}
