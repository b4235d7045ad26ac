//! A relay in a process of its own, which can be killed or suspended.

use std::{
    process::{Child, Command},
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill, raise},
    unistd::Pid,
};
use tercet_outbox::{KafkaPublisher, PublishError, Publisher, Record, Relay, RelayOptions};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};
use tokio_util::sync::CancellationToken;

/// Not a test: the process that the tests start and kill.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "the other tests run it as a child process"]
async fn publish_until_killed() {
    let env = |name: &str| std::env::var(name).unwrap();
    let pool = sqlx::PgPool::connect(&env("RELAY_DATABASE")).await.unwrap();
    let timeout = Duration::from_secs(2);
    let publisher = SuspendsWhenFull {
        kafka: KafkaPublisher::new(&kafka::brokers(), "process", timeout).unwrap(),
        full_at: std::env::var("RELAY_SUSPENDS_AT")
            .ok()
            .map(|it| it.parse().unwrap()),
        queued: AtomicUsize::new(0),
        resumed: CancellationToken::new(),
    };
    let options = RelayOptions::new(env("RELAY_OWNER"), "//test/outbox");
    let (relay, _wake) = Relay::new(&pool, publisher, options).unwrap();
    relay.run(CancellationToken::new()).await;
}

/// Suspends its own process, once, when `full_at` records are in flight at the same time. Until then it
/// withholds the acknowledgements, so that records accumulate.
struct SuspendsWhenFull {
    kafka: KafkaPublisher,
    full_at: Option<usize>,
    queued: AtomicUsize,
    resumed: CancellationToken,
}

impl Publisher for SuspendsWhenFull {
    async fn publish(&self, record: Record) -> Result<(), PublishError> {
        let mut report = std::pin::pin!(self.kafka.publish(record));
        let queued = futures::poll!(&mut report); // into the producer's queue
        if Some(self.queued.fetch_add(1, Ordering::Relaxed) + 1) == self.full_at
            && !self.resumed.is_cancelled()
        {
            raise(Signal::SIGSTOP).unwrap();
            self.resumed.cancel();
        }
        let result = match queued {
            std::task::Poll::Ready(result) => result,
            std::task::Poll::Pending => report.await,
        };
        if self.full_at.is_some() && self.queued.load(Ordering::Relaxed) > 1 {
            self.resumed.cancelled().await;
        }
        self.queued.fetch_sub(1, Ordering::Relaxed);
        result
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        self.kafka.rebuild().await
    }

    fn delivery_timeout(&self) -> Duration {
        self.kafka.delivery_timeout()
    }
}

/// Killed when it is dropped.
pub(crate) struct Process(Child);

impl Process {
    /// Starts a relay with the name `owner`.
    pub(crate) fn start(database: &TestDatabase, owner: &str) -> Self {
        Self::spawn(database, owner, "never", None)
    }

    /// Starts a relay that aborts at a crash point.
    pub(crate) fn crashing(database: &TestDatabase, owner: &str, point: &str) -> Self {
        Self::spawn(database, owner, point, None)
    }

    /// Starts a relay that suspends itself with `full_at` records in flight.
    pub(crate) fn suspending(database: &TestDatabase, owner: &str, full_at: usize) -> Self {
        Self::spawn(database, owner, "never", Some(full_at))
    }

    fn spawn(database: &TestDatabase, owner: &str, crash_at: &str, full_at: Option<usize>) -> Self {
        let child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "process::publish_until_killed"])
            .args(["--ignored", "--nocapture"])
            .env("RELAY_DATABASE", database.url())
            .env("RELAY_OWNER", owner)
            .envs(full_at.map(|it| ("RELAY_SUSPENDS_AT", it.to_string())))
            .env(tercet_crash_point::VARIABLE, crash_at)
            .spawn()
            .unwrap();
        Self(child)
    }

    pub(crate) fn kill(mut self) {
        self.0.kill().unwrap(); // SIGKILL
        self.0.wait().unwrap();
    }

    pub(crate) fn aborts(mut self) {
        assert!(
            !self.0.wait().unwrap().success(),
            "it aborts at its crash point"
        );
    }

    pub(crate) async fn is_suspended(&self) {
        let pid = self.0.id().to_string();
        eventually(
            "the process is suspended",
            Duration::from_secs(20),
            async || {
                let state = Command::new("ps")
                    .args(["-o", "stat=", "-p", &pid])
                    .output();
                state.unwrap().stdout.contains(&b'T').then_some(())
            },
        )
        .await;
    }

    pub(crate) fn resume(&self) {
        kill(Pid::from_raw(self.0.id().cast_signed()), Signal::SIGCONT).unwrap();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
