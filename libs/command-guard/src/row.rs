//! The two statements that insert a guard or read the existing one.

use std::collections::HashSet;

use serde_json::Value;
use sqlx::{AssertSqlSafe, PgConnection, Row as _};
use uuid::Uuid;

use crate::{CommandKey, Direction, Error, admission::Existing, outcome};

/// First statement: inserts the guards, except of commands that have one or whose epoch is stale. Returns for
/// each command whether its row was inserted.
///
/// It waits for a transaction that has inserted the same row. A statement that waited cannot see what that
/// transaction committed, so only [`read_guard`] shows why a row was not inserted. Rows are inserted in the order
/// of their keys, so that two batches never wait for each other.
///
/// With `undone`, a guard that exists is flagged too, unless its epoch is higher. That waits for a transaction that
/// has the row locked, for example to store its outcome.
pub(crate) async fn insert_guards(
    conn: &mut PgConnection,
    commands: &[&CommandKey],
    direction: Direction,
    undone: bool,
) -> Result<Vec<bool>, Error> {
    let on_conflict = if undone {
        "(saga_id, step, direction) DO UPDATE SET undone = true
          WHERE own.epoch <= excluded.epoch AND NOT own.undone"
    } else {
        "DO NOTHING"
    };
    // A subquery for each command, instead of a join: its plan stays good when the table grows.
    let sql = format!(
        "INSERT INTO command_guards AS own (saga_id, step, direction, command_id, epoch, undone)
         SELECT saga_id, step, $5, command_id, epoch, $6
           FROM unnest($1::uuid[], $2::text[], $3::text[], $4::bigint[])
                AS command (saga_id, step, command_id, epoch)
          WHERE epoch >= coalesce(
                (SELECT max(g.epoch) FROM command_guards g WHERE g.saga_id = command.saga_id), epoch)
          ORDER BY saga_id, step
         ON CONFLICT {on_conflict}
         RETURNING saga_id, step, xmax = 0" // only an inserted row has no xmax
    );
    let written: Vec<(Uuid, String, bool)> = sqlx::query_as(AssertSqlSafe(sql))
        .bind(column(commands, |command| command.saga_id))
        .bind(column(commands, |command| command.step.as_str()))
        .bind(column(commands, |command| command.command_id.as_str()))
        .bind(column(commands, |command| command.epoch))
        .bind(direction.as_str())
        .bind(undone)
        .fetch_all(conn)
        .await?;
    let mut inserted: HashSet<(Uuid, String)> = written
        .into_iter()
        .filter_map(|(saga_id, step, is_new)| is_new.then_some((saga_id, step)))
        .collect();
    let is_inserted =
        |command: &&CommandKey| inserted.remove(&(command.saga_id, command.step.clone()));
    Ok(commands.iter().map(is_inserted).collect())
}

fn column<'a, T>(commands: &[&'a CommandKey], value: impl Fn(&'a CommandKey) -> T) -> Vec<T> {
    commands.iter().map(|command| value(command)).collect()
}

/// Second statement: what prevented the insert. Its snapshot is taken after any wait, so it sees what the
/// other transaction committed. If the command was sent again with a higher epoch, the guard gets that
/// epoch.
pub(crate) async fn read_guard(
    conn: &mut PgConnection,
    command: &CommandKey,
    direction: Direction,
) -> Result<Existing, Error> {
    let row = sqlx::query(
        "WITH raised AS (
             UPDATE command_guards SET epoch = $4
              WHERE saga_id = $1 AND step = $2 AND direction = $3 AND epoch < $4
                AND NOT EXISTS (SELECT FROM command_guards WHERE saga_id = $1 AND epoch > $4)
         )
         SELECT (SELECT max(epoch) FROM command_guards WHERE saga_id = $1) AS highest,
                own.saga_id IS NOT NULL AS found, own.undone, own.outcome
           FROM (VALUES (1)) AS one
           LEFT JOIN command_guards AS own
             ON own.saga_id = $1 AND own.step = $2 AND own.direction = $3",
    )
    .bind(command.saga_id)
    .bind(&command.step)
    .bind(direction.as_str())
    .bind(command.epoch)
    .fetch_one(conn)
    .await?;
    let highest = row
        .try_get::<Option<i64>, _>("highest")?
        .unwrap_or(command.epoch);
    if highest > command.epoch {
        return Ok(Existing::HigherEpoch { highest });
    }
    if !row.try_get::<bool, _>("found")? {
        return Err(Error::GuardDeleted {
            command_id: command.command_id.clone(),
        });
    }
    let outcome = row
        .try_get::<Option<Value>, _>("outcome")?
        .map(|stored| outcome::parse(stored, &command.command_id))
        .transpose()?;
    Ok(Existing::Guard {
        undone: row.try_get("undone")?,
        outcome,
    })
}
