//! A database, a running consumer, and a handler whose behaviour a test sets per message.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use sqlx::PgPool;
use tercet_inbox::{
    Consumer, ConsumerOptions, Envelope, Error, HandleError, Handled, Handler, Health,
    INBOX_SCHEMA, Seen, record,
};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

const EFFECTS: &str = "CREATE TABLE effects (n bigint GENERATED ALWAYS AS IDENTITY, message text);
    CREATE SEQUENCE duplicates;";

pub(crate) async fn database() -> TestDatabase {
    TestDatabase::from_sql("inbox", &[INBOX_SCHEMA, EFFECTS]).await
}

/// The handler's behaviour by payload. Other messages have their effect.
#[derive(Debug, Clone, Default)]
pub(crate) struct Script {
    acts: Arc<Mutex<HashMap<String, Act>>>,
    calls: Arc<AtomicUsize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Act {
    Fail,
    Poison,
    Panic,
    Hang,
    /// Crashes the process while other messages are in progress.
    Crash,
    /// Has its effect, but only after a `Crash` has crashed.
    Slow,
}

impl Script {
    pub(crate) fn set(&self, payload: &str, act: Act) {
        self.acts.lock().unwrap().insert(payload.to_owned(), act);
    }

    pub(crate) fn unset(&self, payload: &str) {
        self.acts.lock().unwrap().remove(payload);
    }

    /// The number of calls of the handler.
    pub(crate) fn calls(&self) -> usize {
        self.calls.load(Ordering::SeqCst)
    }

    /// Waits for this number of calls.
    pub(crate) async fn is_called(&self, times: usize) {
        let what = format!("{times} calls of the handler");
        eventually(&what, Duration::from_mins(1), async || {
            (self.calls() >= times).then_some(())
        })
        .await;
    }
}

/// Inserts each message's payload into `effects`, in the transaction of its inbox row.
#[derive(Debug, Clone)]
pub(crate) struct Journal {
    pub(crate) pool: PgPool,
    pub(crate) script: Script,
}

impl Handler for Journal {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        let payload = String::from_utf8_lossy(&envelope.payload).into_owned();
        self.script.calls.fetch_add(1, Ordering::SeqCst);
        let act = self.script.acts.lock().unwrap().get(&payload).copied();
        match act {
            Some(Act::Fail) => return Err(HandleError::Transient("scripted failure".into())),
            Some(Act::Poison) => return Err(HandleError::Poison("scripted poison".into())),
            Some(Act::Panic) => panic!("scripted panic"),
            Some(Act::Hang) => std::future::pending::<()>().await,
            Some(Act::Crash) => {
                tokio::time::sleep(Duration::from_millis(300)).await;
                std::process::abort();
            }
            Some(Act::Slow) => tokio::time::sleep(Duration::from_secs(1)).await,
            None => {}
        }
        let Some(id) = envelope.ce_id() else {
            return Ok(Handled::Skipped);
        };
        self.effect(id, &payload)
            .await
            .map_err(|error| HandleError::Transient(error.into()))?;
        Ok(Handled::Done)
    }
}

impl Journal {
    async fn effect(&self, id: Uuid, payload: &str) -> Result<(), Error> {
        let mut tx = self.pool.begin().await?;
        let effect = match record(&mut tx, "test", id).await? {
            Seen::First => sqlx::query("INSERT INTO effects (message) VALUES ($1)").bind(payload),
            Seen::Duplicate => sqlx::query("SELECT nextval('duplicates')"),
        };
        effect.execute(&mut *tx).await?;
        tx.commit().await?;
        Ok(())
    }
}

pub(crate) async fn effects(pool: &PgPool) -> Vec<String> {
    sqlx::query_scalar("SELECT message FROM effects ORDER BY n")
        .fetch_all(pool)
        .await
        .unwrap()
}

pub(crate) async fn effects_are(pool: &PgPool, count: usize, within: u64) -> Vec<String> {
    let what = format!("{count} effects");
    eventually(&what, Duration::from_secs(within), async || {
        let found = effects(pool).await;
        (found.len() >= count).then_some(found)
    })
    .await
}

/// A session timeout that a test must not wait for.
pub(crate) const LONG_SESSION: Duration = Duration::from_mins(4);

/// Fails before a [`LONG_SESSION`] ends, which [`effects_are`] alone would outlast on a busy machine.
pub(crate) async fn effects_come_within_the_session(pool: &PgPool, count: usize) {
    let effects = tokio::time::timeout(LONG_SESSION / 2, effects_are(pool, count, 60)).await;
    effects.expect("no partition waits for a session timeout");
}

pub(crate) async fn dead_letters(pool: &PgPool) -> Vec<(Vec<u8>, String)> {
    sqlx::query_as("SELECT payload, error FROM dead_letters ORDER BY id")
        .fetch_all(pool)
        .await
        .unwrap()
}

/// Inserts the row that a process leaves when it crashes while it reads the topic's first partition.
pub(crate) async fn crashed(pool: &PgPool, group: &str, topic: &str) {
    sqlx::query("INSERT INTO inbox_partitions VALUES ($1, $2, 0) ON CONFLICT DO NOTHING")
        .bind(group)
        .bind(topic)
        .execute(pool)
        .await
        .unwrap();
}

/// A running consumer.
pub(crate) struct Running {
    pub(crate) health: watch::Receiver<Health>,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<Result<(), Error>>,
}

impl Running {
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.task.await.unwrap().unwrap();
    }
}

pub(crate) fn options(group: &str, topic: &str, instance: &str) -> ConsumerOptions {
    let mut options = ConsumerOptions::new(
        kafka::brokers(),
        group,
        vec![topic.to_owned()],
        format!("{group}-{instance}"),
    );
    options.session_timeout = Duration::from_secs(6);
    options.backoff_max = Duration::from_millis(200);
    options
}

pub(crate) fn start(pool: &PgPool, script: &Script, options: ConsumerOptions) -> Running {
    let journal = Journal {
        pool: pool.clone(),
        script: script.clone(),
    };
    run(Consumer::new(options, pool.clone(), journal))
}

pub(crate) fn run(consumer: Consumer<impl Handler>) -> Running {
    let health = consumer.health();
    let stop = CancellationToken::new();
    let task = tokio::spawn(consumer.run(stop.clone()));
    Running { health, stop, task }
}

/// Sends one message per payload, all with `key`. Returns their ids.
pub(crate) async fn send(topic: &str, key: &str, payloads: &[&str]) -> Vec<Uuid> {
    send_to(&kafka::brokers(), topic, key, payloads).await
}

pub(crate) async fn send_to(brokers: &str, topic: &str, key: &str, payloads: &[&str]) -> Vec<Uuid> {
    let mut ids = Vec::new();
    for payload in payloads {
        let id = Uuid::now_v7();
        let headers = BTreeMap::from([("ce_id", id.to_string())]);
        deliver(brokers, topic, key, payload, &headers).await;
        ids.push(id);
    }
    ids
}

pub(crate) async fn send_one(
    topic: &str,
    key: &str,
    payload: &str,
    headers: &BTreeMap<&str, String>,
) {
    deliver(&kafka::brokers(), topic, key, payload, headers).await;
}

async fn deliver(
    brokers: &str,
    topic: &str,
    key: &str,
    payload: &str,
    headers: &BTreeMap<&str, String>,
) {
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .set("linger.ms", "0")
        .create()
        .unwrap();
    let headers = headers
        .iter()
        .fold(OwnedHeaders::new(), |headers, (key, value)| {
            headers.insert(Header {
                key,
                value: Some(value),
            })
        });
    let record = FutureRecord::to(topic)
        .key(key)
        .payload(payload)
        .headers(headers);
    producer
        .send(record, Duration::from_secs(10))
        .await
        .unwrap();
}
