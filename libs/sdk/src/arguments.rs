//! What a step was sent, and what its undo gets.
//!
//! Both are made by code, which the next release can change, for example to another amount. So a step that has an undo
//! stores both in its saga's timeline when it starts. Its repetitions and its undo get what is stored.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sqlx::{PgPool, types::Json};
use tercet_crash_point::durable;
use tercet_saga::Direction;
use tercet_saga_postgres::{Outgoing, STEP_ARGUMENTS};

use crate::command::Command;

/// A handler's name and its argument.
type Sent = (String, Value);

/// An argument that is made from results is missing until the step is sent, and then has a line of its own.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Arguments {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    step: Option<Sent>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    undo: Option<Sent>,
}

impl Arguments {
    pub(crate) fn of(step: &Command, undo: &Command) -> Self {
        let sent = |command: &Command| {
            (!command.needs_results()).then(|| (command.name.to_owned(), command.payload.clone()))
        };
        Self {
            step: sent(step),
            undo: sent(undo),
        }
    }

    /// Returns what is stored for a command. A release that calls another handler makes the argument anew.
    pub(crate) fn of_lines(
        lines: Vec<Self>,
        command: &Command,
        direction: Direction,
    ) -> Option<Value> {
        let found = lines.into_iter().find_map(|line| match direction {
            Direction::Forward => line.step,
            // Only an action's own undo is made from results, and it has the argument of its step.
            Direction::Backward if command.needs_results() => line
                .step
                .map(|(name, argument)| (format!("undo-{name}"), argument)),
            Direction::Backward => line.undo,
        });
        found
            .filter(|(name, _)| name == command.name)
            .map(|(_, argument)| argument)
    }
}

pub(crate) async fn read(pool: &PgPool, sent: &Outgoing<Command>) -> sqlx::Result<Option<Value>> {
    let query = sqlx::query_scalar(
        "SELECT detail::json FROM saga_log WHERE (saga_id, entry, step) = ($1, $2, $3) ORDER BY seq",
    );
    let query = query
        .bind(sent.saga_id)
        .bind(STEP_ARGUMENTS)
        .bind(sent.step);
    let lines: Vec<Json<Arguments>> = query.fetch_all(pool).await?;
    let lines = lines.into_iter().map(|Json(line)| line).collect();
    Ok(Arguments::of_lines(lines, &sent.command, sent.direction))
}

/// Stores the argument of a step that was made from results.
pub(crate) async fn store(
    pool: &PgPool,
    sent: &Outgoing<Command>,
    argument: &Value,
) -> sqlx::Result<()> {
    let line = Arguments {
        step: Some((sent.command.name.to_owned(), argument.clone())),
        undo: None,
    };
    let insert = sqlx::query(
        "INSERT INTO saga_log (saga_id, entry, step, direction, detail) VALUES ($1, $2, $3, 'FORWARD', $4)",
    );
    let insert = insert
        .bind(sent.saga_id)
        .bind(STEP_ARGUMENTS)
        .bind(sent.step)
        .bind(json!(line).to_string());
    durable("arguments.store", insert.execute(pool))
        .await
        .map(drop)
}

/// Deletes the arguments of a step that has only run with those of a later release.
pub(crate) async fn forget(pool: &PgPool, sent: &Outgoing<Command>) -> sqlx::Result<()> {
    let delete = sqlx::query("DELETE FROM saga_log WHERE (saga_id, entry, step) = ($1, $2, $3)");
    let delete = delete
        .bind(sent.saga_id)
        .bind(STEP_ARGUMENTS)
        .bind(sent.step);
    durable("arguments.forget", delete.execute(pool))
        .await
        .map(drop)
}

/// Returns the argument for a handler that rejects the stored one: this release's fields, with the stored values.
pub(crate) fn upgraded(stored: &Value, fresh: Value) -> Value {
    match (stored, fresh) {
        (Value::Object(stored), Value::Object(mut fields))
            if stored.keys().all(|name| fields.contains_key(name)) =>
        {
            for (name, value) in stored {
                let fresh = fields.remove(name).unwrap_or_default();
                fields.insert(name.clone(), upgraded(value, fresh));
            }
            fields.into()
        }
        _ => stored.clone(),
    }
}
