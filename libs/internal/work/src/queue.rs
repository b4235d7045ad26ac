//! Judges a worker by its table. Its rounds also succeed while it skips a locked row, or sees no row at all.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgExecutor, PgPool};

use crate::rounds::{BoxError, Rounds};

const CHECK_EVERY: Duration = Duration::from_secs(10);
const UNCHANGED_CHECKS_MAX: u32 = 3;

/// A query cannot show what it does not see, so each policy counts, unless one plainly allows everything.
const FILTERED: &str = "
    SELECT string_agg(name, ', '), quote_ident(current_user) FROM unnest($1::text[]) AS name
     WHERE row_security_active(to_regclass(name)) AND (
           SELECT bool_and(polpermissive) AND bool_or(polcmd = '*' AND pg_get_expr(polqual, polrelid) = 'true')
             FROM pg_policy WHERE polrelid = to_regclass(name) AND EXISTS (
                  SELECT FROM unnest(polroles) AS role WHERE role = 0 OR pg_has_role(role, 'USAGE'))) IS NOT TRUE";

/// The cause and the remedy, if row-level security can hide rows of these tables from the session's role.
pub async fn hidden_rows(
    database: impl PgExecutor<'_>,
    tables: &[&str],
) -> sqlx::Result<Option<String>> {
    let filtered = sqlx::query_as(FILTERED).bind(tables).fetch_one(database);
    let (tables, role): (Option<String>, String) = filtered.await?;
    Ok(tables.map(|tables| {
        format!(
            "row-level security can hide rows of {tables}: disable it, or give role {role} a policy \
             USING (true) and no restrictive one"
        )
    }))
}

/// A table whose due rows a worker takes, the oldest first.
#[derive(Debug, Clone)]
pub struct Queue {
    table: &'static str,
    oldest_due: String,
    /// That row, and in how many further checks it was the same.
    found: (Option<String>, u32),
}

impl Queue {
    /// `oldest_due` selects the row that the worker should take next, as one text that changes when it is taken.
    pub fn new(table: &'static str, oldest_due: impl Into<String>) -> Self {
        Self {
            table,
            oldest_due: oldest_due.into(),
            found: (None, 0),
        }
    }

    /// Fails if rows may be hidden, or if the same one is due in four checks. A backlog that moves is no fault.
    pub async fn check(&mut self, pool: &PgPool) -> Result<(), BoxError> {
        if let Some(cause) = hidden_rows(pool, &[self.table]).await? {
            return Err(cause.into());
        }
        let oldest = sqlx::query_scalar(AssertSqlSafe(self.oldest_due.clone()));
        let oldest: Option<String> = oldest.fetch_optional(pool).await?;
        let unchanged = if oldest == self.found.0 {
            self.found.1.saturating_add(1)
        } else {
            0
        };
        self.found = (oldest, unchanged);
        match &self.found {
            (Some(row), UNCHANGED_CHECKS_MAX..) => Err(format!(
                "a row of {} is due and makes no progress: {row}",
                self.table
            )
            .into()),
            _ => Ok(()),
        }
    }

    /// Checks it every 10 s as the loop `due-work`, until this future is dropped.
    pub async fn watch(mut self, pool: &PgPool) {
        let mut rounds = Rounds::new("due-work", CHECK_EVERY);
        rounds.next_in(CHECK_EVERY);
        loop {
            rounds.run(self.check(pool)).await;
        }
    }
}
