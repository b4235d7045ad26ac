//! Transactions whose statements work on sets of rows, and the planner settings that they need.

use std::{
    fmt::Write as _,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use sqlx::{
    AssertSqlSafe, PgPool, Postgres, SqlSafeStr as _, SqlStr, Transaction, pool::PoolConnection,
    postgres::PgConnectOptions,
};

/// Each statement has one plan, for any number of rows: to plan each time would take PostgreSQL as long as the work
/// itself. The plan may be made while a table is small, so it has to use the indexes even then, and its cost means
/// nothing to the JIT.
const SETTINGS: [(&str, &str); 4] = [
    ("plan_cache_mode", "force_generic_plan"),
    ("enable_seqscan", "off"),
    ("random_page_cost", "0"),
    ("jit", "off"),
];
const HAS_SETTINGS: &str = "SELECT bool_and(current_setting(name) = value)
                              FROM unnest($1::text[], $2::text[]) AS setting (name, value)";

/// Begins a transaction that serves this number of callers, with statements that work on sets of rows.
///
/// Its statements get generic plans that use indexes, by `SET LOCAL`. With several callers, a row that is locked for
/// one of them delays the others by `lock_timeout` at most.
pub async fn begin_for(
    pool: &PgPool,
    callers: usize,
    lock_timeout: Duration,
) -> sqlx::Result<Transaction<'static, Postgres>> {
    pool.begin_with(begin(&SETTINGS, callers, lock_timeout))
        .await
}

fn begin(settings: &[(&str, &str)], callers: usize, lock_timeout: Duration) -> SqlStr {
    let mut sql = "BEGIN".to_owned();
    // Writing to a string cannot fail.
    for (name, value) in settings {
        let _ = write!(sql, "; SET LOCAL {name} = {value}");
    }
    if callers > 1 {
        let milliseconds = lock_timeout.as_millis();
        let _ = write!(sql, "; SET LOCAL lock_timeout = {milliseconds}");
    }
    AssertSqlSafe(sql).into_sql_str()
}

/// A few connections beside a pool, which have the settings of [`begin_for`] for their whole session. The queries of
/// the pool itself are planned as usual. Cheap to clone.
#[derive(Debug, Clone)]
pub struct BatchPool {
    shared: PgPool,
    own: Option<Arc<Own>>,
}

#[derive(Debug)]
struct Own {
    pool: PgPool,
    /// What the latest connection reported. A connection pooler drops the options with which it is opened.
    has_settings: Arc<AtomicBool>,
    /// Each caller that is acquiring a connection holds a clone.
    acquiring: Arc<()>,
    /// The pool's options, from which those of these connections were made.
    login: Mutex<Arc<PgConnectOptions>>,
}

impl BatchPool {
    /// A smaller pool gets no connections beside it: its database probably has none to spare.
    pub const POOL_SIZE_MIN: u32 = 8;

    /// Opens up to `connections` when they are needed, with the login and the timeouts of `pool`. They do not run its
    /// `after_connect`.
    pub fn new(pool: &PgPool, connections: u32) -> Self {
        let has_room = pool.options().get_max_connections() >= Self::POOL_SIZE_MIN;
        Self {
            shared: pool.clone(),
            own: (has_room && connections > 0).then(|| Arc::new(Own::new(pool, connections))),
        }
    }

    /// Like [`begin_for`], without its `SET LOCAL`s for the planner. If all connections are in use, it does not wait
    /// for them, and calls [`begin_for`] with the pool.
    pub async fn begin(
        &self,
        callers: usize,
        lock_timeout: Duration,
    ) -> sqlx::Result<Transaction<'static, Postgres>> {
        let Some((own, _turn)) = self.unused() else {
            return begin_for(&self.shared, callers, lock_timeout).await;
        };
        let has_settings = own.has_settings.load(Ordering::Relaxed);
        let missing: &[_] = if has_settings { &[] } else { &SETTINGS };
        let begin = begin(missing, callers, lock_timeout);
        own.pool.begin_with(begin).await
    }

    /// A connection for a statement outside a transaction. It is one of the pool, without the settings, if all others
    /// are in use.
    pub async fn acquire(&self) -> sqlx::Result<PoolConnection<Postgres>> {
        match self.unused() {
            Some((own, _turn)) => own.pool.acquire().await,
            None => self.shared.acquire().await,
        }
    }

    /// The own connections, if one of them is left for this caller while it holds the second value.
    fn unused(&self) -> Option<(&Own, Arc<()>)> {
        let own = self.own.as_deref().filter(|_| !self.shared.is_closed())?;
        let turn = Arc::clone(&own.acquiring);
        let callers = Arc::strong_count(&turn) - 1;
        let max = own.pool.options().get_max_connections();
        let unopened = max.saturating_sub(own.pool.size());
        let idle = own.pool.num_idle();
        own.follow(&self.shared);
        (callers <= idle + unopened as usize).then_some((own, turn))
    }
}

impl Own {
    fn new(pool: &PgPool, connections: u32) -> Self {
        let has_settings = Arc::new(AtomicBool::new(false));
        let reported = Arc::clone(&has_settings);
        let options = pool.options().clone().min_connections(0);
        let options = options.after_connect(move |connection, _| {
            let reported = Arc::clone(&reported);
            Box::pin(async move {
                let has_settings: bool = sqlx::query_scalar(HAS_SETTINGS)
                    .bind(SETTINGS.map(|(name, _)| name))
                    .bind(SETTINGS.map(|(_, value)| value))
                    .fetch_one(connection)
                    .await?;
                reported.store(has_settings, Ordering::Relaxed);
                Ok(())
            })
        });
        let login = pool.connect_options();
        Self {
            pool: options
                .max_connections(connections)
                .connect_lazy_with(with_settings(&login)),
            has_settings,
            acquiring: Arc::default(),
            login: Mutex::new(login),
        }
    }

    /// New connections use the present options of `pool`, whose password may have been rotated.
    fn follow(&self, pool: &PgPool) {
        let mut login = self.login.lock().unwrap_or_else(PoisonError::into_inner);
        let present = pool.connect_options();
        if !Arc::ptr_eq(&login, &present) {
            self.pool.set_connect_options(with_settings(&present));
            *login = present;
        }
    }
}

/// Not `SET`: behind a connection pooler, that could reach the queries of other clients.
fn with_settings(login: &PgConnectOptions) -> PgConnectOptions {
    login.clone().options(SETTINGS)
}
