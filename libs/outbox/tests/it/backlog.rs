//! A million pending events after an outage, and millions of published ones that are kept.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{KafkaPublisher, PublishError, Publisher, Record, Relay, SCHEMA, purge};
use tercet_testbed::{
    eventually, kafka, postgres::TestDatabase, print_line, seconds, short_or_long,
};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use crate::support::{Broker, committed, database, is_pending, options, pending, relay};

const MILLION: &str = include_str!("million.sql");
const SOON: Duration = Duration::from_mins(1);
const WEEK: Duration = Duration::from_hours(7 * 24);

/// The query plan is tested in `src/pending/tests.rs`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a benchmark: make soak"]
async fn a_million_pending_events_are_published() {
    let database = TestDatabase::from_sql("million", &[SCHEMA, MILLION]).await;
    let topic = kafka::unique("million");
    kafka::create_topic(&topic, 12).await;
    let kafka = KafkaPublisher::new(&kafka::brokers(), "million", Duration::from_secs(2)).unwrap();
    let publisher = OneTopic { topic, kafka };
    let (relay, _wake) = Relay::new(database.pool(), publisher, options("r")).unwrap();
    let stop = CancellationToken::new();
    let (started, running) = (Instant::now(), tokio::spawn(relay.run(stop.clone())));
    eventually("the first are published", SOON, async || {
        (pending(database.pool()).await < 1_000_000).then_some(())
    })
    .await;
    let all_published = async {
        while pending(database.pool()).await > 0 {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    let finished = timeout(seconds(8, 600), all_published).await;
    let (took, left) = (started.elapsed(), pending(database.pool()).await);
    stop.cancel();
    running.await.unwrap();
    let rate = (1_000_000 - left) * 1_000 / i64::try_from(took.as_millis()).unwrap();
    print_line(&format!(
        "a million pending events: {rate}/s published, {left} left after {took:.0?}"
    ));
    assert!(short_or_long(true, finished.is_ok()));
}

/// Sends all events to one topic.
struct OneTopic {
    topic: String,
    kafka: KafkaPublisher,
}

impl Publisher for OneTopic {
    async fn publish(&self, mut record: Record) -> Result<(), PublishError> {
        record.topic.clone_from(&self.topic);
        self.kafka.publish(record).await
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        self.kafka.rebuild().await
    }

    fn delivery_timeout(&self) -> Duration {
        self.kafka.delivery_timeout()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a benchmark: make soak"]
async fn kept_events_slow_no_read_and_are_purged_faster_than_new_ones_arrive() {
    let (empty, full) = (database().await, database().await);
    let kept = short_or_long(200_000, 5_000_000);
    keep(full.pool(), kept).await;
    let (mut among_few, mut among_many) = (Passes::over(empty.pool()), Passes::over(full.pool()));
    let (few, many) = eventually("passes that are as fast", SOON, async || {
        for _ in 0..20 {
            // Alternately, so that both have the same load on the machine.
            among_few.measure().await;
            among_many.measure().await;
        }
        let (few, many) = (among_few.fastest, among_many.fastest);
        (many < few * 3).then_some((few, many))
    })
    .await;
    print_line(&format!(
        "a pass takes {few:.1?}, with {kept} kept events {many:.1?}"
    ));

    let stop = CancellationToken::new();
    let mut writers = JoinSet::new();
    for n in 0..4 {
        writers.spawn(write(full.pool().clone(), n, stop.clone()));
    }
    let broker = Broker::default();
    let mut keeps = options("r"); // so that only the purge below deletes events
    keeps.keep = WEEK * 1_000;
    let relay = relay(full.pool(), &broker, keeps);
    let running = tokio::spawn(relay.run(stop.clone()));
    let started = Instant::now();
    let purged = purge(full.pool(), WEEK).await.unwrap();
    let took = started.elapsed().as_secs_f64();
    stop.cancel();
    let written: i64 = writers.join_all().await.into_iter().sum();
    running.await.unwrap();
    assert_eq!(purged, u64::try_from(kept).unwrap());
    let per_second = |events: f64| events / took;
    #[expect(clippy::cast_precision_loss, reason = "a rate to print")]
    let (deleted, added) = (per_second(purged as f64), per_second(written as f64));
    print_line(&format!(
        "{deleted:.0}/s old events purged while {added:.0}/s are written"
    ));
    assert!(deleted > added * 2.0);
}

/// While a backup runs, the database keeps the rows of published events. Only a full read passes over them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn database_backup_does_not_slow_the_relay() {
    const DEAD: i64 = 10_000;
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let mut backup = pool
        .begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ")
        .await
        .unwrap();
    sqlx::query("SELECT FROM outbox_events")
        .execute(&mut *backup)
        .await
        .unwrap();
    let dead = "SELECT FROM generate_series(1, $1) AS n, outbox_append(
                    gen_random_uuid(), 'order', 'old-' || n, 1, 'orders', 'test.v1.Happened', '{}', '{}')";
    sqlx::query(dead).bind(DEAD).execute(pool).await.unwrap();
    sqlx::query("DELETE FROM outbox_pending")
        .execute(pool)
        .await
        .unwrap();

    let (relay, wake) = Relay::new(pool, broker, options("r")).unwrap();
    let stop = CancellationToken::new();
    let running = tokio::spawn(relay.run(stop.clone()));
    // A read scans the index once for each partition.
    let reads = "SELECT idx_scan / (SELECT count(*) FROM outbox_partitions), idx_tup_read / $1
                   FROM pg_stat_user_indexes WHERE indexrelname = 'outbox_pending_ready'";
    let mut events = 0;
    eventually("twenty reads that skip the dead rows", SOON, async || {
        events += 1;
        let id = committed(pool, &format!("new-{events}"), 1).await;
        wake.notify();
        while is_pending(pool, id).await {}
        let reads = sqlx::query_as(reads).bind(DEAD).fetch_one(pool);
        let (all, full): (i64, i64) = reads.await.unwrap();
        (full > 0 && all - full >= 20).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    backup.rollback().await.unwrap();
}

/// Inserts events that were published more than a week ago.
async fn keep(pool: &PgPool, events: i64) {
    sqlx::query(
        "INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic,
                                    event_type, payload, created_at)
         SELECT gen_random_uuid(), 'order', 'old-' || lpad(n::text, 7, '0'), 1, 'orders',
                'test.v1.Happened', '{}', now() - interval '8 days'
           FROM generate_series(1, $1) AS n",
    )
    .bind(events)
    .execute(pool)
    .await
    .unwrap();
}

/// Measures passes with fifty events each.
struct Passes<'a> {
    pool: &'a PgPool,
    relay: Relay<Broker>,
    made: usize,
    fastest: Duration,
}

impl<'a> Passes<'a> {
    fn over(pool: &'a PgPool) -> Self {
        Self {
            pool,
            relay: relay(pool, &Broker::default(), options("fast")),
            made: 0,
            fastest: Duration::MAX,
        }
    }

    async fn measure(&mut self) {
        self.made += 1;
        for n in 0..50 {
            committed(self.pool, &format!("order-{}-{n}", self.made), 1).await;
        }
        let started = Instant::now();
        let pass = self.relay.one_pass().await.unwrap();
        assert_eq!(pass.published.len(), 50);
        self.fastest = self.fastest.min(started.elapsed());
    }
}

/// Writes events as fast as possible. Returns their number.
async fn write(pool: PgPool, writer: i64, stop: CancellationToken) -> i64 {
    let mut written = 0;
    while !stop.is_cancelled() {
        written += 1;
        committed(&pool, &format!("new-{writer}"), written).await;
    }
    written
}
