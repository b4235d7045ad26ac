//! A process finds out who uses its group and its topic before it joins.

use std::{collections::BTreeMap, time::Duration};

use tercet_connect::kafka::{KafkaSettings, Members, Membership};
use tercet_inbox::{Consumer, Health};
use tercet_testbed::{eventually, kafka};
use tokio::{net::TcpSocket, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::support::{Journal, Script, database, effects_are, options, run, send, send_one, start};

const SOON: Duration = Duration::from_mins(1);

async fn members_are(group: &str, expected: &[&str]) {
    let (settings, brokers) = (KafkaSettings::default(), kafka::brokers());
    eventually(&format!("the members {expected:?}"), SOON, async || {
        let Members::Listed(mut members) = settings.members(&brokers, group).await else {
            return None;
        };
        members.sort();
        (members == expected).then_some(())
    })
    .await;
}

async fn installations(topic: &str) -> Vec<String> {
    let (settings, brokers) = (KafkaSettings::default(), kafka::brokers());
    eventually("the topic's last records", SOON, async || {
        match settings.last_publishers(&brokers, topic).await {
            Members::Listed(ids) => Some(ids),
            _ => None,
        }
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumer_takes_nothing_until_it_may_join() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let (pool, group) = (database.pool(), kafka::unique("group"));
    kafka::create_topic(&topic, 2).await;
    let (admitted, script) = (CancellationToken::new(), Script::default());
    let mut waiting = options(&group, &topic, "b");
    waiting.client_id = Some("newcomer".to_owned());
    waiting.join_after = Some(admitted.clone());
    let waiting = start(pool, &script, waiting);
    let first = start(pool, &Script::default(), options(&group, &topic, "a"));
    for key in ["a", "d"] {
        send(&topic, key, &["event"]).await;
    }
    effects_are(pool, 2, 60).await;
    let name = format!("{group}-a");
    members_are(&group, &[name.as_str()]).await;
    assert_eq!(script.calls(), 0);

    admitted.cancel();
    members_are(&group, &[name.as_str(), "newcomer"]).await;
    tokio::join!(first.stop(), waiting.stop());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreachable_kafka_is_reported_before_joining() {
    // Bound, so that no other test gets the port, but not listening.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let brokers = socket.local_addr().unwrap().to_string();
    let settings = KafkaSettings::default();
    assert_eq!(settings.members(&brokers, "g").await, Members::Unreachable);
    assert_eq!(
        settings.last_publishers(&brokers, "t").await,
        Members::Unreachable
    );

    let database = database().await;
    let mut waiting = options("g", "t", "a");
    waiting.brokers = brokers;
    waiting.join_after = Some(CancellationToken::new());
    let waiting = start(database.pool(), &Script::default(), waiting);
    let outage = Health::NotReady("cannot connect to any Kafka broker".to_owned());
    eventually("the health names the outage", SOON, async || {
        (*waiting.health.borrow() == outage).then_some(())
    })
    .await;
    waiting.stop().await;
}

#[tokio::test]
async fn mock_cluster_is_recognised_as_embedded() {
    let cluster = kafka::mock_cluster(1);
    let (settings, brokers) = (KafkaSettings::default(), cluster.bootstrap_servers());
    eventually("the mock is recognised", SOON, async || {
        (settings.members(&brokers, "g").await == Members::Embedded).then_some(())
    })
    .await;
}

#[tokio::test]
async fn idle_member_is_listed_until_it_is_dropped() {
    let (topic, group) = (kafka::unique("inbox"), kafka::unique("group"));
    kafka::create_topic(&topic, 1).await;
    members_are(&group, &[]).await;
    let member = KafkaSettings::default().stay_in_group(&kafka::brokers(), &group, &topic, "idle");
    members_are(&group, &["idle"]).await;
    drop(member);
    members_are(&group, &[]).await;
}

#[tokio::test]
async fn only_each_partitions_last_record_names_an_installation() {
    let topic = kafka::unique("inbox");
    assert!(installations(&topic).await.is_empty());
    kafka::create_topic(&topic, 2).await;
    assert!(installations(&topic).await.is_empty());
    // The two keys have different partitions.
    for (key, installation, expected) in [
        ("a", "live", vec!["live"]),
        ("d", "staging", vec!["live", "staging"]),
        ("a", "staging", vec!["staging"]),
    ] {
        let headers = BTreeMap::from([("ce_installation", installation.to_owned())]);
        send_one(&topic, key, "event", &headers).await;
        assert_eq!(installations(&topic).await, expected);
    }
    send(&topic, "a", &["without the header"]).await;
    assert_eq!(installations(&topic).await, ["staging"]);
}

fn membership(name: &str, is_provisional: bool) -> Membership {
    let mut membership = Membership::default();
    (membership.client_id, membership.instance_id) = (name.to_owned(), name.to_owned());
    (membership.may_join, membership.is_provisional) = (true, is_provisional);
    membership
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn provisional_member_leaves_every_message_to_the_original() {
    let (copy, original) = (database().await, database().await);
    let (topic, group) = (kafka::unique("inbox"), kafka::unique("group"));
    kafka::create_topic(&topic, 1).await;
    send(&topic, "a", &["first", "second"]).await;
    let changes = watch::Sender::new(membership("copy", true));
    let mut following = options(&group, &topic, "a");
    following.membership = Some(changes.subscribe());
    let first = start(copy.pool(), &Script::default(), following);
    effects_are(copy.pool(), 2, 60).await;

    changes.send_modify(|it| it.may_join = false);
    members_are(&group, &[]).await;
    let second = start(
        original.pool(),
        &Script::default(),
        options(&group, &topic, "b"),
    );
    effects_are(original.pool(), 2, 60).await;
    tokio::join!(first.stop(), second.stop());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_consumer_reads_again_what_a_restore_has_lost() {
    let (database, script) = (database().await, Script::default());
    let (topic, group) = (kafka::unique("inbox"), kafka::unique("group"));
    kafka::create_topic(&topic, 1).await;
    let changes = watch::Sender::new(membership("blue", false));
    let mut following = options(&group, &topic, "a");
    following.membership = Some(changes.subscribe());
    let pool = database.pool().clone();
    let handler = Journal {
        pool: pool.clone(),
        script: script.clone(),
    };
    let consumer = run(Consumer::new(following, pool.clone(), handler).rewind_if_provisional());
    send(&topic, "a", &["lost"]).await;
    effects_are(&pool, 1, 60).await;

    sqlx::query("DELETE FROM inbox_messages")
        .execute(&pool)
        .await
        .unwrap();
    changes.send_replace(membership("green", true));
    members_are(&group, &["green"]).await;
    effects_are(&pool, 2, 60).await;
    consumer.stop().await;
}
