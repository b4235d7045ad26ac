//! The consumer's guarantees on a real broker.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use tercet_inbox::Consumer;
use tercet_testbed::{eventually, kafka};
use uuid::Uuid;

use crate::support::{
    Act, Journal, LONG_SESSION, Script, crashed, database, dead_letters, effects, effects_are,
    effects_come_within_the_session, options, run, send, send_one, start,
};

const SOON: Duration = Duration::from_mins(1);

async fn topic(partitions: i32) -> (String, String) {
    let topic = kafka::unique("inbox");
    kafka::create_topic(&topic, partitions).await;
    (topic, kafka::unique("group"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn messages_with_one_key_have_one_effect_each_in_order() {
    let (database, (topic, group)) = (database().await, topic(3).await);
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    let payloads: Vec<String> = (0..100).map(|n| format!("{n:03}")).collect();
    let payloads: Vec<&str> = payloads.iter().map(String::as_str).collect();
    send(&topic, "one-key", &payloads).await;
    assert_eq!(effects_are(database.pool(), 100, 60).await, payloads);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failing_message_blocks_no_other_ordering_key() {
    let marker = topic(1).await.0;
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("w2", Act::Fail);
    script.set("fails", Act::Fail);
    send(&topic, "warm-up", &["w0", "w1", "w2"]).await;
    send(&topic, "bad", &["fails", "after it"]).await;
    send(&topic, "good", &["good"]).await;
    let mut three = options(&group, &topic, "a");
    three.topics.push(marker.clone());
    three.batch_max = 3; // after a crash, three are processed one by one, and the next three as a batch
    crashed(database.pool(), &group, &topic).await;
    let running = start(database.pool(), &script, three);
    effects_are(database.pool(), 2, 60).await;
    // One thread reads all topics, so it has read the others while w2 fails.
    send(&marker, "k", &["marker"]).await;
    effects_are(database.pool(), 3, 60).await;
    script.unset("w2");

    assert_eq!(
        effects_are(database.pool(), 5, 60).await,
        ["w0", "w1", "marker", "w2", "good"]
    );
    script.unset("fails");
    let all = effects_are(database.pool(), 7, 60).await;
    assert_eq!(
        all[5..],
        ["fails", "after it"],
        "messages with one key keep their order"
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_of_one_aggregate_keep_their_order_across_sagas() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    for (key, payload) in [("a", "confirmed"), ("a", "cancelled"), ("b", "other")] {
        let headers = ["ce_id", "ce_sagaid"].map(|name| (name, Uuid::now_v7().to_string()));
        send_one(&topic, key, payload, &headers.into()).await;
    }
    let (pool, script) = (database.pool(), Script::default());
    script.set("confirmed", Act::Fail);
    let mut one_at_a_time = options(&group, &topic, "a");
    one_at_a_time.concurrency_max = 1;
    let handler = Journal {
        pool: pool.clone(),
        script: script.clone(),
    };
    let running = run(Consumer::new(one_at_a_time, pool.clone(), handler));
    assert_eq!(effects_are(pool, 1, 60).await, ["other"]);
    script.unset("confirmed");
    assert_eq!(
        effects_are(pool, 3, 60).await,
        ["other", "confirmed", "cancelled"]
    );
    running.stop().await;
}

/// They may share a transaction, which one that waits for the others would miss.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_starts_while_those_before_it_are_in_progress() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("hangs", Act::Hang);
    let mut short = options(&group, &topic, "a");
    short.revoke_timeout = Duration::from_millis(200);
    let running = start(database.pool(), &script, short);
    send(&topic, "one", &["hangs"]).await;
    script.is_called(1).await;
    send(&topic, "other", &["later"]).await;
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["later"]);
    running.stop().await;
}

/// If the polling thread requested the end offsets one by one, each request would wait behind a long poll.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn fetching_end_offsets_of_100_partitions_delays_no_message() {
    const FETCHED_WITHIN: Duration = Duration::from_secs(8); // they are fetched every five seconds
    const DELAY_MIN: Duration = Duration::from_secs(8); // a hundred long polls of a tenth of a second
    let (database, (topic, group)) = (database().await, topic(100).await);
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    send(&topic, "k", &["assigned"]).await;
    effects_are(database.pool(), 1, 60).await;

    let (started, mut count, mut longest) = (Instant::now(), 1, Duration::ZERO);
    while started.elapsed() < FETCHED_WITHIN {
        let sent = Instant::now();
        send(&topic, "k", &["next"]).await;
        count += 1;
        effects_are(database.pool(), count, 60).await;
        longest = longest.max(sent.elapsed());
    }
    assert!(longest < DELAY_MIN, "{longest:?}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn poison_becomes_a_complete_dead_letter_and_its_partition_continues() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("poison", Act::Poison);
    let running = start(database.pool(), &script, options(&group, &topic, "a"));
    let headers = BTreeMap::from([
        ("ce_id", Uuid::now_v7().to_string()),
        ("traceparent", "00-trace\0-with-a-nul".to_owned()),
    ]);
    send_one(&topic, "k", "poison", &headers).await;
    send(&topic, "k", &["after"]).await;
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["after"]);
    assert_eq!(
        dead_letters(database.pool()).await,
        [(b"poison".to_vec(), "scripted poison".to_owned())]
    );
    let (id, stored): (String, serde_json::Value) =
        sqlx::query_as("SELECT message_id, headers FROM dead_letters")
            .fetch_one(database.pool())
            .await
            .unwrap();
    assert_eq!(id, headers["ce_id"]);
    assert_eq!(stored["ce_id"], headers["ce_id"]);
    let rows: i64 = sqlx::query_scalar("SELECT count(*) FROM inbox_messages")
        .fetch_one(database.pool())
        .await
        .unwrap();
    assert_eq!(
        rows, 1,
        "a dead letter has no inbox row: it may still have its effect"
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transient_failure_never_becomes_a_dead_letter() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("fails", Act::Fail);
    let mut once = options(&group, &topic, "a");
    once.attempts_max = 1;
    once.backoff_first = Duration::from_millis(5);
    let running = start(database.pool(), &script, once);
    send(&topic, "k", &["fails", "after"]).await;
    script.is_called(12).await;
    assert!(
        effects(database.pool()).await.is_empty(),
        "it blocks its partition"
    );
    script.unset("fails");
    assert_eq!(
        effects_are(database.pool(), 2, 60).await,
        ["fails", "after"]
    );
    assert!(dead_letters(database.pool()).await.is_empty());
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_that_panics_becomes_a_dead_letter_after_its_attempts() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("panics", Act::Panic);
    let running = start(database.pool(), &script, options(&group, &topic, "a"));
    send(&topic, "k", &["panics", "after"]).await;
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["after"]);
    assert_eq!(dead_letters(database.pool()).await[0].0, b"panics");
    running.stop().await;
}

/// Its attempts were stored before they started.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_that_crashes_the_process_becomes_a_dead_letter_after_its_attempts() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    send(&topic, "k", &["crashes", "after"]).await;
    crashed(database.pool(), &group, &topic).await;
    sqlx::query("INSERT INTO inbox_attempts VALUES ($1, $2, 0, 0, 5)")
        .bind(&group)
        .bind(&topic)
        .execute(database.pool())
        .await
        .unwrap();
    let running = start(
        database.pool(),
        &Script::default(),
        options(&group, &topic, "a"),
    );
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["after"]);
    assert_eq!(dead_letters(database.pool()).await[0].0, b"crashes");
    eventually("attempts are deleted", SOON, async || {
        let left: i64 = sqlx::query_scalar("SELECT count(*) FROM inbox_attempts")
            .fetch_one(database.pool())
            .await
            .unwrap();
        (left == 0).then_some(())
    })
    .await;
    running.stop().await;
}

/// It does not wait for its own session timeout.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_under_the_same_name_continues_immediately() {
    let (database, (topic, group)) = (database().await, topic(3).await);
    let mut long_session = options(&group, &topic, "a");
    long_session.session_timeout = LONG_SESSION;
    for n in 0..5 {
        let running = start(database.pool(), &Script::default(), long_session.clone());
        send(&topic, &format!("k{n}"), &["x", "y"]).await;
        effects_come_within_the_session(database.pool(), (n + 1) * 2).await;
        running.stop().await;
    }
    let effects = effects(database.pool()).await;
    assert_eq!(effects.len(), 10);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_message_has_one_effect_with_two_instances() {
    let (database, (topic, group)) = (database().await, topic(4).await);
    let script = Script::default();
    let first = start(database.pool(), &script, options(&group, &topic, "a"));
    for n in 0..20 {
        send(&topic, &format!("k{n}"), &[&format!("first-{n}")]).await;
    }
    effects_are(database.pool(), 20, 60).await;
    let second = start(database.pool(), &script, options(&group, &topic, "b"));
    for n in 0..40 {
        send(&topic, &format!("k{n}"), &[&format!("second-{n}")]).await;
    }
    let mut found = effects_are(database.pool(), 60, 60).await;
    first.stop().await;
    second.stop().await;
    found.sort();
    found.dedup();
    assert_eq!(
        (found.len(), effects(database.pool()).await.len()),
        (60, 60)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partitions_of_a_stopped_member_are_taken_over() {
    let (database, (topic, group)) = (database().await, topic(2).await);
    let script = Script::default();
    let first = start(database.pool(), &script, options(&group, &topic, "a"));
    send(&topic, "k", &["joined"]).await;
    effects_are(database.pool(), 1, 60).await;
    let second = start(database.pool(), &script, options(&group, &topic, "b"));
    first.stop().await; // a static member keeps its partitions until its session timeout
    for n in 0..10 {
        send(&topic, &format!("k{n}"), &["late"]).await;
    }
    effects_are(database.pool(), 11, 60).await;
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumer_stops_while_a_handler_hangs() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let script = Script::default();
    script.set("hangs", Act::Hang);
    let mut short = options(&group, &topic, "a");
    short.revoke_timeout = Duration::from_millis(200);
    let running = start(database.pool(), &script, short.clone());
    send(&topic, "k", &["before", "hangs"]).await;
    script.is_called(2).await;
    tokio::time::timeout(Duration::from_mins(1), running.stop())
        .await
        .unwrap();

    script.unset("hangs");
    let running = start(database.pool(), &script, short);
    assert_eq!(
        effects_are(database.pool(), 2, 60).await,
        ["before", "hangs"]
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn full_partition_is_paused_and_resumed_without_loss() {
    let (database, (topic, group)) = (database().await, topic(1).await);
    let payloads: Vec<String> = (0..200).map(|n| format!("{n:03}")).collect();
    let payloads: Vec<&str> = payloads.iter().map(String::as_str).collect();
    send(&topic, "one-key", &payloads).await;
    let mut small = options(&group, &topic, "a");
    small.queue_max = 1;
    small.batch_max = 2;
    let running = start(database.pool(), &Script::default(), small);
    assert_eq!(effects_are(database.pool(), 200, 60).await, payloads);
    running.stop().await;
}
