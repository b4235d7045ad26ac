//! Changes a transaction between the libraries' settings and the application's, in one round trip each.
//!
//! All of it happens before the commit, because behind a pooler the session is another client's afterwards.

use std::{fmt::Write as _, time::Duration};

use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, PgPool, Row as _};

use super::Options;
use crate::pool::SETTINGS as PLANNER;

/// Unless the role has one.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(30);
/// The session's role and path, whether it lacks a timeout, and the statements that a pooler has run for it.
const SESSION: &str =
    "SELECT quote_literal(current_setting('role')), quote_literal(current_setting('search_path')),
    current_setting('statement_timeout') = '0',
    (SELECT string_agg(format('; SELECT set_config(%L, %L, false)', name, setting), '')
       FROM pg_settings WHERE source = 'session' AND name !~ '^transaction_')";
/// The application's values of the settings that the libraries have changed.
const SAVED: &str = "'tercet.saved'";

/// A transaction's isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Isolation {
    /// Each statement sees what was committed before it began. This is PostgreSQL's default.
    ReadCommitted,
    /// All statements of the transaction see one snapshot.
    RepeatableRead,
    /// The result is the same as if the transactions ran one after the other.
    Serializable,
}

impl Isolation {
    /// Parses a value of `default_transaction_isolation`, in any case, and also with `_` or `-`.
    pub fn from_name(name: &str) -> Option<Self> {
        let name = name.replace(['_', '-'], " ");
        [
            Self::ReadCommitted,
            Self::RepeatableRead,
            Self::Serializable,
        ]
        .into_iter()
        .find(|it| it.name().eq_ignore_ascii_case(&name))
    }

    fn name(self) -> &'static str {
        match self {
            Self::ReadCommitted => "read committed",
            Self::RepeatableRead => "repeatable read",
            Self::Serializable => "serializable",
        }
    }
}

/// The server's process for a transaction.
#[derive(Clone, Copy, Debug)]
pub enum Backend {
    /// The process with this id.
    Pid(i32),
    /// The process that has this advisory lock. sqlx returns no row from `BEGIN`, so its id would cost a round trip.
    Holder(Lock),
}

/// The key of an advisory lock that lasts for a transaction.
#[derive(Clone, Copy, Debug)]
pub struct Lock(pub [u32; 2]);

impl Backend {
    /// Returns an SQL expression for its id.
    pub(super) fn pid(self) -> String {
        match self {
            Self::Pid(pid) => pid.to_string(),
            Self::Holder(Lock([class, object])) => format!(
                "(SELECT pid FROM pg_locks JOIN pg_database ON oid = database WHERE datname = current_database()
                     AND (locktype, classid, objid, objsubid, granted) = ('advisory', {class}, {object}, 2, true))"
            ),
        }
    }
}

/// Where a method takes SQL, that shares its round trip. It may be empty, and must never contain input.
#[derive(Debug)]
pub struct Settings {
    planner: String,
    application: String,
    defaults: String,
    append_path: String,
    suspend: String,
    resume: String,
    reset: String,
}

impl Settings {
    pub(super) async fn read(pool: &PgPool, options: &Options) -> sqlx::Result<Self> {
        let (role, path, lacks_timeout, of_pooler): (String, String, bool, Option<String>) =
            sqlx::query_as(SESSION).fetch_one(pool).await?;
        let defaults = format!("RESET ALL{}", of_pooler.unwrap_or_default());

        let mut application = String::new();
        if let Some(path) = &options.search_path {
            let _ = write!(application, "; SET LOCAL search_path = {path}");
        }
        if let Some(limit) = options
            .statement_timeout
            .or(lacks_timeout.then_some(STATEMENT_TIMEOUT))
        {
            let millis = i32::try_from(limit.as_millis()).unwrap_or_default();
            let _ = write!(application, "; SET LOCAL statement_timeout = {millis}");
        }

        // NULL is the session's default. The first of them also resets the second.
        let changed = [
            ("session_authorization", "NULL"),
            ("role", &role),
            ("search_path", &path),
            ("statement_timeout", "NULL"),
            ("lock_timeout", "NULL"),
            ("enable_indexscan", "NULL"),
            ("enable_nestloop", "NULL"),
        ];
        let changed = changed
            .into_iter()
            .map(|(name, value)| (name, value.to_owned()));
        let changed = changed.chain(
            PLANNER
                .iter()
                .map(|(name, value)| (*name, format!("'{value}'"))),
        );
        let (mut read, mut set, mut restore) = (Vec::new(), Vec::new(), Vec::new());
        for (ordinal, (name, value)) in (1..).zip(changed) {
            read.push(format!("current_setting('{name}')"));
            set.push(format!("set_config('{name}', {value}, true)"));
            restore.push(format!("set_config('{name}', saved[{ordinal}], true)"));
        }
        let [read, set, restore] = [read, set, restore].map(|it| it.join(", "));
        let planner: Vec<_> = PLANNER
            .iter()
            .map(|(name, value)| format!("SET LOCAL {name} = {value}"))
            .collect();
        let planner = planner.join("; ");
        Ok(Self {
            application,
            defaults: defaults.clone(),
            append_path: format!(
                "SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''), {path}), true)"
            ),
            suspend: format!("SELECT set_config({SAVED}, ARRAY[{read}]::text, true); SELECT {set}"),
            resume: format!(
                "SELECT pg_backend_pid(), {restore}
                   FROM cast(nullif(current_setting({SAVED}, true), '') AS text[]) AS saved WHERE saved IS NOT NULL"
            ),
            reset: format!(
                "SET CONSTRAINTS ALL IMMEDIATE; RESET SESSION AUTHORIZATION; SET role = {role}; {defaults}; \
                 CLOSE ALL; DISCARD TEMP; SELECT pg_advisory_unlock_all()"
            ),
            planner,
        })
    }

    /// With `is_lent`, the transaction has the application's settings from its start. Otherwise it has the libraries',
    /// and a retry costs less than the wait for a lock.
    pub(super) fn begin(
        &self,
        isolation: Isolation,
        lock: Option<Lock>,
        is_lent: bool,
    ) -> AssertSqlSafe<String> {
        let mut sql = format!("BEGIN ISOLATION LEVEL {}", isolation.name());
        let _ = if is_lent {
            write!(sql, "{}", self.application)
        } else {
            write!(sql, "; {}; SET LOCAL lock_timeout = 100", self.planner)
        };
        if let Some(Lock(key)) = lock {
            let [class, object] = key.map(u32::cast_signed);
            let _ = write!(sql, "; SELECT pg_advisory_xact_lock({class}, {object})");
        }
        AssertSqlSafe(sql)
    }

    /// Changes to the application's default settings, and runs `then`.
    pub async fn lend(&self, conn: &mut PgConnection, then: &str) -> sqlx::Result<Backend> {
        let backend = backend(
            conn,
            &[
                &self.defaults,
                &self.application,
                then,
                "SELECT pg_backend_pid()",
            ],
        )
        .await?;
        backend.ok_or(sqlx::Error::RowNotFound)
    }

    /// Runs `first`, and changes to the libraries' settings until [`resume`](Self::resume).
    pub async fn suspend(&self, conn: &mut PgConnection, first: &str) -> sqlx::Result<()> {
        run(conn, &[first, &self.suspend]).await
    }

    /// [`lend`](Self::lend) and [`suspend`](Self::suspend), for a transaction that may come to the application's code.
    pub(super) async fn open(&self, conn: &mut PgConnection) -> sqlx::Result<Backend> {
        self.lend(
            conn,
            &format!("{}; SET LOCAL lock_timeout = 100", self.suspend),
        )
        .await
    }

    /// [`suspend`](Self::suspend) in a transaction that the application has begun. Its path gets the libraries' schema.
    pub async fn join(&self, conn: &mut PgConnection) -> sqlx::Result<()> {
        self.suspend(conn, &self.append_path).await
    }

    /// Changes back to the settings that were suspended. `None` if there are none, as in a batch of the libraries.
    pub async fn resume(&self, conn: &mut PgConnection) -> sqlx::Result<Option<Backend>> {
        backend(conn, &[&self.resume]).await
    }

    /// Runs `first` and the application's deferred triggers. Then removes all that its code has left in the session.
    pub async fn reset(&self, conn: &mut PgConnection, first: &str) -> sqlx::Result<()> {
        run(conn, &[first, &self.reset, &self.planner]).await
    }

    /// Does what [`reset`](Self::reset) does, evaluates the expression `last`, and commits, all in one round trip. The
    /// connection is then in a new transaction: drop that.
    pub async fn reset_and_commit(&self, conn: &mut PgConnection, last: &str) -> sqlx::Result<()> {
        run(
            conn,
            &[&format!("{}, {last}", self.reset), "COMMIT AND CHAIN"],
        )
        .await
    }

    /// [`resume`](Self::resume) and [`reset`](Self::reset).
    pub async fn close(&self, conn: &mut PgConnection) -> sqlx::Result<()> {
        self.reset(conn, &self.resume).await
    }

    /// Before the rollback of code that has failed or was interrupted. A session's advisory lock would outlast it.
    pub async fn abandon(&self, conn: &mut PgConnection) {
        // The answer to a cancelled statement may still be unread.
        let _ = conn.ping().await;
        let _ = run(
            conn,
            &["ROLLBACK; BEGIN", &self.reset, "COMMIT; BEGIN READ ONLY"],
        )
        .await;
    }
}

async fn run(conn: &mut PgConnection, sql: &[&str]) -> sqlx::Result<()> {
    conn.execute(AssertSqlSafe(sql.join("; "))).await.map(drop)
}

async fn backend(conn: &mut PgConnection, sql: &[&str]) -> sqlx::Result<Option<Backend>> {
    let rows = conn.fetch_all(AssertSqlSafe(sql.join("; "))).await?;
    rows.last()
        .map(|row| row.try_get(0).map(Backend::Pid))
        .transpose()
}
