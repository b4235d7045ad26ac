//! A relay's process is suspended with a full queue, and resumed after its leases have expired and another
//! relay has published its events.

use std::time::Duration;

use tercet_outbox::{KafkaPublisher, Relay, enqueue};
use tercet_testbed::{eventually, kafka, print_line};
use tokio_util::sync::CancellationToken;

use crate::{
    process::Process,
    support::{committed_to, database, event, options, owned_by},
    topic::{TopicContents, all_published},
};

const AGGREGATES: i64 = 800;
/// The records in flight at which it suspends itself. More are queued, and more are not read yet.
const IN_FLIGHT: usize = 512;
const SOON: Duration = Duration::from_mins(1);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn relay_resumed_after_its_leases_expired_keeps_the_order() {
    let (database, topic) = (database().await, kafka::unique("suspended"));
    kafka::create_topic(&topic, 4).await;
    let suspended = Process::suspending(&database, "suspended", IN_FLIGHT);
    // So that it is running and has connected.
    for version in 1..=6 {
        committed_to(database.pool(), &topic, "first", version).await;
    }
    all_published(database.pool(), SOON).await;
    write(database.pool(), &topic, 1..=3).await;
    suspended.is_suspended().await;

    let publisher = KafkaPublisher::new(&kafka::brokers(), "next", Duration::from_secs(2));
    let (next, wake) = Relay::new(database.pool(), publisher.unwrap(), options("next")).unwrap();
    let stop = CancellationToken::new();
    let running = tokio::spawn(next.run(stop.clone()));
    all_published(database.pool(), SOON).await;

    // Its queues and leases are outdated now.
    suspended.resume();
    write(database.pool(), &topic, 4..=6).await;
    wake.notify();
    eventually("it leases its share", SOON, async || {
        (owned_by(database.pool(), "suspended").await == 16).then_some(())
    })
    .await;
    write(database.pool(), &topic, 7..=8).await;
    all_published(database.pool(), SOON).await;
    stop.cancel();
    running.await.unwrap();
    suspended.kill();

    let contents = TopicContents::read(&topic, &kafka::brokers()).await;
    contents.assert_complete(database.pool()).await;
    print_line(&format!(
        "a relay suspended with {IN_FLIGHT} records in flight: {} events in order, {} duplicates",
        contents.events(),
        contents.duplicates
    ));
}

async fn write(pool: &sqlx::PgPool, topic: &str, versions: std::ops::RangeInclusive<i64>) {
    let mut tx = pool.begin().await.unwrap();
    for version in versions {
        for n in 0..AGGREGATES {
            let mut event = event(&format!("order-{n}"), version);
            topic.clone_into(&mut event.topic);
            enqueue(&mut tx, event).await.unwrap();
        }
    }
    tx.commit().await.unwrap();
}
