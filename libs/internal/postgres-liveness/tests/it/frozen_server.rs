//! The server is stopped for longer than the limit, then continues with all it had received.

use tercet_postgres_liveness::Liveness;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
};
use tokio::time::timeout;

use crate::support::{LIMIT, SOON, assert_all_connections_usable, insert, pool, rows};

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn the_pool_recovers_and_no_transaction_stays_open() {
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let pool = pool(server.url());
    let table = sqlx::query("CREATE TABLE notes (note text NOT NULL)");
    table.execute(&pool).await.unwrap();

    let liveness = Liveness::new(&pool, LIMIT);
    let mut frozen = None;
    let stuck = liveness.watch(insert(&pool, async || {
        frozen = Some(server.freeze().unwrap());
    }));
    let result = timeout(SOON, stuck).await.expect("it waits forever");
    assert!(matches!(result, Err(sqlx::Error::Io(_))), "{result:?}");
    drop(frozen);

    assert_all_connections_usable(&pool).await;
    let open = "SELECT count(*) FROM pg_stat_activity WHERE state LIKE 'idle in transaction%'";
    eventually("no transaction is open", SOON, async || {
        let open: i64 = sqlx::query_scalar(open).fetch_one(&pool).await.unwrap();
        (open == 0).then_some(())
    })
    .await;
    // The server had received the COMMIT; its outcome was unknown to the caller only.
    let committed = rows(&pool).await;
    liveness.watch(insert(&pool, async || {})).await.unwrap();
    assert_eq!(rows(&pool).await, committed + 1);
}
