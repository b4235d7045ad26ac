//! Large events: in memory, on a slow link, and for a topic with a low limit.

use std::{io, sync::Arc, time::Duration};

use rdkafka::{
    ClientConfig,
    admin::{AdminClient, AdminOptions, NewTopic, TopicReplication},
};
use sqlx::PgPool;
use tercet_outbox::{KafkaPublisher, Relay};
use tercet_testbed::{delay_proxy::DelayProxy, eventually, kafka};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::Mutex,
    time::sleep,
};
use tokio_util::sync::CancellationToken;

use crate::{
    support::{Broker, committed, database, execute, is_pending, long_lease, options, relay},
    topic::{TopicContents, all_published},
};

const SOON: Duration = Duration::from_mins(3);

/// PostgreSQL stores them in a hundredth of their size.
async fn append(pool: &PgPool, topic: &str, events: u32, bytes: u32) {
    let append = format!(
        "SELECT FROM generate_series(1, {events}) AS n, outbox_append(gen_random_uuid(), 'order', '{bytes}-' || n, 1,
             '{topic}', 'Changed', jsonb_build_object('text', repeat('x', {bytes})), NULL)"
    );
    execute(pool, &append).await;
}

#[tokio::test]
async fn pass_holds_sixteen_megabytes_or_one_larger_event() {
    let (database, broker) = (database().await, Broker::default());
    append(database.pool(), "orders", 1, 17 << 20).await;
    append(database.pool(), "orders", 20, 1 << 20).await;
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    for events in [1, 16, 4] {
        assert_eq!(relay.one_pass().await.unwrap().published.len(), events);
    }
}

#[tokio::test]
async fn relay_gets_past_an_unavailable_topic_without_sending_each_event() {
    let (database, broker, stop) = (
        database().await,
        Broker::default(),
        CancellationToken::new(),
    );
    append(database.pool(), "leaderless", 50, 600_000).await;
    let other = committed(database.pool(), "A", 1).await;
    broker.times_out(Some("600000-"));
    let mut no_retries = long_lease("r");
    no_retries.backoff_unavailable = Duration::from_hours(1);
    let running = tokio::spawn(relay(database.pool(), &broker, no_retries).run(stop.clone()));
    eventually("the other is published", SOON, async || {
        (!is_pending(database.pool(), other).await).then_some(())
    })
    .await;
    assert!(broker.requests() < 5, "{}", broker.requests());
    stop.cancel();
    running.await.unwrap();
}

/// Each event takes 3 s or more, and each relay would take the other's partitions after 2 s.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn two_relays_publish_events_whose_read_outlasts_the_lease() {
    let (database, broker) = (database().await, Broker::default());
    append(database.pool(), "orders", 4, 3_000_000).await;
    let mut url = database.url().to_owned();
    let _link = DelayProxy::insert_link(&mut url, Duration::from_millis(2), 8_000).unwrap();
    let (far, stop) = (
        PgPool::connect_lazy(&url).unwrap(),
        CancellationToken::new(),
    );
    let running = ["a", "b"].map(|name| {
        let mut short = options(name);
        short.lease = Duration::from_secs(2);
        tokio::spawn(relay(&far, &broker, short).run(stop.clone()))
    });
    all_published(database.pool(), SOON).await;
    stop.cancel();
    futures::future::try_join_all(running).await.unwrap();
    let published: std::collections::BTreeSet<_> = broker.topic().into_iter().collect();
    assert_eq!(published.len(), 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_event_above_the_topics_limit_is_quarantined() {
    for (limit, bytes) in [("65536", 12_000), ("4000", 1_000)] {
        let (database, topic, brokers) =
            (database().await, kafka::unique("limited"), kafka::brokers());
        let admin: AdminClient<_> = ClientConfig::new()
            .set("bootstrap.servers", &brokers)
            .create()
            .unwrap();
        let limited =
            NewTopic::new(&topic, 1, TopicReplication::Fixed(1)).set("max.message.bytes", limit);
        admin
            .create_topics([&limited], &AdminOptions::new())
            .await
            .unwrap()
            .remove(0)
            .unwrap();
        append(database.pool(), &topic, 1, bytes * 6).await;
        append(database.pool(), &topic, 300, bytes).await;

        let publisher = KafkaPublisher::new(&brokers, "limited", Duration::from_secs(2)).unwrap();
        let (mut once, stop) = (options("r"), CancellationToken::new());
        once.attempts_max = 1;
        let running = tokio::spawn(
            Relay::new(database.pool(), publisher, once)
                .unwrap()
                .0
                .run(stop.clone()),
        );
        let left =
            "SELECT array_agg(id) FROM outbox_pending HAVING count(*) = count(quarantined_at)";
        let left: Vec<i64> = eventually("each is published or quarantined", SOON, async || {
            sqlx::query_scalar(left)
                .fetch_optional(database.pool())
                .await
                .unwrap()
        })
        .await;
        stop.cancel();
        running.await.unwrap();
        assert_eq!(left, [1]);
        assert_eq!(TopicContents::read(&topic, &brokers).await.events(), 300);
    }
}

/// Forwards requests at 256 kbit/s over all connections. The broker's answers name the proxy's port as its own.
async fn forward_slowly(mut client: TcpStream, link: Arc<Mutex<()>>) -> io::Result<()> {
    let mut broker = TcpStream::connect(kafka::brokers()).await?;
    let [real, own] =
        [broker.peer_addr()?, client.local_addr()?].map(|it| u32::from(it.port()).to_be_bytes());
    let ((mut requests, mut to_client), (mut answers, mut to_broker)) =
        (client.split(), broker.split());
    let up = async {
        let mut bytes = vec![0; 2_500];
        while let length @ 1.. = requests.read(&mut bytes).await? {
            let _in_use = link.lock().await;
            sleep(Duration::from_micros(32 * length as u64)).await;
            to_broker.write_all(&bytes[..length]).await?;
        }
        Ok(())
    };
    let down = async {
        loop {
            let length = answers.read_u32().await?;
            let mut answer = vec![0; length as usize];
            answers.read_exact(&mut answer).await?;
            if let Some(at) = answer.windows(4).position(|it| it == real) {
                answer[at..at + 4].copy_from_slice(&own);
            }
            to_client
                .write_all(&[&length.to_be_bytes(), &answer[..]].concat())
                .await?;
        }
    };
    tokio::select! { ended = up => ended, ended = down => ended }
}

/// The large event takes 5 s, and the small ones together 12 s.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn events_cross_a_link_that_is_slower_than_the_delivery_timeout() {
    let (database, topic) = (database().await, kafka::unique("far"));
    kafka::create_topic(&topic, 1).await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", proxy.local_addr().unwrap().to_string());
    tokio::spawn(async move {
        let link = Arc::default();
        while let Ok((client, _)) = proxy.accept().await {
            tokio::spawn(forward_slowly(client, Arc::clone(&link)));
        }
    });
    let publisher = KafkaPublisher::from_config(config, Duration::from_secs(2)).unwrap();
    let (relay, _) = Relay::new(database.pool(), publisher, options("r")).unwrap();
    let stop = CancellationToken::new();
    let running = tokio::spawn(relay.run(stop.clone()));
    for (events, bytes) in [(30, 12_000), (1, 150_000)] {
        append(database.pool(), &topic, events, bytes).await;
        all_published(database.pool(), SOON).await;
    }
    stop.cancel();
    running.await.unwrap();
    assert_eq!(
        TopicContents::read(&topic, &kafka::brokers())
            .await
            .events(),
        31
    );
}
