//! Transactions in which an application's code runs beside the libraries' statements.
//!
//! That code expects a transaction like one that it has begun itself: alone in it, with the database's isolation level
//! and settings. It may set a tenant or a role, and it may wait for a lock. So each such transaction has these steps:
//!
//! 1. [`Solo::run`] waits for a connection that the others can spare, and begins with the libraries' settings.
//! 2. [`Settings::lend`] changes to the application's, and [`Solo::watch`] runs its code.
//! 3. [`Settings::reset`] removes what that code has set. The libraries write their rows, and commit.
//!
//! After a [conflict](is_conflict), all of it runs again.

mod permits;
mod settings;

use std::{error::Error, iter::successors, sync::Arc, time::Duration};

use sqlx::{
    AssertSqlSafe, Executor as _, PgPool, Postgres, SqlSafeStr as _, SqlStr, Transaction,
    error::DatabaseError,
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use self::permits::{Demand, Permit, Permits};
pub use self::settings::{Backend, Isolation, Lock, Settings};

/// How often slow code is checked for a lock, while others wait for a connection.
const CHECK_EVERY: Duration = Duration::from_millis(50);
/// A wait for a lock is given up for the sake of a retry only after this time.
const WAIT_BESIDE_RETRIES: Duration = Duration::from_secs(3);
const QUEUE_TIMEOUT: Duration = Duration::from_mins(1);
const PAUSE_MIN: Duration = Duration::from_millis(4);
const PAUSE_MAX: Duration = Duration::from_secs(3);

tokio::task_local! {
    /// Set within [`Solo::run`]. Any other transaction cannot be repeated, so it keeps its connection.
    static IS_FIRST_OF_KIND: bool;
}

/// What the application's code gets.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// As SQL. Default: that of the pool.
    pub search_path: Option<String>,
    /// Default: READ COMMITTED.
    pub isolation: watch::Receiver<Isolation>,
    /// Zero for none. Default: that of the role, or else 30 s.
    pub statement_timeout: Option<Duration>,
    /// For one run of the code. Its retries may take as long. Default: a minute.
    pub timeout: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            search_path: None,
            isolation: watch::channel(Isolation::ReadCommitted).1,
            statement_timeout: None,
            timeout: Duration::from_mins(1),
        }
    }
}

/// Why the application's code has no result.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Interrupted {
    /// With the text of a serialization failure or a deadlock.
    #[error("{0}")]
    Conflict(String),
    /// Another transaction needed its connection.
    #[error("it waits for a lock that another transaction holds")]
    Blocked,
    /// After [`Options::timeout`].
    #[error("no answer within {0:?}")]
    TimedOut(Duration),
}

/// Whether the transaction has only met another one, and is worth running again.
pub fn is_conflict(error: &(dyn Error + 'static)) -> bool {
    successors(Some(error), |it| (*it).source()).any(|cause| {
        let inner = cause.downcast_ref().and_then(std::io::Error::get_ref);
        let cause = inner.map_or(cause, |it| it);
        let code = cause
            .downcast_ref::<Box<dyn DatabaseError>>()
            .and_then(|it| it.code());
        matches!(code.as_deref(), Some("40001" | "40P01" | "55P03"))
            || matches!(
                cause.downcast_ref(),
                Some(Interrupted::Conflict(_) | Interrupted::Blocked)
            )
    })
}

/// One try of a transaction. Its connection counts as used for as long as this exists.
#[derive(Debug)]
#[non_exhaustive]
pub struct Turn {
    /// An earlier try has had a conflict.
    pub is_retry: bool,
    /// All its statements have one snapshot, so none sees the commit that it has waited for.
    pub has_one_snapshot: bool,
    /// Its backend, if it has begun with the application's settings.
    pub lent: Option<Backend>,
    begin: SqlStr,
    _permit: Arc<Permit>,
}

impl Turn {
    /// Returns the SQL that takes back all of the transaction, and begins it again. After a failed statement,
    /// `ROLLBACK AND CHAIN` would lose its isolation level.
    pub fn start_again(&self) -> String {
        format!("ROLLBACK; {}", self.begin.as_str())
    }
}

/// Runs one kind of work, such as one handler, on a part of a pool. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Solo {
    pool: PgPool,
    permits: Permits,
    queue_timeout: Duration,
    settings: Arc<Settings>,
    options: Arc<Options>,
}

impl Solo {
    /// The sessions of `pool` have the libraries' `search_path`, and no `after_connect`.
    pub async fn new(pool: &PgPool, options: Options) -> sqlx::Result<Self> {
        Ok(Self {
            pool: pool.clone(),
            queue_timeout: QUEUE_TIMEOUT,
            permits: Permits::new(pool.options().get_max_connections() as usize),
            settings: Arc::new(Settings::read(pool, &options).await?),
            options: Arc::new(options),
        })
    }

    /// The same for another kind of work. No kind can take all connections.
    #[must_use]
    pub fn other_kind(&self) -> Self {
        Self {
            permits: self.permits.other_kind(),
            ..self.clone()
        }
    }

    /// Its transactions wait for their turn however long that takes. Otherwise they fail after a minute.
    #[must_use]
    pub fn without_queue_timeout(self) -> Self {
        Self {
            queue_timeout: Duration::MAX,
            ..self
        }
    }

    /// The statements that change a transaction's settings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// About the longest time of a [`run`](Self::run): its retries, a handler, and the steps after it.
    pub fn duration_max(&self) -> Duration {
        self.options
            .timeout
            .saturating_mul(3)
            .saturating_add(QUEUE_TIMEOUT * 2)
    }

    /// Whether several transactions are running.
    pub fn is_busy(&self) -> bool {
        self.permits.used() > 1
    }

    /// Fails the transactions that have not begun, for a shutdown.
    pub fn close(&self) {
        self.permits.close();
    }

    /// Runs `work`, which ends its transaction, until it has no error that `is_retried`.
    pub async fn run<T, E: From<sqlx::Error>, F: Future<Output = Result<T, E>>>(
        &self,
        work: impl Fn(Transaction<'static, Postgres>, Turn) -> F,
        is_retried: impl Fn(&E) -> bool,
    ) -> Result<T, E> {
        self.run_locked(None, false, work, is_retried).await
    }

    /// [`run`](Self::run) in transactions that take `lock` first. If `lends`, the first try begins with the application's
    /// settings, which saves a round trip.
    pub async fn run_locked<T, E: From<sqlx::Error>, F: Future<Output = Result<T, E>>>(
        &self,
        lock: Option<Lock>,
        lends: bool,
        work: impl Fn(Transaction<'static, Postgres>, Turn) -> F,
        is_retried: impl Fn(&E) -> bool,
    ) -> Result<T, E> {
        let (mut first, limit) = (None, self.options.timeout);
        let (mut pause, mut conflict) = (Duration::ZERO, None);
        loop {
            let permit = timeout(self.queue_timeout, self.permits.take(conflict.is_some())).await;
            let permit = match permit.unwrap_or(Err(sqlx::Error::PoolTimedOut)) {
                Ok(permit) => Arc::new(permit),
                Err(error) => return Err(conflict.unwrap_or_else(|| error.into())),
            };
            let (began, isolation) = (Instant::now(), *self.options.isolation.borrow());
            let lent = lock
                .filter(|_| lends && conflict.is_none())
                .map(Backend::Holder);
            let begin = self.settings.begin(isolation, lock, lent.is_some());
            let begin = begin.into_sql_str();
            let conn = crate::acquire(&self.pool).await?;
            let tx = Transaction::begin(conn, Some(begin.clone())).await;
            let turn = Turn {
                is_retry: conflict.is_some(),
                has_one_snapshot: isolation != Isolation::ReadCommitted,
                lent,
                begin,
                _permit: Arc::clone(&permit),
            };
            // The wait for `lock` can fail too.
            let work = async { work(tx?, turn).await };
            match IS_FIRST_OF_KIND
                .scope(permit.is_first_of_kind, Box::pin(work))
                .await
            {
                Err(error)
                    if is_retried(&error) && first.get_or_insert(began).elapsed() < limit =>
                {
                    conflict = Some(error);
                }
                result => return result,
            }
            pause = (pause.max(began.elapsed()) * 2).clamp(PAUSE_MIN, PAUSE_MAX);
            // During a short pause no other transaction takes its permit, so fewer run while they conflict.
            let _kept = (pause < CHECK_EVERY).then_some(permit);
            sleep(pause.mul_f64(rand::random_range(0.3..1.0))).await;
        }
    }

    /// [`run`](Self::run) for `work` that may [resume](Settings::resume) the application's settings. Commits at the crash
    /// point `name` unless it has failed.
    pub async fn commit<
        T,
        E: From<sqlx::Error>,
        F: Future<Output = (Result<T, E>, Transaction<'static, Postgres>)>,
    >(
        &self,
        name: &'static str,
        work: &impl Fn(Transaction<'static, Postgres>) -> F,
        is_retried: impl Fn(&E) -> bool,
    ) -> Result<T, E> {
        let whole = |mut tx: Transaction<'static, Postgres>, _| async move {
            let backend = self.settings.open(&mut tx).await?;
            let (mut result, mut tx) = work(tx).await;
            if result.is_ok() {
                let closed = self
                    .watch_statement(backend, self.settings.close(&mut tx))
                    .await;
                result = closed.map_err(E::from).and(result);
            }
            if result.is_err() {
                self.settings.abandon(&mut tx).await;
            }
            tercet_crash_point::commit(name, tx, result).await
        };
        self.run(whole, is_retried).await
    }

    /// Awaits the application's code, which uses the session of `backend`. If it is interrupted, it is dropped before
    /// its statement is cancelled, so that it cannot take that error for an answer. Roll back then.
    pub async fn watch<T>(
        &self,
        backend: Backend,
        code: impl Future<Output = T>,
    ) -> Result<T, Interrupted> {
        let limit = self.options.timeout;
        let why = tokio::select! {
            biased;
            result = code => return Ok(result),
            blocked = timeout(limit, self.blocks_others(backend)) => {
                blocked.map_or(Interrupted::TimedOut(limit), |()| Interrupted::Blocked)
            }
        };
        // Only the role that has logged in may cancel. If that fails, the rollback waits for the statement's end.
        let cancel = format!(
            "SET LOCAL ROLE NONE; SELECT pg_cancel_backend({})",
            backend.pid()
        );
        let _ = self.pool.execute(AssertSqlSafe(cancel)).await;
        Err(why)
    }

    /// [`watch`](Self::watch) for a statement that runs the application's deferred triggers.
    pub async fn watch_statement(
        &self,
        backend: Backend,
        statement: impl Future<Output = sqlx::Result<()>>,
    ) -> sqlx::Result<()> {
        self.watch(backend, statement)
            .await
            .map_err(|why| sqlx::Error::Io(std::io::Error::other(why)))?
    }

    /// Returns when the session has waited for a lock for longer than it has worked, and its connection is wanted.
    async fn blocks_others(&self, backend: Backend) {
        let (began, mut worked) = (Instant::now(), CHECK_EVERY);
        loop {
            sleep(CHECK_EVERY).await;
            match IS_FIRST_OF_KIND.try_with(|it| self.permits.demand(*it)) {
                Ok(Demand::Urgent) => {}
                Ok(Demand::Retries) if began.elapsed() > WAIT_BESIDE_RETRIES => {}
                _ => continue,
            }
            let is_blocked = format!("SELECT WHERE pg_blocking_pids({}) <> '{{}}'", backend.pid());
            if !matches!(
                self.pool.fetch_optional(AssertSqlSafe(is_blocked)).await,
                Ok(Some(_))
            ) {
                worked = began.elapsed();
            } else if began.elapsed() > worked * 2 {
                return;
            }
        }
    }
}
