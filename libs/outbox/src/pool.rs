//! The relay's connections.

use std::time::Duration;

use sqlx::{
    AssertSqlSafe, Executor as _, PgPool, Postgres, pool::PoolConnection, postgres::PgPoolOptions,
};
use tercet_statements::SidePool;

/// For the relay, sending and receiving notifications, and the purge: one connection each.
const CONNECTIONS: u32 = 4;
/// Limits how long a connection leads to a demoted server after a failover.
const CONNECTION_LIFETIME: Duration = Duration::from_mins(5);

const SETTINGS: &[(&str, &str)] = &[
    // If a crash of the database loses a deleted row, its event is published again, and consumers
    // deduplicate.
    ("synchronous_commit", "off"),
    // The planner's statistics of a queue are always outdated. Each statement here has an index in its
    // own order. With these settings it is used for one row and for a million.
    ("enable_seqscan", "off"),
    ("enable_bitmapscan", "off"),
    // Otherwise, once the table is analyzed, the planner may read the rows of all partitions in the
    // order of their ids.
    ("random_page_cost", "0"),
    // A plan for specific ids is no better than a generic one, and costs time for each query.
    ("plan_cache_mode", "force_generic_plan"),
    ("jit", "off"),
    // If a host vanishes during a transaction, the server would keep its locks for hours.
    ("idle_in_transaction_session_timeout", "3s"),
    // The events of one read need no temporary file.
    ("work_mem", "16MB"),
];
/// On a slow link, the server is idle for as long as a read's rows are on their way. A read locks none.
const FOR_READS: &str = "; SET LOCAL idle_in_transaction_session_timeout = '10min'";

/// A pool for the database of `pool`, with settings for the relay's statements.
pub(crate) fn own_pool(pool: &PgPool) -> SidePool {
    let options = PgPoolOptions::new()
        .max_connections(CONNECTIONS)
        .acquire_timeout(Duration::from_secs(5))
        .max_lifetime(CONNECTION_LIFETIME)
        .test_before_acquire(false);
    SidePool::new(pool, options, SETTINGS)
}

pub(crate) struct Sessions {
    pub(crate) service_pool: PgPool,
    pub(crate) pool: SidePool,
    /// Not in the pool, which would test it with a round trip for each statement.
    pub(crate) idle: Option<Session>,
}

/// A connection for statements that run one after the other. After an error it is dropped and closed: it may lead to a
/// demoted server that still responds.
pub(crate) struct Session {
    pub(crate) conn: PoolConnection<Postgres>,
    /// It has found an event of `outbox_records`.
    pub(crate) has_records: bool,
    is_in_transaction: bool,
}

impl Sessions {
    pub(crate) fn new(service_pool: &PgPool) -> Self {
        Self {
            service_pool: service_pool.clone(),
            pool: own_pool(service_pool),
            idle: None,
        }
    }

    /// Abandons all connections.
    pub(crate) fn replace(&mut self) {
        *self = Self::new(&self.service_pool);
    }

    /// For statements that need no settings.
    pub(crate) async fn take(&mut self) -> sqlx::Result<Session> {
        if let Some(session) = self.idle.take() {
            return Ok(session);
        }
        let mut conn = self.pool.acquire().await?;
        conn.close_on_drop();
        Ok(Session {
            conn,
            has_records: false,
            is_in_transaction: false,
        })
    }

    /// Behind a pooler, only a transaction can have the settings.
    pub(crate) async fn begin(&mut self) -> sqlx::Result<Session> {
        self.begin_with("").await
    }

    pub(crate) async fn begin_read(&mut self) -> sqlx::Result<Session> {
        self.begin_with(FOR_READS).await
    }

    async fn begin_with(&mut self, settings: &str) -> sqlx::Result<Session> {
        let mut session = self.take().await?;
        if !self.pool.has_settings() {
            session
                .conn
                .execute(AssertSqlSafe(self.pool.begin_sql() + settings))
                .await?;
            session.is_in_transaction = true;
        }
        Ok(session)
    }

    pub(crate) async fn finish(&mut self, mut session: Session) -> sqlx::Result<()> {
        session.end().await?;
        self.idle = Some(session);
        Ok(())
    }
}

impl Session {
    pub(crate) async fn end(&mut self) -> sqlx::Result<()> {
        if std::mem::take(&mut self.is_in_transaction) {
            self.conn.execute("COMMIT").await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tercet_testbed::{eventually, postgres::TestDatabase};

    use super::*;
    use crate::SCHEMA;

    #[tokio::test]
    async fn locks_of_a_vanished_relay_are_released() {
        let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
        let mut vanished = own_pool(database.pool()).pool().begin().await.unwrap();
        let claim = "UPDATE outbox_partitions SET owner = 'a' WHERE partition = 0";
        sqlx::query(claim).execute(&mut *vanished).await.unwrap();
        let lock = "SELECT FROM outbox_partitions WHERE partition = 0 FOR UPDATE SKIP LOCKED";
        eventually("the row is unlocked", Duration::from_mins(1), async || {
            let locked = sqlx::query(lock).fetch_optional(database.pool()).await;
            locked.unwrap().map(drop)
        })
        .await;
        drop(vanished);
    }
}
