use std::time::Duration;

use tercet_inbox::{ConsumerOptions, Seen, purge, record, record_all};
use tercet_testbed::{kafka, postgres::waits_for_a_lock};
use uuid::Uuid;

use crate::support::database;

#[tokio::test]
async fn message_is_first_once_per_consumer() {
    let database = database().await;
    let mut conn = database.pool().acquire().await.unwrap();
    let id = Uuid::now_v7();
    assert_eq!(record(&mut conn, "a", id).await.unwrap(), Seen::First);
    assert_eq!(record(&mut conn, "a", id).await.unwrap(), Seen::Duplicate);
    assert_eq!(record(&mut conn, "b", id).await.unwrap(), Seen::First);
}

/// The transaction that waited sees the other one's effect in its *next* statement.
#[tokio::test]
async fn concurrent_delivery_waits_and_is_a_duplicate() {
    let database = database().await;
    let id = Uuid::now_v7();
    let mut first = database.pool().begin().await.unwrap();
    assert_eq!(record(&mut first, "a", id).await.unwrap(), Seen::First);
    sqlx::query("INSERT INTO effects (message) VALUES ('once')")
        .execute(&mut *first)
        .await
        .unwrap();

    let pool = database.pool().clone();
    let second = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        let seen = record(&mut tx, "a", id).await.unwrap();
        let effects: i64 = sqlx::query_scalar("SELECT count(*) FROM effects")
            .fetch_one(&mut *tx)
            .await
            .unwrap();
        (seen, effects)
    });
    waits_for_a_lock(database.pool()).await;
    first.commit().await.unwrap();
    assert_eq!(second.await.unwrap(), (Seen::Duplicate, 1));
}

#[tokio::test]
async fn concurrent_delivery_is_first_if_the_other_rolls_back() {
    let database = database().await;
    let id = Uuid::now_v7();
    let mut first = database.pool().begin().await.unwrap();
    record(&mut first, "a", id).await.unwrap();
    let pool = database.pool().clone();
    let second = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        record(&mut tx, "a", id).await.unwrap()
    });
    waits_for_a_lock(database.pool()).await;
    first.rollback().await.unwrap();
    assert_eq!(second.await.unwrap(), Seen::First);
}

#[tokio::test]
async fn each_message_of_a_batch_is_first_once() {
    let database = database().await;
    let mut conn = database.pool().acquire().await.unwrap();
    let [one, two, three] = [1, 2, 3].map(Uuid::from_u128);
    record(&mut conn, "a", two).await.unwrap();
    let first = record_all(&mut conn, "a", &[three, two, one, three]).await;
    assert_eq!(first.unwrap(), [one, three].into());
    let first = record_all(&mut conn, "a", &[one, two, three]).await;
    assert_eq!(first.unwrap(), [].into());
}

/// Two batches have the same messages in opposite orders. A batch that waits for a row has locked none with a
/// higher id, so they cannot deadlock.
#[tokio::test]
async fn waiting_batch_has_locked_no_higher_id() {
    let database = database().await;
    let [low, high] = [1, 2].map(Uuid::from_u128);
    let mut first = database.pool().begin().await.unwrap();
    record(&mut first, "a", low).await.unwrap();

    let pool = database.pool().clone();
    let opposite = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        record_all(&mut tx, "a", &[high, low]).await.unwrap()
    });
    waits_for_a_lock(database.pool()).await;
    sqlx::query("SET LOCAL lock_timeout = '1s'")
        .execute(&mut *first)
        .await
        .unwrap();
    let free = record(&mut first, "a", high).await;
    assert_eq!(free.unwrap(), Seen::First);
    first.commit().await.unwrap();
    assert_eq!(opposite.await.unwrap(), [].into());
}

const DAY: Duration = Duration::from_hours(24);

/// Rows of the consumers `a` and `b`, which are 1, 15, 30 and 40 days old. The oldest fill several batches.
const AGED_ROWS: &str = "
    INSERT INTO inbox_messages
    SELECT name, md5(n || '-' || days)::uuid, now() - make_interval(days => days, secs => n)
      FROM unnest(ARRAY['a', 'b']) AS name, unnest(ARRAY[1, 15, 30, 40]) AS days,
           generate_series(1, CASE days WHEN 40 THEN 6000 ELSE 1 END) AS n";

async fn ages(pool: &sqlx::PgPool, consumer: &str) -> Vec<i32> {
    let ages = sqlx::query_scalar(
        "SELECT DISTINCT extract(day FROM now() - received_at)::int FROM inbox_messages WHERE consumer = $1 ORDER BY 1",
    );
    ages.bind(consumer).fetch_all(pool).await.unwrap()
}

#[tokio::test]
async fn purge_keeps_the_ids_that_kafka_still_holds() {
    use rdkafka::{admin, producer};

    let (database, topic) = (database().await, kafka::unique("kept"));
    let pool = database.pool();
    sqlx::query(AGED_ROWS).execute(pool).await.unwrap();
    let mut config = rdkafka::ClientConfig::new();
    config.set("bootstrap.servers", kafka::brokers());
    let client: admin::AdminClient<_> = config.create().unwrap();
    let for_good = admin::NewTopic::new(&topic, 3, admin::TopicReplication::Fixed(1))
        .set("retention.ms", "-1");
    let created = client
        .create_topics([&for_good], &admin::AdminOptions::new())
        .await;
    created.unwrap().remove(0).unwrap();
    let producer: producer::FutureProducer = config.create().unwrap();
    // Partition 2 stays empty.
    for (partition, days) in [(0, 1), (1, 25), (1, 0)] {
        let written = std::time::UNIX_EPOCH
            .elapsed()
            .unwrap()
            .saturating_sub(DAY * days);
        let record = producer::FutureRecord::to(&topic)
            .key("k")
            .payload("v")
            .partition(partition);
        let record = record.timestamp(written.as_millis().try_into().unwrap());
        producer.send(record, DAY).await.unwrap();
    }
    let options = |topic: String| ConsumerOptions::new(kafka::brokers(), "a", vec![topic], "a-1");

    // A record of 25 days may have become a dead letter, which can be redriven for 6 days.
    assert_eq!(purge(pool, &options(topic)).await.unwrap(), 6000);
    assert_eq!(ages(pool, "a").await, [1, 15, 30]);
    assert_eq!(
        purge(pool, &options(kafka::unique("deleted")))
            .await
            .unwrap(),
        2
    );
    assert_eq!(ages(pool, "a").await, [1]);
    assert_eq!(ages(pool, "b").await, [1, 15, 30, 40]);
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn purge_deletes_nothing_while_kafka_is_away() {
    let database = database().await;
    sqlx::query(AGED_ROWS)
        .execute(database.pool())
        .await
        .unwrap();
    let closed = format!("127.0.0.1:{}", tercet_testbed::local::free_port());
    let options = ConsumerOptions::new(closed, "a", vec!["orders".to_owned()], "a-1");
    let error = purge(database.pool(), &options).await.unwrap_err();
    assert!(error.to_string().contains("topic orders"), "{error}");
    assert_eq!(ages(database.pool(), "a").await, [1, 15, 30, 40]);
}
