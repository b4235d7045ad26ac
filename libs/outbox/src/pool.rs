//! The relay's connection pool.

use std::time::Duration;

use sqlx::{
    PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
};

/// For the relay, sending and receiving notifications, and the purge: one connection each.
const CONNECTIONS: u32 = 4;
/// Limits how long a connection leads to a demoted server after a failover.
const CONNECTION_LIFETIME: Duration = Duration::from_mins(5);

/// A pool for the database of `pool`, with settings for the relay's statements. It connects when it is
/// first used.
pub(crate) fn own_pool(pool: &PgPool) -> PgPool {
    connect(own_options(pool))
}

/// New connections of `own` use the present options of `pool`, whose password may have been rotated.
pub(crate) fn follow(own: &PgPool, pool: &PgPool) {
    own.set_connect_options(own_options(pool));
}

fn own_options(pool: &PgPool) -> PgConnectOptions {
    pool.connect_options().as_ref().clone().options([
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
    ])
}

/// Whether a connection pooler is in between: it drops the options with which `own` connects.
pub(crate) async fn is_pooled(own: &PgPool) -> sqlx::Result<bool> {
    let is_dropped = "SELECT source <> 'client' FROM pg_settings WHERE name = 'enable_bitmapscan'";
    sqlx::query_scalar(is_dropped).fetch_one(own).await
}

/// A pool with the same settings, and without the connections of `own`. Its options are copied and not
/// added again: they would grow each time, until the server rejects them.
pub(crate) fn fresh(own: &PgPool) -> PgPool {
    connect(own.connect_options().as_ref().clone())
}

fn connect(options: PgConnectOptions) -> PgPool {
    PgPoolOptions::new()
        .max_connections(CONNECTIONS)
        .acquire_timeout(Duration::from_secs(5))
        .max_lifetime(CONNECTION_LIFETIME)
        .test_before_acquire(false)
        .connect_lazy_with(options)
}

#[cfg(test)]
mod tests {
    use tercet_testbed::{eventually, postgres::TestDatabase};

    use super::*;
    use crate::SCHEMA;

    #[tokio::test]
    async fn replacing_the_pool_a_hundred_times_keeps_its_settings() {
        let options = PgConnectOptions::new_without_pgpass().host("127.0.0.1");
        let own = own_pool(&PgPoolOptions::new().connect_lazy_with(options));
        let last = (0..100).fold(own.clone(), |pool, _| fresh(&pool));
        let settings = |pool: &PgPool| pool.connect_options().get_options().map(str::to_owned);
        assert!(settings(&own).is_some());
        assert_eq!(settings(&own), settings(&last));
    }

    #[tokio::test]
    async fn locks_of_a_vanished_relay_are_released() {
        let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
        let mut vanished = own_pool(database.pool()).begin().await.unwrap();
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
