//! A service without Rust, as in docs/guides/adopt-outbox.md: plain SQL, `tercet outbox schema` and
//! `tercet outbox relay`.

mod protobuf;
mod readers;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    time::Duration,
};

use futures::future::join_all;
use serde_json::Value;
use sqlx::{AssertSqlSafe, PgConnection, PgPool};
use tercet_testbed::{
    eventually,
    kafka::{self, Record},
    local::{LocalKafka, free_port},
    postgres::{self, TestDatabase},
    process::{Process, ProcessOptions, Ready},
};
use tokio::{process::Command, time::sleep};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use crate::fixture::{self, FINISHES_WITHIN, NEVER, program};

/// In these databases it has only what the test grants.
const ROLE: &str = "payment_service";
const ACCOUNTS: &str = "
    CREATE TABLE accounts (id text PRIMARY KEY, event_version bigint NOT NULL DEFAULT 0);
    INSERT INTO accounts (id) SELECT generate_series(0, 19)::text;
    GRANT SELECT, UPDATE ON accounts TO PUBLIC";
const ALL_PUBLISHED: &str = "SELECT count(*) = 0 FROM outbox_pending";

/// The aggregate, the version and the id.
type Event = (String, i64, String);

#[test]
fn relay_waits_for_its_schema_publishes_and_stops_cleanly() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let (database, topic) = (database().await, kafka::unique("own-outbox"));
        kafka::create_topic(&topic, 1).await;
        let mut relay = Relay::start(&database.url_with_long_timeouts(ROLE), &kafka::brokers());
        let missing = "relation outbox_decisions does not exist";
        relay.answers("readyz", 503, missing).await;
        apply_schema(&database, &[]).await;
        let ungranted = "lacks DELETE on outbox_pending";
        relay.answers("readyz", 503, ungranted).await;
        apply_schema(&database, &["--grant", ROLE]).await;
        relay.answers("readyz", 200, "outbox").await;

        let event = commit_event(&database, &topic).await;
        wait_until(&database, ALL_PUBLISHED).await;
        let records = kafka::read_all(&topic).await;
        assert_eq!(first_occurrences(&records), [event]);
        assert_eq!(records[0].headers["ce_source"], "//bank");
        let body: Value = serde_json::from_slice(&records[0].payload).unwrap();
        assert_eq!(body["amount"], 5);
        let published = "tercet_outbox_published_total";
        relay.answers("metrics", 200, published).await;

        let leased = "SELECT count(owner) > 0 FROM outbox_partitions";
        wait_until(&database, leased).await;
        relay.stop().await;
        assert!(!is_true(&database, leased).await);
    });
}

#[test]
fn relay_without_database_or_broker_is_alive_but_not_ready() {
    fixture::run(async {
        let database = database().await;
        apply_schema(&database, &[]).await;
        let closed = format!("127.0.0.1:{}", free_port());
        let absent = format!("postgres://bank@{closed}/bank");
        for (url, words) in [
            (absent.as_str(), "cannot connect to PostgreSQL"),
            (database.url(), r#""name":"schema","ready":true"#),
        ] {
            let mut relay = Relay::start(url, &closed);
            relay.answers("readyz", 503, words).await;
            relay.answers("healthz", 200, "ok").await;
            relay.stop().await;
        }
    });
}

#[test]
fn advice_for_another_schema_keeps_the_services_own_tables() {
    fixture::run(async {
        let (database, topic) = (database().await, kafka::unique("own-schema"));
        kafka::create_topic(&topic, 1).await;
        let run = async |sql: &str| {
            sqlx::raw_sql(AssertSqlSafe(sql))
                .execute(database.pool())
                .await
        };
        // An earlier release's tables, as a copy without rows, and then their upgrade.
        let (released, upgrade) = (tercet_outbox::SCHEMA, schema(&["--grant", ROLE]).await);
        let install = format!(
            "CREATE SCHEMA msg; GRANT USAGE ON SCHEMA msg TO PUBLIC; SET LOCAL search_path = msg; {released}
             SET LOCAL search_path = public, msg; {upgrade}
             TRUNCATE outbox_partitions; SELECT FROM accounts, msg.outbox_versions"
        );
        run(&install).await.unwrap();
        let dropped = run("DROP TABLE msg.outbox_relays").await.unwrap_err();
        assert!(format!("{dropped:?}").contains("excluded_from_generated_migrations"));

        let mut relay = Relay::start(&database.url_with_long_timeouts(ROLE), &kafka::brokers());
        let report = relay
            .answers("readyz", 503, "ALTER ROLE")
            .await
            .replace('\\', "");
        run(report
            .split("; ")
            .find(|it| it.starts_with("ALTER ROLE"))
            .unwrap())
        .await
        .unwrap();
        let second = run(&upgrade).await.unwrap_err().to_string();
        assert!(
            second.contains("would hide the one in schema msg"),
            "{second}"
        );
        commit_event(&database, &topic).await;
        wait_until(&database, "SELECT count(*) = 0 FROM msg.outbox_pending").await;
        relay.answers("readyz", 200, "outbox").await;
        relay.stop().await;
    });
}

/// A release has installed the first of these files, or both.
#[test]
fn schema_upgrades_released_tables_and_keeps_their_events() {
    fixture::run(async {
        let files = [tercet_outbox::SCHEMA, tercet_outbox::debezium::SCHEMA];
        for installed in [&files[..1], &files[..]] {
            let database = database().await;
            let released = sqlx::raw_sql(AssertSqlSafe(installed.concat()));
            released.execute(database.pool()).await.unwrap();
            append(&mut database.pool().acquire().await.unwrap(), "bank", 0).await;
            apply_schema(&database, &["--debezium", "--grant", ROLE]).await;
            commit_event(&database, "bank").await;
            let pending = "SELECT count(*) FROM outbox_pending, outbox_debezium";
            let restricted = database.pool_as(ROLE).await;
            let pending = sqlx::query_scalar::<_, i64>(pending).fetch_one(&restricted);
            assert_eq!(pending.await.unwrap(), 2);
        }
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn committed_events_arrive_in_order_despite_killed_relays_and_broker() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let mut broker = LocalKafka::start().await.unwrap();
        let brokers = broker.brokers().to_owned();
        kafka::create_topic_on(&brokers, "bank", 3).await.unwrap();
        let database = database().await;
        apply_schema(&database, &["--grant", ROLE]).await;
        let url = database.url_with_long_timeouts(ROLE);
        let mut relays = [(); 2].map(|()| Relay::start(&url, &brokers));
        let shared = "SELECT count(DISTINCT owner) = 2 FROM outbox_partitions";
        wait_until(&database, shared).await;

        let (pool, stop) = (database.pool_as(ROLE).await, CancellationToken::new());
        let writers = join_all((0..3).map(|_| write_until(&pool, &stop)));
        let faults = async {
            for relay in &mut relays {
                wait_for_progress(&database).await;
                relay.process.kill().await.unwrap();
                // The other one takes over.
                wait_for_progress(&database).await;
                relay.process.restart().await.unwrap();
                wait_until(&database, shared).await;
            }
            broker.kill();
            wait_until(&database, "SELECT count(*) > 300 FROM outbox_pending").await;
            broker.resume().await.unwrap();
            // Each is killed again as soon as it works on the backlog.
            for relay in &mut relays {
                relay.answers("readyz", 200, "outbox").await;
                relay.process.restart().await.unwrap();
            }
            stop.cancel();
        };
        let (committed, ()) = tokio::join!(writers, faults);
        wait_until(&database, ALL_PUBLISHED).await;

        let mut committed = committed.concat();
        committed.sort();
        let records = kafka::read_all_from(&brokers, "bank").await.unwrap();
        assert_eq!(first_occurrences(&records), committed);
        for mut relay in relays {
            relay.answers("healthz", 200, "ok").await;
            relay.stop().await;
        }
    });
}

async fn database() -> TestDatabase {
    let server = postgres::server_url();
    postgres::create_roles(&server).await.unwrap();
    TestDatabase::from_sql("own-outbox", &[ACCOUNTS]).await
}

async fn schema(options: &[&str]) -> String {
    let mut command = Command::new(program("tercet"));
    command.args(["outbox", "schema"]).args(options);
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

async fn apply_schema(database: &TestDatabase, options: &[&str]) {
    let sql = AssertSqlSafe(schema(options).await);
    // Prepared, as asyncpg does it.
    sqlx::query(sql).execute(database.pool()).await.unwrap();
}

async fn append(connection: &mut PgConnection, topic: &str, account: u32) -> Event {
    let (account, id) = (account.to_string(), Uuid::now_v7().to_string());
    let next = "UPDATE accounts SET event_version = event_version + 1 WHERE id = $1 RETURNING event_version";
    let next = sqlx::query_scalar(next).bind(&account);
    let version: i64 = next.fetch_one(&mut *connection).await.unwrap();
    let call = r#"SELECT outbox_append($1::uuid, 'account', $2, $3, $4, 'Credited', '{"amount": 5}', NULL)"#;
    let call = sqlx::query(call).bind(&id).bind(&account).bind(version);
    call.bind(topic).execute(connection).await.unwrap();
    (account, version, id)
}

async fn commit_event(database: &TestDatabase, topic: &str) -> Event {
    let pool = database.pool_as(ROLE).await;
    let mut tx = pool.begin().await.unwrap();
    let event = append(&mut tx, topic, 0).await;
    tx.commit().await.unwrap();
    event
}

/// Rolls back every third event, and returns the others.
async fn write_until(pool: &PgPool, stop: &CancellationToken) -> Vec<Event> {
    let mut committed = Vec::new();
    for turn in (0..u32::MAX).take_while(|_| !stop.is_cancelled()) {
        let mut tx = pool.begin().await.unwrap();
        let event = append(&mut tx, "bank", turn % 20).await;
        // Before the commit, so that rows commit in another order than that of their numbers.
        sleep(Duration::from_millis(u64::from(turn % 7) * 5)).await;
        if turn % 3 == 0 {
            tx.rollback().await.unwrap();
        } else {
            tx.commit().await.unwrap();
            committed.push(event);
        }
    }
    committed
}

/// By aggregate, and within each in the topic's order.
fn first_occurrences(records: &[Record]) -> Vec<Event> {
    let (mut seen, mut events) = (BTreeSet::new(), BTreeMap::<String, Vec<Event>>::new());
    for record in records {
        let (key, id) = (record.key.clone().unwrap(), &record.headers["ce_id"]);
        if seen.insert(id) {
            let version = record.headers["ce_aggregateversion"].parse().unwrap();
            let of_aggregate = events.entry(key.clone()).or_default();
            of_aggregate.push((key, version, id.clone()));
        }
    }
    events.into_values().flatten().collect()
}

async fn is_true(database: &TestDatabase, sql: &str) -> bool {
    let query = sqlx::query_scalar(AssertSqlSafe(sql.to_owned()));
    query.fetch_one(database.pool()).await.unwrap()
}

async fn wait_until(database: &TestDatabase, sql: &str) {
    eventually(sql, FINISHES_WITHIN, async || {
        is_true(database, sql).await.then_some(())
    })
    .await;
}

/// Waits until the next hundred events are written and published.
async fn wait_for_progress(database: &TestDatabase) {
    let last = sqlx::query_scalar("SELECT coalesce(max(id), 0) + 100 FROM outbox_events");
    let last: i64 = last.fetch_one(database.pool()).await.unwrap();
    let published = format!(
        "SELECT EXISTS (SELECT FROM outbox_events WHERE id > {last})
            AND NOT EXISTS (SELECT FROM outbox_pending WHERE id <= {last})"
    );
    wait_until(database, &published).await;
}

struct Relay {
    process: Process,
    admin: String,
}

impl Relay {
    fn start(database_url: &str, brokers: &str) -> Self {
        let (name, admin) = (kafka::unique("relay"), format!("127.0.0.1:{}", free_port()));
        let grace = NEVER.as_secs().to_string();
        let variables = [
            ("OUTBOX_DATABASE_URL", database_url),
            ("OUTBOX_SOURCE", "//bank"),
            ("OUTBOX_ADMIN_ADDR", admin.as_str()),
            ("KAFKA_BROKERS", brokers),
            ("SHUTDOWN_GRACE_SECONDS", grace.as_str()),
        ];
        let options = ProcessOptions {
            program: program("tercet"),
            arguments: vec!["outbox".to_owned(), "relay".to_owned()],
            variables: variables
                .map(|it| (it.0.to_owned(), it.1.to_owned()))
                .into(),
            log: Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.log")),
            ready: Ready::Tcp(admin.parse().unwrap()),
            name,
        };
        let process = Process::start(options).unwrap();
        Self { process, admin }
    }

    async fn answers(&mut self, path: &str, status: u16, words: &str) -> String {
        let url = format!("http://{}/{path}", self.admin);
        let log = self.process.log().display().to_string();
        let what = format!("{url} answers {status} with {words}; see {log}");
        eventually(&what, FINISHES_WITHIN, async || {
            assert!(self.process.is_running(), "the relay has exited; see {log}");
            let response = reqwest::get(&url).await.ok()?;
            let has_status = response.status() == status;
            response
                .text()
                .await
                .ok()
                .filter(|it| has_status && it.contains(words))
        })
        .await
    }

    async fn stop(mut self) {
        let exit = self.process.terminate(FINISHES_WITHIN).await.unwrap();
        let log = self.process.log();
        assert!(exit.success(), "{exit}; see {}", log.display());
        fs::remove_file(log).unwrap();
    }
}
