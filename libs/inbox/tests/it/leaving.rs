//! Members leave their group, and others get their partitions before any session has timed out.

use std::time::Duration;

use futures::future::join_all;
use sqlx::PgPool;
use tercet_inbox::{Consumer, Health};
use tercet_testbed::kafka;

use crate::support::{
    Journal, LONG_SESSION, Running, Script, database, effects_come_within_the_session, options,
    run, send,
};

const PARTITIONS: i32 = 6;
/// Enough for every partition.
const KEYS: usize = 24;

async fn join(pool: &PgPool, (topic, group): (&str, &str), name: &str) -> Running {
    let mut options = options(group, topic, name);
    options.session_timeout = LONG_SESSION;
    let journal = Journal {
        pool: pool.clone(),
        script: Script::default(),
    };
    let consumer = Consumer::new(options, pool.clone(), journal);
    let mut running = run(consumer.leave_group_on_shutdown());
    let joined = running.health.wait_for(|it| *it == Health::Ready);
    let joined = tokio::time::timeout(Duration::from_mins(1), joined).await;
    drop(joined.expect("the member joins").unwrap());
    running
}

/// The second of two members leaves during the rebalance that the first has caused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partitions_of_leaving_members_move_without_a_session_timeout() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let (pool, group) = (database.pool(), kafka::unique("group"));
    kafka::create_topic(&topic, PARTITIONS).await;
    let stays = join(pool, (&topic, &group), "stays").await;
    for (round, names) in [&["a"][..], &["b", "c"]].into_iter().enumerate() {
        let leaving = join_all(names.iter().map(|it| join(pool, (&topic, &group), it))).await;
        join_all(leaving.into_iter().map(Running::stop)).await;
        for key in 0..KEYS {
            send(&topic, &format!("k{key}"), &["late"]).await;
        }
        effects_come_within_the_session(pool, (round + 1) * KEYS).await;
    }
    stays.stop().await;
}
