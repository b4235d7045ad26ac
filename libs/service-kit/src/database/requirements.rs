//! Checks that the service can work on its database. The check needs no traffic, so it also notices a repair.

use std::{error::Error, time::Duration};

use sqlx::{PgPool, Postgres, pool::PoolConnection};
use tercet_connect::{Invalid, Variables};
use tercet_error_chain::chain;
use tercet_postgres_check::{Fault, Requirements, TRIAL_VARIABLE};
use tercet_work::Loop;
use tokio::time::{sleep, timeout};

use super::{DatabaseHealth, connect_once, disconnect};
use crate::admin_http::Readiness;

/// The check of `/readyz` for the faults that leave the service's main work possible.
const SCHEMA: &str = "schema";
const EVERY: Duration = Duration::from_secs(5);
const EVERY_WHILE_BLOCKED: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn runs_trials(variables: &Variables) -> Result<bool, Invalid> {
    Ok(variables.flag(TRIAL_VARIABLE)?.unwrap_or(true))
}

pub(crate) struct RequirementsCheck {
    pub(crate) requirements: Requirements,
    /// Its connections have the settings that the service's statements get.
    pub(crate) pool: PgPool,
    pub(crate) health: DatabaseHealth,
    pub(crate) readiness: Readiness,
}

impl RequirementsCheck {
    pub(crate) async fn repeat(self) {
        // The trial writes are most of what an idle service logs, so every second check only reads.
        let reading = self.requirements.clone().runs_trials(false);
        // While a table is locked, this is its entry in the check `work`.
        let mut locked: Option<Loop> = None;
        for requirements in [&reading, &self.requirements].into_iter().cycle() {
            let is_blocked = self.health.fault().is_err();
            sleep(if is_blocked {
                EVERY_WHILE_BLOCKED
            } else {
                EVERY
            })
            .await;
            // A check that only reads would not see that a trial still fails.
            let full = (is_blocked || locked.is_some()).then_some(&self.requirements);
            if self.check(full.unwrap_or(requirements)).await {
                locked = None;
                continue;
            }
            match self.table_lock().await {
                Ok(Some(lock)) => locked
                    .get_or_insert_with(|| Loop::new("database-check"))
                    .failed(&lock.what),
                Ok(None) => locked = None,
                Err(error) => tracing::debug!(error = chain(&*error), "locks not read"),
            }
        }
    }

    pub(crate) async fn run(&self) {
        self.check(&self.requirements).await;
    }

    /// Returns whether the check could be made. If not, it changes nothing: a lock or a busy pool is no fault, and the
    /// probe finds an outage.
    async fn check(&self, requirements: &Requirements) -> bool {
        let faults = match self.faults(requirements).await {
            Ok(faults) => faults,
            Err(error) => {
                tracing::debug!(error = chain(&error), "database check skipped");
                return false;
            }
        };
        self.health.set_fault(describe(&faults, true));
        self.readiness
            .set_optional(SCHEMA, describe(&faults, false));
        true
    }

    /// It has a connection of its own, because those of the pool may all wait for that lock.
    async fn table_lock(&self) -> Result<Option<Fault>, Box<dyn Error + Send + Sync>> {
        let mut connection = connect_once(&self.pool.connect_options()).await?;
        let lock = timeout(TIMEOUT, self.requirements.table_lock(&mut connection)).await??;
        disconnect(connection).await;
        Ok(lock)
    }

    async fn faults(&self, requirements: &Requirements) -> sqlx::Result<Vec<Fault>> {
        let mut lent = Lent(None);
        let connection = lent.0.insert(self.pool.acquire().await?);
        let Ok(faults) = timeout(TIMEOUT, requirements.check(connection)).await else {
            return Err(std::io::Error::from(std::io::ErrorKind::TimedOut).into());
        };
        // The check has rolled back. But a session keeps the settings that it began with, such as being read-only.
        if !faults.iter().flatten().any(|fault| fault.is_blocking) {
            drop(lent.0.take());
        }
        faults
    }
}

/// Closes its connection, unless that was taken out. A check that is cut off, by its timeout or by a shutdown, leaves
/// its transaction open. Back in the pool, the connection's next user would commit the trial's made-up rows.
struct Lent(Option<PoolConnection<Postgres>>);

impl Drop for Lent {
    fn drop(&mut self) {
        drop(self.0.take().map(PoolConnection::detach));
    }
}

fn describe(faults: &[Fault], is_blocking: bool) -> Result<(), String> {
    let faults = faults.iter().filter(|it| it.is_blocking == is_blocking);
    let faults: Vec<&str> = faults.map(|it| it.what.as_str()).collect();
    if faults.is_empty() {
        return Ok(());
    }
    Err(format!(
        "{}; tercet doctor names the remedy",
        faults.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use sqlx::postgres::PgPoolOptions;
    use tercet_testbed::postgres::{TestDatabase, wait_for_locks};

    use super::*;

    const LOCK: &str = "SELECT pg_advisory_xact_lock(1)";

    /// The check is dropped, as by a shutdown, while it has written a row and waits for the test's lock.
    #[tokio::test]
    async fn open_transaction_never_returns_to_the_pool() {
        let database =
            TestDatabase::from_sql("dropped-check", &["CREATE TABLE notes (id uuid)"]).await;
        let pool = PgPoolOptions::new().max_connections(1);
        let pool = pool.connect(database.url()).await.unwrap();
        let trials = [
            "INSERT INTO notes VALUES ($1)",
            "SET LOCAL lock_timeout = 0",
            LOCK,
        ];
        let check = RequirementsCheck {
            requirements: Requirements::new([], trials.map(|sql| ("notes", sql))),
            pool: pool.clone(),
            health: DatabaseHealth::new(&pool),
            readiness: Readiness::new([]),
        };
        let mut lock = database.pool().begin().await.unwrap();
        sqlx::query(LOCK).execute(&mut *lock).await.unwrap();
        let running = async {
            // On a busy machine, a check may time out before it reaches the lock.
            loop {
                check.run().await;
            }
        };
        tokio::select! {
            () = running => {}
            () = wait_for_locks(database.pool(), 1) => {}
        }
        lock.rollback().await.unwrap();

        // Only the check's own transaction can see the row.
        let rows = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM notes");
        assert_eq!(rows.fetch_one(&pool).await.unwrap(), 0);
    }
}
