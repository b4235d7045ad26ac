//! Admission of an undo.
//!
//! A saga that gives up a step sends its undo without knowing whether the command was executed. The command may even
//! arrive after the undo. If it were executed then, nothing would undo it. So an undo always leaves the forward
//! command's guard flagged as undone. If there was no guard, that row is a *tombstone*, and it rejects the late command.
//!
//! The flag, the undo's own guard and its effect are one transaction. After a crash before the commit, the saga sends
//! the undo again.

use sqlx::PgConnection;

use crate::{BackwardAdmission, CommandKey, Direction, Error, row};

/// Flags the forward command as undone, then inserts the undo's own guard, in the caller's transaction,
/// which must be READ COMMITTED.
///
/// 1. Insert the *forward* command's guard, flagged `undone`. If it is inserted, the forward command was
///    never executed. If not, the insert has waited for the forward command's transaction, and has flagged the
///    row that it committed. A forward command that finds `undone` is never executed.
/// 2. Insert the undo's own guard. If it exists, a second statement reads what became of the first undo.
/// 3. The caller executes the undo in the same transaction.
///
/// On [`BackwardAdmission::StaleEpoch`] roll back: the forward command may be flagged already.
pub async fn admit_backward(
    conn: &mut PgConnection,
    command: &CommandKey,
) -> Result<BackwardAdmission, Error> {
    let admitted = admit_backward_all(conn, &[command]).await?.pop();
    admitted.ok_or(Error::Database(sqlx::Error::RowNotFound))
}

/// Admits undos of different sagas as [`admit_backward`] does, with the same two statements for all that are fresh.
/// Returns their admissions in the same order.
///
/// If one of them is [`BackwardAdmission::StaleEpoch`], roll back, and admit each in a transaction of its own.
pub async fn admit_backward_all(
    conn: &mut PgConnection,
    commands: &[&CommandKey],
) -> Result<Vec<BackwardAdmission>, Error> {
    let never_ran = row::insert_guards(conn, commands, Direction::Forward, true).await?;
    let inserted = row::insert_guards(conn, commands, Direction::Backward, false).await?;
    let mut admissions = Vec::with_capacity(commands.len());
    for ((command, never_ran), inserted) in commands.iter().zip(never_ran).zip(inserted) {
        admissions.push(if inserted {
            let forward_ran = !never_ran;
            BackwardAdmission::Fresh { forward_ran }
        } else {
            row::read_guard(conn, command, Direction::Backward)
                .await?
                .backward()
        });
    }
    Ok(admissions)
}
