//! Protobuf records and tombstones, from two relays behind a `PgBouncer` that refuses startup options.

use std::sync::{Arc, Mutex};

use prost::Message as _;
use tercet_contracts::inbox::v1::GetDeadLetterResponse;
use tercet_inbox::{Consumer, ConsumerOptions, Envelope, HandleError, Handled, Handler};
use tercet_testbed::local::LocalPgBouncer;

use super::*;

const PROTOBUF: &str = "application/protobuf";

/// By the event's id. `None` is a tombstone.
type Values = BTreeMap<String, Option<Vec<u8>>>;

#[derive(Clone, Default)]
struct Collector(Arc<Mutex<Values>>);

impl Handler for Collector {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        assert_eq!(
            envelope.content_type(),
            envelope.value().and(Some(PROTOBUF))
        );
        self.0.lock().unwrap().insert(
            envelope.headers["ce_id"].clone(),
            envelope.value().map(Vec::from),
        );
        Ok(Handled::Done)
    }
}

#[test]
#[ignore = "needs pgbouncer: make test-all"]
fn records_arrive_byte_for_byte_through_a_default_pgbouncer() {
    fixture::run(arrive_despite_killed_relays(""));
}

#[test]
#[ignore = "needs pgbouncer: make test-all"]
fn records_arrive_byte_for_byte_in_transaction_mode() {
    fixture::run(arrive_despite_killed_relays("pool_mode = transaction"));
}

async fn arrive_despite_killed_relays(settings: &str) {
    let _permit = fixture::reserve_system().await;
    let (database, topic) = (database().await, kafka::unique("protobuf"));
    kafka::create_topic(&topic, 3).await;
    apply_schema(&database, &["--grant", ROLE]).await;
    let pooler = LocalPgBouncer::start(database.url(), &[ROLE.to_owned()], settings)
        .await
        .unwrap();
    let url = pooler.url(&database.url_as(ROLE));
    let mut relays = [(); 2].map(|()| Relay::start(&url, &kafka::brokers()));

    let (pool, stop) = (database.pool_as(ROLE).await, CancellationToken::new());
    let faults = async {
        for turn in 0..4 {
            wait_until(
                &database,
                "SELECT count(DISTINCT owner) = 2 FROM outbox_partitions",
            )
            .await;
            wait_for_progress(&database).await;
            relays[turn % 2].process.kill().await.unwrap();
            wait_for_progress(&database).await;
            relays[turn % 2].process.restart().await.unwrap();
        }
        stop.cancel();
    };
    let (written, ()) = tokio::join!(
        join_all((0..3).map(|_| write(&pool, &topic, &stop))),
        faults
    );
    let (mut committed, values): (Vec<Event>, Values) = written
        .concat()
        .into_iter()
        .map(|(event, value)| (event.clone(), (event.2, value)))
        .unzip();
    wait_until(&database, ALL_PUBLISHED).await;

    // A plain Kafka client, and then the inbox.
    let records = kafka::read_all(&topic).await;
    committed.sort();
    assert_eq!(first_occurrences(&records), committed);
    for record in &records {
        assert_eq!(
            record.payload,
            values[&record.headers["ce_id"]]
                .as_deref()
                .unwrap_or_default()
        );
    }
    assert!(consume(&pooler.url(database.url()), &topic, values.len()).await == values);
    fixture::print_line(&format!(
        "{} events, {} records",
        values.len(),
        records.len()
    ));
    for mut relay in relays {
        relay.answers("readyz", 200, "outbox").await;
        relay.stop().await;
    }
}

/// Every tenth is a tombstone, and every tenth a message without bytes.
async fn write(
    pool: &PgPool,
    topic: &str,
    stop: &CancellationToken,
) -> Vec<(Event, Option<Vec<u8>>)> {
    let mut written = Vec::new();
    for turn in (0..usize::MAX).take_while(|_| !stop.is_cancelled()) {
        let (id, account) = (Uuid::now_v7(), (turn % 19).to_string());
        let mut message = GetDeadLetterResponse::default();
        message.payload.extend(id.as_bytes().repeat(turn % 10 * 20));
        let value = (turn % 10 != 9).then(|| message.encode_to_vec());
        let append = sqlx::query_scalar(
            "SELECT outbox_append_record($1, 'account', $2, NULL, $3, 'Changed', $4, $5, NULL)",
        );
        let append = append
            .bind(id)
            .bind(&account)
            .bind(topic)
            .bind(&value)
            .bind(value.as_ref().and(Some(PROTOBUF)));
        let version = append.fetch_one(pool).await.unwrap();
        written.push(((account, version, id.to_string()), value));
        // The rate of the load.
        sleep(Duration::from_millis(10)).await;
    }
    written
}

async fn consume(url: &str, topic: &str, count: usize) -> Values {
    let pool = PgPool::connect_lazy_with(tercet_connect::postgres::options(url).unwrap());
    sqlx::raw_sql(tercet_inbox::INBOX_SCHEMA)
        .execute(&pool)
        .await
        .unwrap();
    let options = ConsumerOptions::new(kafka::brokers(), topic, vec![topic.to_owned()], "a");
    let (collector, stop) = (Collector::default(), CancellationToken::new());
    let all = eventually("the inbox has all", FINISHES_WITHIN, async || {
        (collector.0.lock().unwrap().len() == count).then(|| stop.cancel())
    });
    tokio::join!(
        Consumer::new(options, pool, collector.clone()).run(stop.clone()),
        all
    )
    .0
    .unwrap();
    std::mem::take(&mut collector.0.lock().unwrap())
}
