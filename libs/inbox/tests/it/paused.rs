//! A paused partition that moves to another member and back.

use std::time::Duration;

use tercet_testbed::kafka;

use crate::support::{Act, Script, database, effects_are, options, send, start};

/// The client keeps a partition paused across rebalances, unless it is resumed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn paused_partition_is_read_after_it_moved_away_and_back() {
    const KEYS: usize = 24;
    const PAYLOADS: [&str; 10] = ["waits", "1", "2", "3", "4", "5", "6", "7", "8", "9"];
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 2).await;
    for key in 0..KEYS {
        send(&topic, &format!("k{key}"), &PAYLOADS).await;
    }
    let small = |instance| {
        let mut small = options(&group, &topic, instance);
        (small.queue_max, small.batch_max) = (1, 1);
        small.stalled_after = Duration::from_hours(1); // never recreates the client
        small
    };
    let (stays, leaves) = (Script::default(), Script::default());
    stays.set("waits", Act::Fail);
    leaves.set("waits", Act::Fail);
    let first = start(database.pool(), &stays, small("a"));
    stays.is_called(10).await; // both partitions are blocked by their first message, and paused
    let second = start(database.pool(), &leaves, small("b"));
    leaves.is_called(1).await; // one of them moved
    second.stop().await; // and moves back after this member's session timeout

    stays.unset("waits");
    effects_are(database.pool(), KEYS * PAYLOADS.len(), 60).await;
    first.stop().await;
}
