//! Transactions of a batch pool have the planner's settings, on whichever connection they run.

use std::time::Duration;

use sqlx::{
    AssertSqlSafe, PgExecutor,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tercet_statements::BatchPool;
use tercet_testbed::postgres::{StatementLog, TestDatabase, create_roles, server_url};

const LOCK_TIMEOUT: Duration = Duration::from_millis(50);
/// Analyzed while it is small.
const SCHEMA: &str =
    "CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1); ANALYZE notes";

async fn setting(executor: impl PgExecutor<'_>, name: &str) -> String {
    let setting = sqlx::query_scalar("SELECT current_setting($1)").bind(name);
    setting.fetch_one(executor).await.unwrap()
}

async fn uses_the_index(executor: impl PgExecutor<'_>) -> bool {
    let plan = sqlx::query_scalar("EXPLAIN SELECT FROM notes WHERE id = 1");
    let plan: String = plan.fetch_one(executor).await.unwrap();
    plan.starts_with("Index")
}

#[tokio::test]
async fn only_several_callers_need_a_set_local() {
    let database = TestDatabase::from_sql("batch_pool", &[SCHEMA]).await;
    let log = StatementLog::of(database.pool()).await;
    let batches = BatchPool::new(log.pool(), 2);
    for (callers, begin, lock_timeout) in [(1, &["BEGIN"][..], "0"), (2, &["BEGIN", "SET"], "50ms")]
    {
        let statements = log.fewest(10, async || {
            let mut tx = batches.begin(callers, LOCK_TIMEOUT).await.unwrap();
            assert!(uses_the_index(&mut *tx).await);
            assert_eq!(setting(&mut *tx, "lock_timeout").await, lock_timeout);
            tx.commit().await.unwrap();
        });
        let expected = [begin, &["EXPLAIN", "SELECT", "COMMIT"]].concat();
        assert_eq!(statements.await, expected);
    }
    assert!(!uses_the_index(log.pool()).await, "planned as usual");
}

#[tokio::test]
async fn transactions_beyond_its_connections_use_the_pool_without_waiting() {
    let database = TestDatabase::from_sql("batch_pool", &[SCHEMA]).await;
    let batches = BatchPool::new(database.pool(), 1);
    let begin = || batches.begin(1, LOCK_TIMEOUT);
    let (a, b, c) = tokio::try_join!(begin(), begin(), begin()).unwrap();
    for mut tx in [a, b, c] {
        assert!(uses_the_index(&mut *tx).await);
        let mode = setting(&mut *tx, "plan_cache_mode").await;
        assert_eq!(mode, "force_generic_plan");
    }
}

#[tokio::test]
async fn small_pool_gets_no_connections_beside_it() {
    let database = TestDatabase::from_sql("batch_pool", &[SCHEMA]).await;
    let login = PgConnectOptions::clone(&database.pool().connect_options());
    let small = database.pool().options().clone();
    let small = small.max_connections(BatchPool::POOL_SIZE_MIN - 1);
    let small = small.connect_lazy_with(login);
    let batches = BatchPool::new(&small, 2);
    let mut tx = batches.begin(1, LOCK_TIMEOUT).await.unwrap();
    assert!(uses_the_index(&mut *tx).await);
    assert_eq!(small.size(), 1);
}

#[tokio::test]
async fn new_connections_use_the_present_login_of_the_pool() {
    let database = TestDatabase::from_sql("batch_pool", &[SCHEMA]).await;
    // It has no idle connection, which would stand in for a slow new one.
    let login = PgConnectOptions::clone(&database.pool().connect_options());
    let pool = &PgPoolOptions::new().connect_lazy_with(login.clone());
    let batches = BatchPool::new(pool, 2);
    pool.set_connect_options(login.application_name("rotated"));
    let mut conn = batches.acquire().await.unwrap();
    assert_eq!(setting(&mut *conn, "application_name").await, "rotated");
    assert!(uses_the_index(&mut *conn).await);
}

#[tokio::test]
async fn callers_share_the_open_connection_while_the_server_refuses_new_ones() {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("batch_pool", &[SCHEMA]).await;
    let pool = PgPoolOptions::new().acquire_timeout(Duration::from_mins(1));
    let pool = pool
        .connect(&database.url_as("order_service"))
        .await
        .unwrap();
    let held = pool.acquire().await.unwrap();
    let name = pool.connect_options().get_database().unwrap().to_owned();
    let limit = AssertSqlSafe(format!("ALTER DATABASE \"{name}\" CONNECTION LIMIT 0"));
    sqlx::raw_sql(limit).execute(database.pool()).await.unwrap();

    let batches = BatchPool::new(&pool, 2);
    let callers = (0..6).map(async |_| {
        let mut tx = batches.begin(1, LOCK_TIMEOUT).await.unwrap();
        assert_eq!(setting(&mut *tx, "enable_seqscan").await, "off");
        tx.commit().await.unwrap();
    });
    // All have begun to connect before it is returned.
    tokio::join!(biased; futures::future::join_all(callers), async { drop(held) });
}
