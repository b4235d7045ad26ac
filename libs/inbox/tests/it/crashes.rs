//! A consumer's process crashes and restarts under its name.

use std::{
    process::{Child, Command},
    time::Duration,
};

use tercet_inbox::{Consumer, ConsumerOptions};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};
use tokio_util::sync::CancellationToken;

use crate::support::{
    Act, Journal, LONG_SESSION, Script, database, dead_letters, effects, effects_are,
    effects_come_within_the_session, send,
};

/// Payloads with a special behaviour.
const CRASHES: &str = "crashes while others are in progress";
const SLOW: [&str; 5] = ["slow 0", "slow 1", "slow 2", "slow 3", "slow 4"];

/// Not a test: the process that the tests start and kill.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "the other tests run it as a child process"]
async fn consume_until_killed() {
    let env = |name: &str| std::env::var(name).unwrap();
    let (topic, group) = (env("CONSUMER_TOPIC"), env("CONSUMER_GROUP"));
    let pool = sqlx::PgPool::connect(&env("CONSUMER_DATABASE"))
        .await
        .unwrap();
    let mut options =
        ConsumerOptions::new(kafka::brokers(), &group, vec![topic], env("CONSUMER_NAME"));
    options.session_timeout = Duration::from_secs(env("CONSUMER_SESSION_SECONDS").parse().unwrap());
    let script = Script::default();
    script.set(CRASHES, Act::Crash);
    for slow in SLOW {
        script.set(slow, Act::Slow);
    }
    let journal = Journal {
        pool: pool.clone(),
        script,
    };
    Consumer::new(options, pool, journal)
        .run(CancellationToken::new())
        .await
        .unwrap();
}

/// A consumer in a process of its own.
pub(crate) struct Member<'a> {
    /// Its name in the group.
    pub(crate) name: &'a str,
    pub(crate) session: Duration,
    pub(crate) crash_at: &'a str,
}

impl Member<'_> {
    pub(crate) fn start(&self, database: &TestDatabase, topic: &str, group: &str) -> Process {
        let child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "crashes::consume_until_killed",
                "--ignored",
                "--nocapture",
            ])
            .env("CONSUMER_DATABASE", database.url())
            .env("CONSUMER_TOPIC", topic)
            .env("CONSUMER_GROUP", group)
            .env("CONSUMER_NAME", self.name)
            .env(
                "CONSUMER_SESSION_SECONDS",
                self.session.as_secs().to_string(),
            )
            .env(tercet_crash_point::VARIABLE, self.crash_at)
            .spawn()
            .unwrap();
        Process(child)
    }
}

fn spawn(database: &TestDatabase, topic: &str, group: &str, crash_at: &str) -> Process {
    let member = Member {
        name: "member-1",
        session: LONG_SESSION,
        crash_at,
    };
    member.start(database, topic, group)
}

/// Killed when it is dropped.
pub(crate) struct Process(Child);

impl Process {
    pub(crate) fn kill(mut self) {
        self.0.kill().unwrap(); // SIGKILL
        self.0.wait().unwrap();
    }

    /// Waits until it has aborted at its crash point.
    pub(crate) fn aborts(mut self) {
        assert!(
            !self.0.wait().unwrap().success(),
            "it aborts at its crash point"
        );
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarted_consumer_does_not_wait_for_its_old_session() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 3).await;
    for round in 0..3 {
        let process = spawn(&database, &topic, &group, "never");
        for n in 0..10 {
            send(&topic, &format!("k{n}"), &[&format!("{round}-{n}")]).await;
        }
        effects_come_within_the_session(database.pool(), (round + 1) * 10).await;
        process.kill();
    }
    let mut found = effects(database.pool()).await;
    found.sort();
    found.dedup();
    assert_eq!(found.len(), 30, "each message has one effect");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crash_between_effect_and_offset_commit_gives_one_effect() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 1).await;
    send(&topic, "k", &["one", "two"]).await;
    spawn(&database, &topic, &group, "inbox.handle.after").aborts();
    assert_eq!(effects(database.pool()).await, ["one"]);

    let process = spawn(&database, &topic, &group, "never");
    assert_eq!(effects_are(database.pool(), 2, 60).await, ["one", "two"]);
    process.kill();
}

/// The first crash may have any cause. After it, the attempts are counted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn message_that_crashes_every_process_becomes_a_dead_letter() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 1).await;
    send(&topic, "k", &["crashes", "after"]).await;
    for _ in 0..6 {
        spawn(&database, &topic, &group, "inbox.handle.before").aborts();
    }
    let process = spawn(&database, &topic, &group, "never");
    assert_eq!(effects_are(database.pool(), 1, 60).await, ["after"]);
    process.kill();
    assert_eq!(dead_letters(database.pool()).await[0].0, b"crashes");
}

/// The other messages are in progress when it crashes the process.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn only_the_message_that_causes_the_crash_becomes_a_dead_letter() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let group = kafka::unique("group");
    kafka::create_topic(&topic, 12).await;
    for message in SLOW.into_iter().chain([CRASHES]) {
        send(&topic, message, &[message]).await;
    }
    for _ in 0..6 {
        spawn(&database, &topic, &group, "never").aborts();
    }
    let process = spawn(&database, &topic, &group, "never");
    let mut found = effects_are(database.pool(), SLOW.len(), 60).await;
    found.sort();
    assert_eq!(found, SLOW);
    let found = eventually("a dead letter", Duration::from_mins(1), async || {
        let found = dead_letters(database.pool()).await;
        (!found.is_empty()).then_some(found)
    });
    assert_eq!(found.await[0].0, CRASHES.as_bytes());
    process.kill();
}
