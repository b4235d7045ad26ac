use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{Error, Health, Pass, Publisher as _};
use tercet_testbed::{
    eventually,
    network_proxy::NetworkProxy,
    postgres::{address_of, url_at},
};
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Answer, Broker, committed, database, long_lease, options, owned_by, pending, relay},
    topic::all_published,
};

/// Several leases long.
const SOON: Duration = Duration::from_mins(1);

/// Another relay takes over every partition.
async fn take_over_all(pool: &PgPool) {
    let mut tx = pool.begin().await.unwrap();
    // Not during a renewal, which could deadlock.
    for sql in [
        "LOCK TABLE outbox_partitions IN EXCLUSIVE MODE",
        "UPDATE outbox_partitions
            SET owner = 'new', epoch = epoch + 1, lease_until = now() + interval '1 hour'",
    ] {
        sqlx::query(sql).execute(&mut *tx).await.unwrap();
    }
    tx.commit().await.unwrap();
}

/// Runs `pass` until a record is written and not acknowledged.
async fn until_in_flight(broker: &Broker, pass: impl Future<Output = Result<Pass, Error>>) {
    let written = eventually("a record in flight", SOON, async || {
        (broker.hanging() == 1).then_some(())
    });
    tokio::select! {
        () = written => {}
        result = pass => panic!("{result:?}"),
    }
}

#[tokio::test]
async fn single_relay_leases_all_partitions_and_releases_them_on_shutdown() {
    let (database, broker) = (database().await, Broker::default());
    let stop = CancellationToken::new();
    let running =
        tokio::task::spawn(relay(database.pool(), &broker, options("a")).run(stop.clone()));
    eventually("all partitions", SOON, async || {
        (owned_by(database.pool(), "a").await == 32).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    let (free, relays): (i64, i64) = sqlx::query_as(
        "SELECT (SELECT count(*) FROM outbox_partitions WHERE owner IS NULL AND lease_until <= now()),
                (SELECT count(*) FROM outbox_relays)",
    )
    .fetch_one(database.pool())
    .await
    .unwrap();
    assert_eq!((free, relays), (32, 0));
}

#[tokio::test]
async fn two_relays_share_the_partitions_evenly() {
    let (database, broker) = (database().await, Broker::default());
    let stop = CancellationToken::new();
    let first = relay(database.pool(), &broker, options("a"));
    let first = tokio::task::spawn(first.run(stop.clone()));
    eventually("all partitions", SOON, async || {
        (owned_by(database.pool(), "a").await == 32).then_some(())
    })
    .await;
    let second = relay(database.pool(), &broker, options("b"));
    let second = tokio::task::spawn(second.run(stop.clone()));
    eventually("an even share", SOON, async || {
        let (a, b) = (
            owned_by(database.pool(), "a").await,
            owned_by(database.pool(), "b").await,
        );
        (a == 16 && b == 16).then_some(())
    })
    .await;
    for n in 0..40 {
        committed(database.pool(), &format!("order-{n}"), 1).await;
    }
    eventually("every event", SOON, async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    stop.cancel();
    first.await.unwrap();
    second.await.unwrap();
    assert_eq!(broker.topic().len(), 40, "an event was published twice");
}

#[tokio::test]
async fn partitions_of_a_crashed_relay_are_taken_over() {
    let (database, broker) = (database().await, Broker::default());
    let mut short = options("crashed");
    short.lease = Duration::from_secs(1);
    let mut crashed = relay(database.pool(), &broker, short);
    crashed.one_pass().await.unwrap();
    drop(crashed); // releases nothing
    committed(database.pool(), "A", 1).await;

    let stop = CancellationToken::new();
    let next = relay(database.pool(), &broker, options("next"));
    let next = tokio::task::spawn(next.run(stop.clone()));
    eventually("the event", SOON, async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    stop.cancel();
    next.await.unwrap();
    let epochs: Vec<i64> = sqlx::query_scalar("SELECT epoch FROM outbox_partitions")
        .fetch_all(database.pool())
        .await
        .unwrap();
    assert!(
        epochs.iter().all(|epoch| *epoch == 2),
        "each takeover increments the epoch"
    );
}

#[tokio::test]
async fn restarted_relay_gets_its_partitions_back_immediately() {
    let (database, broker) = (database().await, Broker::default());
    let mut long = options("same");
    long.lease = Duration::from_hours(1);
    let mut crashed = relay(database.pool(), &broker, long.clone());
    crashed.one_pass().await.unwrap();
    drop(crashed);
    let id = committed(database.pool(), "A", 1).await;
    assert_eq!(
        relay(database.pool(), &broker, long)
            .one_pass()
            .await
            .unwrap()
            .published,
        [id]
    );
}

/// Dropping the relay while its record is written but not reported has the effect of a crash.
#[tokio::test]
async fn event_is_published_again_with_its_id_after_a_crash() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    committed(database.pool(), "A", 2).await;
    broker.answers("A", 1, &[Answer::Hang]);
    let mut crashed = relay(database.pool(), &broker, long_lease("same"));
    until_in_flight(&broker, crashed.one_pass()).await;
    drop(crashed);

    let mut restarted = relay(database.pool(), &broker, long_lease("same"));
    assert_eq!(restarted.one_pass().await.unwrap().published, [1, 2]);
    let ids: Vec<(String, String)> = broker
        .records()
        .iter()
        .map(|r| {
            (
                r.headers["ce_aggregateversion"].clone(),
                r.headers["ce_id"].clone(),
            )
        })
        .collect();
    assert_eq!(ids.len(), 3);
    assert_eq!(ids[0], ids[1], "the same event, published twice");
}

/// The former owner no longer changes the row.
#[tokio::test]
async fn lost_lease_recreates_the_producer_if_a_record_is_in_flight() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    broker.answers("A", 1, &[Answer::Hang]);
    let stop = CancellationToken::new();
    let running =
        tokio::task::spawn(relay(database.pool(), &broker, options("old")).run(stop.clone()));
    eventually("a record in flight", SOON, async || {
        (broker.hanging() == 1).then_some(())
    })
    .await;
    take_over_all(database.pool()).await;
    eventually("a new producer", SOON, async || {
        (broker.rebuilt() == 1).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    let (attempts, error): (i32, Option<String>) =
        sqlx::query_as("SELECT attempts, last_error FROM outbox_pending")
            .fetch_one(database.pool())
            .await
            .unwrap();
    assert_eq!((attempts, error), (0, None));
    assert_eq!(
        owned_by(database.pool(), "new").await,
        32,
        "the new owner keeps its leases"
    );
}

#[tokio::test]
async fn late_acknowledgement_of_a_former_owner_counts() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    broker.answers("A", 1, &[Answer::Hang]);
    let mut old = relay(database.pool(), &broker, long_lease("old"));
    let mut pass = Box::pin(old.one_pass());
    until_in_flight(&broker, &mut pass).await;
    take_over_all(database.pool()).await;
    broker.release();
    assert_eq!(pass.await.unwrap().published, [1]);
    assert_eq!(pending(database.pool()).await, 0);
}

#[tokio::test]
async fn late_failure_of_a_former_owner_does_not_count() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    broker.answers("A", 1, &[Answer::Hang]);
    let mut old = relay(database.pool(), &broker, long_lease("old"));
    let mut pass = Box::pin(old.one_pass());
    until_in_flight(&broker, &mut pass).await;
    take_over_all(database.pool()).await;
    broker.rebuild().await.unwrap();
    assert_eq!(pass.await.unwrap().failed, [1]);
    let error: Option<String> = sqlx::query_scalar("SELECT last_error FROM outbox_pending")
        .fetch_one(database.pool())
        .await
        .unwrap();
    assert_eq!(error, None);
}

#[tokio::test]
async fn events_are_published_after_the_producer_was_recreated() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    let fatal = tercet_outbox::PublishError::Fatal("out of order sequence".to_owned());
    broker.answers("A", 1, &[Answer::Fail(fatal)]);
    let stop = CancellationToken::new();
    let running =
        tokio::task::spawn(relay(database.pool(), &broker, options("r")).run(stop.clone()));
    eventually("the event", SOON, async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    assert_eq!(broker.rebuilt(), 1);
    stop.cancel();
    running.await.unwrap();
}

#[tokio::test]
async fn health_reports_an_outage_and_its_end() {
    let (database, broker) = (database().await, Broker::default());
    broker.answers("A", 1, &vec![crate::support::unavailable(); 10_000]);
    let mut slow = options("r");
    slow.backoff_unavailable = Duration::from_millis(20);
    let (stop, relay) = (
        CancellationToken::new(),
        relay(database.pool(), &broker, slow),
    );
    let mut health = relay.health();
    assert!(matches!(&*health.borrow(), Health::NotReady(reason) if reason == "starting"));
    let running = tokio::spawn(relay.run(stop.clone()));
    health
        .wait_for(|health| *health == Health::Ready)
        .await
        .unwrap();
    committed(database.pool(), "A", 1).await;
    health
        .wait_for(|health| *health != Health::Ready)
        .await
        .unwrap();
    broker.answers("A", 1, &[]);
    health
        .wait_for(|health| *health == Health::Ready)
        .await
        .unwrap();
    assert_eq!(pending(database.pool()).await, 0);
    stop.cancel();
    running.await.unwrap();
}

/// The database's host is unreachable, and its connections stay open.
#[tokio::test]
async fn relay_reconnects_after_the_database_was_unresponsive() {
    let (database, broker) = (database().await, Broker::default());
    let proxy = NetworkProxy::to(address_of(database.url())).await;
    let url = url_at(database.url(), proxy.address());
    let pool = PgPool::connect(&url).await.unwrap();
    let mut short = options("r");
    short.lease = Duration::from_secs(1);
    let relay = relay(&pool, &broker, short);
    let (mut health, stop) = (relay.health(), CancellationToken::new());
    let running = tokio::spawn(relay.run(stop.clone()));
    committed(database.pool(), "A", 1).await;
    all_published(database.pool(), SOON).await;

    proxy.blackhole();
    committed(database.pool(), "A", 2).await;
    let unresponsive =
        |health: &Health| matches!(health, Health::NotReady(why) if why.contains("unresponsive"));
    health.wait_for(unresponsive).await.unwrap();
    proxy.restore();
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();
}

/// Three relays of which one crashes, and a broker that fails and loses acknowledgements.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_relays_publish_every_aggregate_in_order_without_loss() {
    const AGGREGATES: i64 = 20;
    const VERSIONS: i64 = 15;
    let (database, broker) = (database().await, Broker::default());
    broker.flaky(9);
    let stop = CancellationToken::new();
    let mut relays = Vec::new();
    for owner in ["crashed", "a", "b"] {
        let mut short = options(owner);
        short.lease = Duration::from_secs(1);
        let relay = relay(database.pool(), &broker, short);
        relays.push(tokio::spawn(relay.run(stop.clone())));
    }
    let writers = (0..AGGREGATES).map(|n| {
        let pool = database.pool().clone();
        tokio::spawn(async move {
            for version in 1..=VERSIONS {
                committed(&pool, &format!("order-{n}"), version).await;
            }
        })
    });
    for (n, writer) in writers.collect::<Vec<_>>().into_iter().enumerate() {
        writer.await.unwrap();
        if n == 5 {
            relays[0].abort();
        }
    }
    eventually("every event", SOON, async || {
        (pending(database.pool()).await == 0).then_some(())
    })
    .await;
    stop.cancel();

    let topic = broker.topic();
    for n in 0..AGGREGATES {
        let mut first_seen: Vec<i64> = Vec::new();
        for (_, version) in topic.iter().filter(|(of, _)| *of == format!("order-{n}")) {
            let version = version.parse().unwrap();
            if !first_seen.contains(&version) {
                first_seen.push(version);
            }
        }
        assert_eq!(first_seen, (1..=VERSIONS).collect::<Vec<_>>(), "order-{n}");
    }
    let mut ids: Vec<String> = broker
        .records()
        .iter()
        .map(|record| record.headers["ce_id"].clone())
        .collect();
    ids.sort();
    ids.dedup();
    assert_eq!(ids.len(), usize::try_from(AGGREGATES * VERSIONS).unwrap());
}
