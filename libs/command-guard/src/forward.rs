//! Admission of a forward command.
//!
//! A saga repeats a command until it has the outcome, and two sends can arrive concurrently. Reading first whether the
//! command is known would admit both. So the insert of a row, the *guard*, decides:
//!
//! 1. Insert the guard, whose key is the saga, the step and the direction. Of concurrent inserts, one succeeds and the
//!    others wait for its transaction.
//! 2. If the row was inserted, the caller executes the command in the same transaction. A crash before the commit
//!    removes the guard with the effect, so the next send is admitted.
//! 3. If not, a second statement reads why: the command is open, decided or undone, or its epoch is stale.

use sqlx::PgConnection;

use crate::{Admission, CommandKey, Direction, Error, row};

/// Inserts the guard of a forward command in the caller's transaction, which must be READ COMMITTED.
///
/// Waits while another transaction has inserted the same guard, and then returns what that transaction
/// decided.
pub async fn admit_forward(
    conn: &mut PgConnection,
    command: &CommandKey,
) -> Result<Admission, Error> {
    if row::insert_guards(conn, &[command], Direction::Forward, false).await? == [true] {
        return Ok(Admission::Fresh);
    }
    Ok(row::read_guard(conn, command, Direction::Forward)
        .await?
        .forward())
}

/// Admits commands of different sagas as [`admit_forward`] does, with one statement for all that are fresh. Returns
/// their admissions in the same order.
pub async fn admit_forward_all(
    conn: &mut PgConnection,
    commands: &[&CommandKey],
) -> Result<Vec<Admission>, Error> {
    let inserted = row::insert_guards(conn, commands, Direction::Forward, false).await?;
    let mut admissions = Vec::with_capacity(commands.len());
    for (command, inserted) in commands.iter().zip(inserted) {
        admissions.push(if inserted {
            Admission::Fresh
        } else {
            row::read_guard(conn, command, Direction::Forward)
                .await?
                .forward()
        });
    }
    Ok(admissions)
}
