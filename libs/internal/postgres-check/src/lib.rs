//! Finds out whether a service can work on its PostgreSQL database, and names the remedy if it cannot. The services use
//! it for `/readyz`, and `tercet doctor` for the same check from outside.
//!
//! | fault | found by |
//! |---|---|
//! | a standby, or a read-only database | `transaction_read_only` |
//! | an encoding other than UTF8 | `server_encoding` |
//! | a missing table, column or privilege | the catalog, compared with the `CREATE TABLE`, `ADD COLUMN` and `GRANT` statements of the migrations |
//! | a sequence that is behind its table, or exhausted | its next value, if the role has `SELECT` on it |
//! | anything else that fails a write: a trigger, a constraint, a policy, a full disk | *trials*: the service's main writes with made-up rows, in a transaction that is rolled back |
//!
//! A fault in a table that has a trial is *blocking*. No caller's input is involved, and a lock conflict or a timeout
//! is an error of the check, not a fault.
//!
//! The module `compatibility` decides whether a program may run on a schema that a newer release has migrated.
//!
//! The module `stalls` names why work waits on a server that answers: a lock on a whole table, or a synchronous standby
//! that is away.
//!
//! The module `restore` finds what a restore can leave wrong although every statement succeeds: missing indexes and
//! triggers, disabled triggers, tables of another owner, and a role without its timeouts.
//!
//! # Limits
//!
//! - A trial advances sequences and leaves dead rows for autovacuum. It fires triggers, so one with an effect outside
//!   the transaction has that effect.
//! - A full disk is found when a trial needs a new page. A commit that fails is not found.
//! - Migrations are read with keywords in upper case and names without quotes. `RENAME` and `REVOKE` are not read, and
//!   `DROP` only for the indexes and triggers that the module `restore` checks. Every grant counts as the service's.

#![warn(missing_docs)]

mod catalog;
pub mod compatibility;
mod migrations;
pub mod restore;
mod sequences;
pub mod stalls;
mod trial;

use std::collections::BTreeSet;

use sqlx::{PgConnection, Row as _};
use uuid::Uuid;

use crate::migrations::Need;

/// The variable with which programs turn the trial writes off.
pub const TRIAL_VARIABLE: &str = "TERCET_TRIAL_WRITES";

/// The check holds locks on tables, so it must not wait for others while a migration waits for it.
const BEGIN: &str = "BEGIN; SET LOCAL lock_timeout = '20ms';
    SELECT current_setting('transaction_read_only')::boolean, current_setting('server_encoding')";

/// A table, and a statement on it that the service's main work needs. `$1` stands for a UUID that no row has.
pub type Trial = (&'static str, &'static str);

/// What a service needs from its database.
#[derive(Debug, Clone)]
pub struct Requirements {
    needs: BTreeSet<Need>,
    trials: Vec<Trial>,
    runs_trials: bool,
    /// The same in every check, so that an error that quotes it does not change.
    id: Uuid,
}

/// Something that a service needs and its database lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fault {
    /// What is wrong. The text stays the same while the cause does.
    pub what: String,
    /// What an administrator does about it.
    pub remedy: String,
    /// Whether the service's main work fails. Otherwise only some texts or a table without a [`Trial`] are affected.
    pub is_blocking: bool,
}

impl Requirements {
    /// The tables, columns and grants in the SQL of `migrations`. The `trials` run in their order.
    pub fn new<'a>(
        migrations: impl IntoIterator<Item = &'a str>,
        trials: impl IntoIterator<Item = Trial>,
    ) -> Self {
        Self {
            needs: migrations.into_iter().flat_map(migrations::needs).collect(),
            trials: trials.into_iter().collect(),
            runs_trials: true,
            id: Uuid::now_v7(),
        }
    }

    /// Without trials, a check only reads.
    #[must_use]
    pub fn runs_trials(mut self, runs_trials: bool) -> Self {
        self.runs_trials = runs_trials;
        self
    }

    /// Checks the database for the role of `connection`, in a transaction that is rolled back. If this future is
    /// dropped, close the connection.
    ///
    /// # Errors
    /// The check could not be made, because of a lock, a timeout or the connection. That says nothing about faults.
    pub async fn check(&self, connection: &mut PgConnection) -> sqlx::Result<Vec<Fault>> {
        let faults = self.find_faults(connection).await;
        sqlx::raw_sql("ROLLBACK").execute(connection).await?;
        faults
    }

    async fn find_faults(&self, connection: &mut PgConnection) -> sqlx::Result<Vec<Fault>> {
        let begun = sqlx::raw_sql(BEGIN).fetch_all(&mut *connection).await?;
        let is_read_only = begun.first().map(|row| row.try_get(0)).transpose()?;
        let mut faults = Vec::new();
        if is_read_only == Some(true) {
            faults.push(Fault {
                what: "the server is read-only".to_owned(),
                remedy: "connect to the primary, not a standby; only if no other server has taken over from this \
                    one, reset default_transaction_read_only for the server, the database and the role"
                    .to_owned(),
                is_blocking: true,
            });
        }
        let encoding: Option<String> = begun.first().map(|row| row.try_get(1)).transpose()?;
        faults.extend(encoding.filter(|it| it != "UTF8").map(|encoding| {
            Fault {
                what: format!(
                    "the database has the encoding {encoding}, and needs UTF8 to handle every text"
                ),
                remedy:
                    "stop the service, dump it, and restore it into a database with ENCODING 'UTF8'"
                        .to_owned(),
                is_blocking: false,
            }
        }));
        faults.extend(catalog::faults(self, connection).await?);
        faults.extend(sequences::faults(self, connection).await?);
        // A trial would only repeat a known fault, and advance a sequence that is behind.
        if self.runs_trials && !faults.iter().any(|fault| fault.is_blocking) {
            faults.extend(trial::fault(self, connection).await?);
        }
        Ok(faults)
    }

    fn fault(&self, table: &str, what: String, remedy: String) -> Fault {
        Fault {
            what,
            remedy,
            is_blocking: self.trials.iter().any(|(it, _)| *it == table),
        }
    }
}
