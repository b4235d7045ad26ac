use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use secrecy::SecretString;
use sqlx::postgres::{PgConnection, PgPool};
use tercet_error_chain::chain;
use tercet_postgres_check::stalls::{COMMIT_WAITS, missing_standby};
use tercet_statements::acquire;
use tercet_telemetry::metrics::Gauge;
use tercet_work::Loop;
use tokio::time::{Instant, timeout};

use super::{DatabaseHealth, Error, Login, connect_once, disconnect};
use crate::startup::Dependency;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Open connections keep working after a password has changed or a certificate has expired.
const LOGIN_EVERY: Duration = Duration::from_secs(30);
const LOGIN_EVERY_WHILE_REFUSED: Duration = Duration::from_secs(5);
/// Fewer in a row may only mean that the open connections are busy.
const FAILED_ACQUIRES_MAX: u32 = 3;
/// True in a standby, too, and where the server or the database was made read-only.
const IS_READ_ONLY: &str = "SELECT current_setting('transaction_read_only')::boolean";
/// One statement asks for both, because it runs every second.
static CANNOT_COMMIT: LazyLock<String> =
    LazyLock::new(|| format!("{IS_READ_ONLY} OR {COMMIT_WAITS}"));
/// The sessions of this role, and so of this service. Through a connection pooler, this may reach the new primary.
const TERMINATE_OTHER_SESSIONS: &str = "SELECT count(pg_terminate_backend(pid)) > 0
    FROM pg_stat_activity WHERE usename = current_user AND pid <> pg_backend_pid()
     AND current_setting('transaction_read_only')::boolean";
/// If an application shares the role: it may read from the standby on purpose.
const TERMINATE_OWN_SESSIONS: &str = "SELECT count(pg_terminate_backend(pid)) > 0
    FROM pg_stat_activity WHERE usename = current_user AND pid <> pg_backend_pid()
     AND application_name = current_setting('application_name')
     AND current_setting('transaction_read_only')::boolean";

static DB_CONNECTIONS: Gauge = Gauge::new(
    "db.client.connection.count",
    "",
    "Connections of the pool, idle or used",
);
static DB_CONNECTIONS_MAX: Gauge =
    Gauge::new("db.client.connection.max", "", "The limit of the pool");

/// Checks that the database responds and accepts writes. It has a separate connection, because a pool whose connections
/// are all in use must not look like a server that is down.
pub(crate) struct DatabaseProbe {
    pool: PgPool,
    login: Login,
    /// The URL and the time of the last login that was not refused.
    logged_in: (Arc<SecretString>, Instant),
    /// While the server refuses logins although open connections work: the entry in the check `work`, and its answer.
    refused: Option<(Loop, String)>,
    failed_acquires: u32,
    health: DatabaseHealth,
    connection: Option<PgConnection>,
    /// A query that got no answer in the last check. It is awaited once more before the database counts as
    /// unresponsive: it may be this process that was suspended.
    unanswered: Option<Answer>,
}

type Answer = Pin<Box<dyn Future<Output = (PgConnection, sqlx::Result<bool>)> + Send>>;

impl DatabaseProbe {
    pub(crate) fn new(pool: PgPool, login: Login, health: DatabaseHealth) -> Self {
        Self {
            pool,
            logged_in: (login.url.get(), Instant::now()),
            login,
            refused: None,
            failed_acquires: 0,
            health,
            connection: None,
            unanswered: None,
        }
    }

    fn measure_pool(&self) {
        let pool = ("db.client.connection.pool.name", "service");
        let size = self.pool.size();
        let idle = u32::try_from(self.pool.num_idle()).unwrap_or(size);
        for (state, count) in [("idle", idle), ("used", size.saturating_sub(idle))] {
            DB_CONNECTIONS.record(count.into(), &[pool, ("db.client.connection.state", state)]);
        }
        DB_CONNECTIONS_MAX.record(self.pool.options().get_max_connections().into(), &[pool]);
    }

    /// Logs in again when that is due or the URL was rotated. An error if new connections are refused.
    async fn check_login(&mut self) -> Result<(), String> {
        let url = self.login.url.get();
        let is_rotated = !Arc::ptr_eq(&url, &self.logged_in.0);
        // Without a connection, the check itself logs in.
        let every = match self.refused {
            Some(_) => LOGIN_EVERY_WHILE_REFUSED,
            None => LOGIN_EVERY,
        };
        let is_due = self.connection.is_some() && self.logged_in.1.elapsed() >= every;
        if !is_rotated && !is_due {
            return Ok(());
        }
        match self.login.renew(&url, &self.pool).await {
            Ok(()) => (self.logged_in.0, self.refused) = (url, None),
            Err(error) if !error.is_transient() => return Err(chain(&error)),
            Err(Error::Connect {
                source: sqlx::Error::Database(error),
                ..
            }) => self.record_refusal(error.message()),
            // The query on the open connection finds an outage.
            Err(_) => {}
        }
        self.logged_in.1 = Instant::now();
        Ok(())
    }

    fn record_refusal(&mut self, error: &str) {
        let work = self.refused.take().map(|(work, _cause)| work);
        let work = work.unwrap_or_else(|| {
            tracing::warn!(error, "PostgreSQL refuses new connections");
            Loop::new("database-login")
        });
        let cause = format!("PostgreSQL refuses new connections: {error}");
        work.failed(&cause);
        self.refused = Some((work, cause));
    }

    /// Calls share the open connections while no new ones can be made. But those reach the end of their lifetime.
    async fn check_pool(&mut self) -> Result<(), String> {
        let is_empty = self.refused.is_some() && acquire(&self.pool).await.is_err();
        self.failed_acquires = if is_empty {
            self.failed_acquires.saturating_add(1)
        } else {
            0
        };
        match &self.refused {
            Some((_work, cause)) if self.failed_acquires >= FAILED_ACQUIRES_MAX => {
                Err(cause.clone())
            }
            _ => Ok(()),
        }
    }

    /// Asks the server whether it is read-only, or lets commits wait.
    async fn cannot_commit(&mut self) -> Result<(PgConnection, bool), String> {
        let is_second_wait = self.unanswered.is_some();
        let mut answer = match (self.unanswered.take(), self.connection.take()) {
            (Some(answer), _) => answer,
            (None, Some(connection)) => ask(connection, &CANNOT_COMMIT),
            (None, None) => ask(connect(&self.pool, &self.login).await?, &CANNOT_COMMIT),
        };
        if let Ok((connection, answer)) = timeout(ANSWER_TIMEOUT, &mut answer).await {
            let cannot_commit = answer.map_err(failed)?;
            self.health.set_responsive();
            return Ok((connection, cannot_commit));
        }
        if is_second_wait {
            self.health.set_unresponsive();
        } else {
            self.unanswered = Some(answer);
        }
        Err(unresponsive())
    }

    /// After a failover this server may be a standby, while its name already resolves to the new primary. Pools do not
    /// detect that, because their connections still work. Terminating the sessions makes them reconnect.
    async fn follow_failover(&mut self, old: PgConnection) -> Result<PgConnection, String> {
        let new = connect(&self.pool, &self.login).await?;
        let (new, is_read_only) = answer(ask(new, IS_READ_ONLY)).await?;
        if is_read_only {
            self.connection = Some(old);
            return Err("the server is read-only".to_owned());
        }
        tracing::warn!("PostgreSQL primary changed, reconnecting");
        let terminate = match (&self.login.search_path, &self.login.application) {
            (None, None) => TERMINATE_OTHER_SESSIONS,
            _ => TERMINATE_OWN_SESSIONS,
        };
        let (old, _) = answer(ask(old, terminate)).await?;
        disconnect(old).await;
        Ok(new)
    }
}

impl Dependency for DatabaseProbe {
    const EVERY: Duration = Duration::from_secs(1);

    async fn check(&mut self) -> Result<(), String> {
        self.measure_pool();
        let login = self.check_login().await;
        let (mut connection, cannot_commit) = self.cannot_commit().await?;
        let mut standby = None;
        if cannot_commit {
            let is_read_only;
            (connection, is_read_only) = answer(ask(connection, IS_READ_ONLY)).await?;
            if is_read_only {
                connection = self.follow_failover(connection).await?;
            } else {
                // It watches the commits for a second.
                let found = timeout(2 * ANSWER_TIMEOUT, missing_standby(&mut connection)).await;
                standby = found.map_err(|_elapsed| unresponsive())?.map_err(failed)?;
            }
        }
        self.connection = Some(connection);
        if let Some(fault) = standby {
            return Err(fault.what);
        }
        login.and(self.health.fault())?;
        self.check_pool().await
    }
}

async fn connect(pool: &PgPool, login: &Login) -> Result<PgConnection, String> {
    let connected = connect_once(&pool.connect_options()).await;
    connected.map_err(|error| chain(&error.explained(&login.variable)))
}

/// Returns the connection with the answer only, so that a connection with an unfinished query is closed.
fn ask(mut connection: PgConnection, query: &'static str) -> Answer {
    Box::pin(async move {
        let answer = sqlx::query_scalar(query).fetch_one(&mut connection).await;
        (connection, answer)
    })
}

async fn answer(answer: Answer) -> Result<(PgConnection, bool), String> {
    let answered = timeout(ANSWER_TIMEOUT, answer).await;
    let (connection, answer) = answered.map_err(|_elapsed| unresponsive())?;
    Ok((connection, answer.map_err(failed)?))
}

fn unresponsive() -> String {
    format!("PostgreSQL did not answer within {ANSWER_TIMEOUT:?}")
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn failed(error: sqlx::Error) -> String {
    format!("PostgreSQL query failed: {error}")
}
