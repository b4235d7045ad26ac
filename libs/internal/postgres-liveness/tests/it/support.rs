use std::time::Duration;

use sqlx::{PgPool, postgres::PgPoolOptions};
use tercet_postgres_liveness::Liveness;
use tercet_testbed::{
    network_proxy::NetworkProxy,
    postgres::{TestDatabase, address_of, url_at},
};

/// For work that gets no answer. Work that must succeed has [`SOON`] as its limit.
pub(crate) const LIMIT: Duration = Duration::from_secs(2);
/// For what must happen without waiting for the kernel, which takes a quarter of an hour.
pub(crate) const SOON: Duration = Duration::from_mins(1);
pub(crate) const CONNECTIONS: u32 = 3;

/// A database with a table, and a pool that reaches it through a proxy.
pub(crate) struct Fixture {
    pub(crate) database: TestDatabase,
    pub(crate) proxy: NetworkProxy,
    pub(crate) pool: PgPool,
    pub(crate) liveness: Liveness,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        let table = "CREATE TABLE notes (note text NOT NULL)";
        let database = TestDatabase::from_sql("postgres_liveness", &[table]).await;
        let proxy = NetworkProxy::to(address_of(database.url())).await;
        let pool = pool(&url_at(database.url(), proxy.address()));
        let liveness = Liveness::new(&pool, LIMIT);
        Self {
            database,
            proxy,
            pool,
            liveness,
        }
    }
}

pub(crate) fn pool(url: &str) -> PgPool {
    let options = PgPoolOptions::new()
        .max_connections(CONNECTIONS)
        .acquire_timeout(SOON)
        // A ping before each use would wait for the server as well.
        .test_before_acquire(false);
    options.connect_lazy(url).unwrap()
}

/// Inserts a row; `before_commit` runs while the transaction is open.
pub(crate) async fn insert(pool: &PgPool, before_commit: impl AsyncFnOnce()) -> sqlx::Result<()> {
    let mut tx = pool.begin().await?;
    sqlx::query("INSERT INTO notes VALUES ('x')")
        .execute(&mut *tx)
        .await?;
    before_commit().await;
    tx.commit().await
}

pub(crate) async fn rows(pool: &PgPool) -> i64 {
    let rows = sqlx::query_scalar("SELECT count(*) FROM notes");
    rows.fetch_one(pool).await.unwrap()
}

/// Every permit of the pool can be used again, all at the same time.
pub(crate) async fn assert_all_connections_usable(pool: &PgPool) {
    let mut connections = Vec::new();
    for _ in 0..CONNECTIONS {
        let mut connection = pool.acquire().await.expect("a permit is still taken");
        let one: i32 = sqlx::query_scalar("SELECT 1")
            .fetch_one(&mut *connection)
            .await
            .unwrap();
        assert_eq!(one, 1);
        connections.push(connection);
    }
}
