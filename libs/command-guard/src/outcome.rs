//! A command's outcome, stored in its guard.
//!
//! The event with an outcome may never reach its saga, which then sends the command again. Executing it again could
//! give another result. So the transaction that decides a command also stores the outcome in its guard, and every
//! repeat gets that copy. Only a guard without an outcome is updated, so of two workers that decide one command, the
//! second fails.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::{PgConnection, types::Json};
use tercet_statements::{Column, Results, Statement};
use uuid::Uuid;

use crate::{CommandKey, Direction, Error};

/// The outcome event of a command. The guard keeps a full copy, because outbox rows are purged and guards are not.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KeptOutcome {
    /// The event's id on its topic. The receiver deduplicates by it, whichever copy arrives first.
    pub event_id: Uuid,
    /// The type of the payload.
    pub event_type: String,
    /// The event's body, as it was published.
    pub payload: Value,
    /// The event's own headers, including the ids of the saga and the command.
    pub headers: BTreeMap<String, String>,
}

/// Stores the outcome of an admitted command, in the transaction that decides it.
///
/// A command has one outcome. For a second one this returns [`Error::NotOpen`], and the caller must roll
/// back.
pub async fn keep_outcome(
    conn: &mut PgConnection,
    saga_id: Uuid,
    step: &str,
    direction: Direction,
    outcome: &KeptOutcome,
) -> Result<(), Error> {
    let decision = DecidedCommand {
        saga_id,
        step,
        direction,
        outcome,
    };
    keep_outcomes(conn, &[decision]).await
}

/// The outcome of an admitted command, for [`keep_outcomes`].
#[derive(Debug, Clone, Copy)]
pub struct DecidedCommand<'a> {
    /// The saga that sent the command.
    pub saga_id: Uuid,
    /// The command's step.
    pub step: &'a str,
    /// The command's direction.
    pub direction: Direction,
    /// The outcome to store.
    pub outcome: &'a KeptOutcome,
}

/// Stores the outcomes of commands of different sagas with one statement, as [`keep_outcome`] does for one.
pub async fn keep_outcomes(
    conn: &mut PgConnection,
    decisions: &[DecidedCommand<'_>],
) -> Result<(), Error> {
    let mut statement = Statement::new();
    let kept = keep_outcomes_in(&mut statement, decisions, None);
    kept.check(&statement.execute(conn).await?)
}

/// Adds the work of [`keep_outcomes`] to `statement`, which saves a round trip. Call it once for a statement.
///
/// `added_fields` is an SQL expression: a `jsonb` object to add to each payload, as another part adds it to the event.
pub fn keep_outcomes_in(
    statement: &mut Statement,
    decisions: &[DecidedCommand<'_>],
    added_fields: Option<&'static str>,
) -> Kept {
    let sagas: Vec<Uuid> = decisions.iter().map(|decided| decided.saga_id).collect();
    let steps: Vec<&str> = decisions.iter().map(|decided| decided.step).collect();
    let directions: Vec<&str> = decisions
        .iter()
        .map(|decided| decided.direction.as_str())
        .collect();
    let outcomes: Vec<_> = decisions
        .iter()
        .map(|decided| Json(decided.outcome))
        .collect();
    let outcome = with_fields(added_fields);
    // The LIMIT is only for the planner. It then expects one row instead of ten, and looks up each guard by the
    // index also in a plan that was made while the table was small.
    let part = format!(
        "guards_decided AS (
             UPDATE command_guards g SET outcome = {outcome}
               FROM (SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::jsonb[]) WITH ORDINALITY
                      LIMIT cardinality($1)) AS decision (saga_id, step, direction, event, ordinal)
              WHERE g.saga_id = decision.saga_id AND g.step = decision.step
                AND g.direction = decision.direction AND g.outcome IS NULL
             RETURNING ordinal
         )"
    );
    let part = statement.with(&part);
    part.bind(sagas).bind(steps).bind(directions).bind(outcomes);
    let command = |decided: &DecidedCommand<'_>| {
        (decided.saga_id, decided.step.to_owned(), decided.direction)
    };
    Kept {
        commands: decisions.iter().map(command).collect(),
        ordinals: statement.select("ARRAY(SELECT ordinal FROM guards_decided)"),
    }
}

/// Adds the guard of a forward command to `statement`, together with its outcome if it has one.
///
/// Use it in place of [`admit_forward`](crate::admit_forward) for a command that has changed nothing but this
/// transaction, and is probably new. If it is not, the check fails, and the rollback takes its effect back.
pub fn admit_executed_in(
    statement: &mut Statement,
    command: &CommandKey,
    outcome: Option<&KeptOutcome>,
    added_fields: Option<&'static str>,
) -> Kept {
    let part = format!(
        "guards_decided AS (
             INSERT INTO command_guards (saga_id, step, direction, command_id, epoch, outcome)
             SELECT $1, $2, 'FORWARD', $3, $4, {} FROM cast($5 AS jsonb) AS event
              WHERE NOT EXISTS (SELECT FROM command_guards WHERE saga_id = $1 AND epoch > $4)
                 ON CONFLICT DO NOTHING RETURNING 1::bigint AS ordinal
         )",
        with_fields(added_fields)
    );
    let part = statement
        .with(&part)
        .bind(command.saga_id)
        .bind(&command.step);
    part.bind(&command.command_id)
        .bind(command.epoch)
        .bind(outcome.map(Json));
    Kept {
        commands: vec![(command.saga_id, command.step.clone(), Direction::Forward)],
        ordinals: statement.select("ARRAY(SELECT ordinal FROM guards_decided)"),
    }
}

fn with_fields(added_fields: Option<&str>) -> String {
    let added =
        |fields| format!("jsonb_set(event, '{{payload}}', (event -> 'payload') || {fields})");
    added_fields.map_or("event".to_owned(), added)
}

/// The outcomes that [`keep_outcomes_in`] has added to a statement. Check them after the statement has run.
#[derive(Debug)]
#[must_use = "check it before the commit"]
pub struct Kept {
    commands: Vec<(Uuid, String, Direction)>,
    /// Of the commands that were open, from 1.
    ordinals: Column<Vec<i64>>,
}

impl Kept {
    /// Returns [`Error::NotOpen`] unless each command has got its outcome. Then the caller must roll back.
    pub fn check(self, results: &Results) -> Result<(), Error> {
        let ordinals = results.get(self.ordinals)?;
        let mut commands = (1..).zip(self.commands);
        match commands.find(|(ordinal, _)| !ordinals.contains(ordinal)) {
            None => Ok(()),
            Some((_, (saga_id, step, direction))) => Err(Error::NotOpen {
                saga_id,
                step,
                direction,
            }),
        }
    }
}

pub(crate) fn parse(stored: Value, command_id: &str) -> Result<KeptOutcome, Error> {
    serde_json::from_value(stored).map_err(|source| Error::CorruptOutcome {
        command_id: command_id.to_owned(),
        source,
    })
}
