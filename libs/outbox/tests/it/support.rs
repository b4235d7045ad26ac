//! A database, events, and a broker with scripted answers.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::{Arc, Mutex},
    time::Duration,
};

use sqlx::PgPool;
use tercet_outbox::{
    Appended, NewEvent, PublishError, Publisher, Record, Relay, RelayOptions, SCHEMA, Wake, enqueue,
};
use tercet_testbed::postgres::TestDatabase;
use uuid::Uuid;

pub(crate) async fn database() -> TestDatabase {
    TestDatabase::from_sql("outbox", &[SCHEMA]).await
}

pub(crate) fn event(aggregate: &str, version: i64) -> NewEvent {
    NewEvent {
        event_id: Uuid::now_v7(),
        aggregate_type: "order".to_owned(),
        aggregate_id: aggregate.to_owned(),
        aggregate_version: version,
        topic: "orders".to_owned(),
        event_type: "test.v1.Happened".to_owned(),
        payload: serde_json::json!({ "n": version.to_string() }),
        headers: BTreeMap::from([("ce_sagaid".to_owned(), "saga".to_owned())]),
    }
}

/// Commits one event. Returns its row number.
pub(crate) async fn committed(pool: &PgPool, aggregate: &str, version: i64) -> i64 {
    committed_to(pool, "orders", aggregate, version).await
}

/// [`committed`] for another topic.
pub(crate) async fn committed_to(pool: &PgPool, topic: &str, aggregate: &str, version: i64) -> i64 {
    let mut tx = pool.begin().await.unwrap();
    let mut event = event(aggregate, version);
    topic.clone_into(&mut event.topic);
    let Appended { id, .. } = enqueue(&mut tx, event).await.unwrap();
    tx.commit().await.unwrap();
    id
}

/// Commits this many events of the aggregate A, from version 2. In one transaction, so that the relay finds all.
pub(crate) async fn add_backlog(pool: &PgPool, topic: &str, events: i64) {
    sqlx::query(
        "SELECT count(*) FROM generate_series(2, $1 + 1) AS n, outbox_append(
             gen_random_uuid(), 'order', 'A', n, $2, 'test.v1.Happened', '{}', '{}')",
    )
    .bind(events)
    .bind(topic)
    .execute(pool)
    .await
    .unwrap();
}

/// Ten aggregates in the partition of A.
pub(crate) async fn beside_a(pool: &PgPool) -> Vec<String> {
    let ten = "SELECT n::text FROM generate_series(1, 1000) AS n
                WHERE outbox_partition(n::text) = outbox_partition('A') LIMIT 10";
    sqlx::query_scalar(ten).fetch_all(pool).await.unwrap()
}

/// Settings with which a failed event is retried immediately.
pub(crate) fn options(owner: &str) -> RelayOptions {
    let mut options = RelayOptions::new(owner, "//test/outbox");
    options.backoff_first = Duration::ZERO;
    options.backoff_unavailable = Duration::ZERO;
    options
}

/// For a relay that a test runs in single passes: nothing renews its leases during a pass.
pub(crate) fn long_lease(owner: &str) -> RelayOptions {
    let mut options = options(owner);
    options.lease = Duration::from_hours(1);
    options
}

pub(crate) fn relay(pool: &PgPool, broker: &Broker, options: RelayOptions) -> Relay<Broker> {
    let (relay, _wake): (_, Wake) = Relay::new(pool, broker.clone(), options).unwrap();
    relay
}

pub(crate) async fn pending(pool: &PgPool) -> i64 {
    sqlx::query_scalar("SELECT count(*) FROM outbox_pending")
        .fetch_one(pool)
        .await
        .unwrap()
}

/// Whether the event with this row number is unpublished.
pub(crate) async fn is_pending(pool: &PgPool, id: i64) -> bool {
    sqlx::query_scalar("SELECT EXISTS (SELECT FROM outbox_pending WHERE id = $1)")
        .bind(id)
        .fetch_one(pool)
        .await
        .unwrap()
}

/// The number of partitions that this relay has leased.
pub(crate) async fn owned_by(pool: &PgPool, owner: &str) -> i64 {
    sqlx::query_scalar(
        "SELECT count(*) FROM outbox_partitions WHERE owner = $1 AND lease_until > now()",
    )
    .bind(owner)
    .fetch_one(pool)
    .await
    .unwrap()
}

/// How the broker responds to a record.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Answer {
    /// Writes it and acknowledges it.
    Ack,
    /// Writes it, but the acknowledgement is lost.
    WriteAndLoseTheAck,
    /// Does not write it.
    Fail(PublishError),
    /// Writes it, and acknowledges it when the test calls `release`.
    Hang,
    /// Does not write it, and does not respond until the client times out.
    Timeout,
}

/// A scripted broker, shared by the relays of one test.
#[derive(Debug, Clone, Default)]
pub(crate) struct Broker(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    script: HashMap<(String, String), VecDeque<Answer>>,
    /// (aggregate, version), as a consumer gets them.
    topic: Vec<(String, String)>,
    records: Vec<Record>,
    hanging: Vec<tokio::sync::oneshot::Sender<()>>,
    /// Of each n records, one fails, and the acknowledgement of another one is lost.
    flaky: Option<usize>,
    /// Records of aggregates with this prefix time out.
    times_out: Option<&'static str>,
    is_unreachable: bool,
    /// The delay of each acknowledgement.
    ack_delay: Duration,
    requests: usize,
    rebuilt: usize,
}

impl Broker {
    /// Sets the next answers for this event. After them it is acknowledged.
    pub(crate) fn answers(&self, aggregate: &str, version: i64, answers: &[Answer]) -> &Self {
        let key = (aggregate.to_owned(), version.to_string());
        self.0
            .lock()
            .unwrap()
            .script
            .insert(key, answers.iter().cloned().collect());
        self
    }

    pub(crate) fn flaky(&self, every: usize) {
        self.0.lock().unwrap().flaky = Some(every);
    }

    /// No relay can connect any more.
    pub(crate) fn disconnect(&self) {
        let mut state = self.0.lock().unwrap();
        (state.is_unreachable, state.times_out) = (true, Some(""));
    }

    /// Records of aggregates with this prefix time out, as if their Kafka partition had no leader.
    pub(crate) fn times_out(&self, prefix: Option<&'static str>) {
        self.0.lock().unwrap().times_out = prefix;
    }

    /// Delays each acknowledgement, as replication does.
    pub(crate) fn delay_acks(&self, delay: Duration) {
        self.0.lock().unwrap().ack_delay = delay;
    }

    pub(crate) fn topic(&self) -> Vec<(String, String)> {
        self.0.lock().unwrap().topic.clone()
    }

    pub(crate) fn records(&self) -> Vec<Record> {
        self.0.lock().unwrap().records.clone()
    }

    pub(crate) fn requests(&self) -> usize {
        self.0.lock().unwrap().requests
    }

    pub(crate) fn rebuilt(&self) -> usize {
        self.0.lock().unwrap().rebuilt
    }

    pub(crate) fn hanging(&self) -> usize {
        self.0.lock().unwrap().hanging.len()
    }

    pub(crate) fn release(&self) {
        for hanging in self.0.lock().unwrap().hanging.drain(..) {
            let _ = hanging.send(());
        }
    }

    /// Returns the next answer, and for `Hang` what to wait for.
    fn next_answer(&self, record: &Record) -> (Answer, Option<tokio::sync::oneshot::Receiver<()>>) {
        let mut state = self.0.lock().unwrap();
        let key = (
            record.key.clone(),
            record.headers["ce_aggregateversion"].clone(),
        );
        state.requests += 1;
        let scripted = state.script.get_mut(&key).and_then(VecDeque::pop_front);
        let times_out = state
            .times_out
            .is_some_and(|prefix| key.0.starts_with(prefix));
        let answer = scripted.unwrap_or(match state.flaky {
            _ if times_out => Answer::Timeout,
            Some(every) if state.requests.is_multiple_of(every) => unavailable(),
            Some(every) if state.requests % every == every / 2 => Answer::WriteAndLoseTheAck,
            _ => Answer::Ack,
        });
        if !matches!(answer, Answer::Fail(_) | Answer::Timeout) {
            state.topic.push(key);
            state.records.push(record.clone());
        }
        let wait = (answer == Answer::Hang).then(|| {
            let (sender, receiver) = tokio::sync::oneshot::channel();
            state.hanging.push(sender);
            receiver
        });
        (answer, wait)
    }
}

impl Publisher for Broker {
    async fn publish(&self, record: Record) -> Result<(), PublishError> {
        let (answer, wait) = self.next_answer(&record);
        if let Some(wait) = wait {
            return wait
                .await
                .map_err(|_| PublishError::Unavailable("purged".to_owned()));
        }
        match answer {
            Answer::Ack | Answer::Hang => {
                let delay = self.0.lock().unwrap().ack_delay;
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                Ok(())
            }
            Answer::WriteAndLoseTheAck => Err(PublishError::Unavailable(
                "timed out, possibly written".to_owned(),
            )),
            Answer::Fail(error) => Err(error),
            Answer::Timeout => {
                tokio::time::sleep(self.delivery_timeout()).await;
                Err(PublishError::Unavailable("timed out".to_owned()))
            }
        }
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        let mut state = self.0.lock().unwrap();
        state.rebuilt += 1;
        state.hanging.clear(); // purged records are reported as errors
        Ok(())
    }

    async fn reach(&self) -> Result<(), PublishError> {
        let is_unreachable = self.0.lock().unwrap().is_unreachable;
        let error = || PublishError::Unavailable("disconnected".to_owned());
        if is_unreachable { Err(error()) } else { Ok(()) }
    }

    fn delivery_timeout(&self) -> Duration {
        Duration::from_millis(100)
    }
}

pub(crate) fn refused() -> Answer {
    Answer::Fail(PublishError::Refused("too large".to_owned()))
}

pub(crate) fn unavailable() -> Answer {
    Answer::Fail(PublishError::Unavailable("no leader".to_owned()))
}

pub(crate) async fn execute(pool: &PgPool, sql: &str) {
    sqlx::raw_sql(sqlx::AssertSqlSafe(sql))
        .execute(pool)
        .await
        .expect(sql);
}
