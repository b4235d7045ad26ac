//! Transactions whose statements work on sets of rows, and the planner settings that they need.

use std::{fmt::Write as _, sync::Arc, time::Duration};

use sqlx::{
    AssertSqlSafe, PgPool, Postgres, SqlSafeStr as _, SqlStr, Transaction, pool::PoolConnection,
};

use crate::{
    acquire::{acquire, or_idle},
    side_pool::{Settings, SidePool, begin_sql},
};

/// Each statement has one plan, for any number of rows: to plan each time would take PostgreSQL as long as the work
/// itself. The plan may be made while a table is small, so it has to use the indexes even then, and its cost means
/// nothing to the JIT.
pub(crate) const SETTINGS: Settings = &[
    ("plan_cache_mode", "force_generic_plan"),
    ("enable_seqscan", "off"),
    ("random_page_cost", "0"),
    ("jit", "off"),
];

/// Begins a transaction that serves this number of callers, with statements that work on sets of rows.
///
/// Its statements get generic plans that use indexes, by `SET LOCAL`. With several callers, a row that is locked for
/// one of them delays the others by `lock_timeout` at most.
pub async fn begin_for(
    pool: &PgPool,
    callers: usize,
    lock_timeout: Duration,
) -> sqlx::Result<Transaction<'static, Postgres>> {
    let begin = begin(begin_sql(SETTINGS), callers, lock_timeout);
    Transaction::begin(acquire(pool).await?, Some(begin)).await
}

fn begin(mut sql: String, callers: usize, lock_timeout: Duration) -> SqlStr {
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
    pool: SidePool,
    /// Each caller that is acquiring a connection holds a clone.
    acquiring: Arc<()>,
}

impl BatchPool {
    /// A smaller pool gets no connections beside it: its database probably has none to spare.
    pub const POOL_SIZE_MIN: u32 = 8;

    /// Opens up to `connections` when they are needed, with the login and the timeouts of `pool`. They do not run its
    /// `after_connect`.
    pub fn new(pool: &PgPool, connections: u32) -> Self {
        let has_room = pool.options().get_max_connections() >= Self::POOL_SIZE_MIN;
        let options = pool
            .options()
            .clone()
            .min_connections(0)
            .max_connections(connections);
        Self {
            shared: pool.clone(),
            own: (has_room && connections > 0).then(|| {
                Arc::new(Own {
                    pool: SidePool::new(pool, options, SETTINGS),
                    acquiring: Arc::default(),
                })
            }),
        }
    }

    /// Like [`begin_for`], without its `SET LOCAL`s for the planner. If all connections are in use, it does not wait
    /// for them, and calls [`begin_for`] with the pool.
    pub async fn begin(
        &self,
        callers: usize,
        lock_timeout: Duration,
    ) -> sqlx::Result<Transaction<'static, Postgres>> {
        let (connection, own) = self.connection().await?;
        let sql = own.map_or_else(|| begin_sql(SETTINGS), SidePool::begin_sql);
        Transaction::begin(connection, Some(begin(sql, callers, lock_timeout))).await
    }

    /// A connection for a statement outside a transaction. It is one of the pool, without the settings, if all others
    /// are in use or cannot be opened.
    pub async fn acquire(&self) -> sqlx::Result<PoolConnection<Postgres>> {
        Ok(self.connection().await?.0)
    }

    /// Returns a connection, and the own pool if it is from there.
    async fn connection(&self) -> sqlx::Result<(PoolConnection<Postgres>, Option<&SidePool>)> {
        let Some((own, _turn)) = self.unused() else {
            return Ok((acquire(&self.shared).await?, None));
        };
        let side = own.clone();
        let (connection, is_own) = or_idle(async move { side.acquire().await }, &self.shared).await;
        Ok((connection?, is_own.then_some(own)))
    }

    /// The own connections, if one of them is left for this caller while it holds the second value.
    fn unused(&self) -> Option<(&SidePool, Arc<()>)> {
        let own = self.own.as_ref().filter(|_| !self.shared.is_closed())?;
        let turn = Arc::clone(&own.acquiring);
        let callers = Arc::strong_count(&turn) - 1;
        let pool = own.pool.pool();
        let max = pool.options().get_max_connections();
        let unopened = max.saturating_sub(pool.size());
        let idle = pool.num_idle();
        (callers <= idle + unopened as usize).then_some((&own.pool, turn))
    }
}
