//! The host disappears and closes nothing: connections stay half-open.

use std::time::Duration;

use sqlx::Connection as _;
use tercet_postgres_liveness::Liveness;
use tercet_testbed::eventually;
use tokio::{sync::Notify, time::timeout};

use crate::support::{
    CONNECTIONS, Fixture, LIMIT, SOON, assert_all_connections_usable, insert, pool, rows,
};

#[tokio::test]
async fn transactions_fail_after_the_limit_and_the_pool_recovers() {
    let fixture = Fixture::new().await;
    let (liveness, proxy) = (&fixture.liveness, &fixture.proxy);
    insert(&fixture.pool, async || {}).await.unwrap();

    let stuck = liveness.watch(insert(&fixture.pool, async || proxy.blackhole()));
    let result = timeout(SOON, stuck).await.expect("it waits for the kernel");
    assert!(matches!(result, Err(sqlx::Error::Io(_))), "{result:?}");

    proxy.restore();
    assert_all_connections_usable(&fixture.pool).await;
    Liveness::new(&fixture.pool, SOON)
        .watch(insert(&fixture.pool, async || {}))
        .await
        .unwrap();
    assert_eq!(
        rows(fixture.database.pool()).await,
        2,
        "the first and the last"
    );
}

/// sqlx pings a connection that is returned, without a timeout. If the host disappears at that moment, no
/// watched work waits for the answer, but the pool waits for the connection.
#[tokio::test]
async fn connections_lost_on_their_return_to_the_pool_are_closed_too() {
    let fixture = Fixture::new().await;
    let mut connections = Vec::new();
    for _ in 0..CONNECTIONS {
        connections.push(fixture.pool.acquire().await.unwrap());
    }
    fixture.proxy.blackhole();
    drop(connections);
    let starved = timeout(LIMIT / 2, fixture.pool.acquire()).await;
    assert!(starved.is_err(), "{starved:?}");
    fixture.proxy.restore();

    let closed = fixture.liveness.close_connections();
    assert_eq!(closed, usize::try_from(CONNECTIONS).unwrap());
    eventually("a connection can be made", SOON, async || {
        fixture.pool.acquire().await.ok().map(drop)
    })
    .await;
    assert_all_connections_usable(&fixture.pool).await;
}

#[tokio::test]
async fn connections_to_other_servers_stay_open() {
    let (fixture, other) = (Fixture::new().await, Fixture::new().await);
    insert(&fixture.pool, async || {}).await.unwrap();
    insert(&other.pool, async || {
        assert_eq!(fixture.liveness.close_connections(), 1);
    })
    .await
    .expect("its connection was closed");

    // The same port at an address that the pool does not use.
    let elsewhere = format!(
        "postgres://unknown@127.0.0.2:{}/none",
        other.proxy.address().port()
    );
    let elsewhere = Liveness::new(&pool(&elsewhere), LIMIT);
    insert(&other.pool, async || {
        assert_eq!(elsewhere.close_connections(), 0);
    })
    .await
    .unwrap();
}

/// A paused `PgBouncer` delivers the answers later.
#[tokio::test]
async fn a_pause_within_the_limit_is_survived_and_a_longer_one_is_an_error() {
    let fixture = Fixture::new().await;
    let (liveness, proxy) = (&fixture.liveness, &fixture.proxy);
    let (patient, has_paused) = (Liveness::new(&fixture.pool, SOON), Notify::new());
    let short = async {
        has_paused.notified().await;
        tokio::time::sleep(LIMIT / 4).await;
        proxy.restore();
    };
    let paused = patient.watch(insert(&fixture.pool, async || {
        proxy.pause();
        has_paused.notify_one();
    }));
    let (inserted, ()) = tokio::join!(paused, short);
    inserted.unwrap();
    assert_eq!(rows(fixture.database.pool()).await, 1);

    let paused = liveness.watch(insert(&fixture.pool, async || proxy.pause()));
    let result = timeout(SOON, paused).await.expect("it waits forever");
    assert!(matches!(result, Err(sqlx::Error::Io(_))), "{result:?}");
    proxy.restore();
    assert_all_connections_usable(&fixture.pool).await;
}

/// As for a process that was suspended: the whole limit is over when it continues.
#[tokio::test(flavor = "current_thread")]
async fn an_answer_that_arrived_during_a_suspension_counts() {
    let fixture = Fixture::new().await;
    let mut connection = fixture.pool.acquire().await.unwrap();
    // Neither a login nor the disk takes a part of the limit.
    let suspended = async {
        std::thread::sleep(LIMIT + Duration::from_millis(500));
        connection.ping().await
    };
    let answer = fixture.liveness.watch(suspended).await;
    answer.expect("its connection was closed");
}
