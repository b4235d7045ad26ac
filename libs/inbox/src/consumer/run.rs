//! The consumer and its background tasks.

use std::{sync::Arc, time::Duration};

use sqlx::{PgPool, postgres::PgPoolOptions};
use tercet_postgres_liveness::Liveness;
use tercet_statements::SidePool;
use tercet_work::{Board, Rounds, inherit};
use tokio::{
    runtime::Handle,
    sync::{Notify, Semaphore, oneshot, watch},
    task::JoinSet,
    time::timeout,
};
use tokio_util::sync::CancellationToken;

use super::{
    assignment::{Context, StartWorker},
    health::{Health, Monitor},
    metrics::Metrics,
    options::ConsumerOptions,
    poll::Poller,
    redrives,
    rewind::Rewind,
    worker::{Shared, Worker},
};
use crate::{Error, Handler, dead_letters, purge};

/// In addition to the handlers' time: for the last commit, for leaving the group, and for a client that closes slowly.
const STOP_MARGIN: Duration = Duration::from_secs(15);

const PURGE_EVERY: Duration = Duration::from_hours(1);
const COUNT_EVERY: Duration = Duration::from_secs(10);
/// The server cancels the count of dead letters after this time.
const COUNT_TIMEOUT: &str = "5s";
/// If the server has not even cancelled it by then, it is unresponsive.
const UNRESPONSIVE_AFTER: Duration = Duration::from_secs(10);

/// Shorter, so that a server that refuses connections does not count as unresponsive.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);

/// Reads topics and passes their messages to a [`Handler`].
pub struct Consumer<H> {
    shared: Arc<Shared<H>>,
    health: Monitor,
    leaves_group: bool,
    rewind: Option<Rewind>,
}

impl<H: Handler> Consumer<H> {
    /// Creates a consumer that stores its dead letters in the database of `pool`. It starts with
    /// [`run`](Self::run).
    pub fn new(options: ConsumerOptions, pool: PgPool, handler: H) -> Self {
        let shared = Arc::new(Shared {
            handler,
            attempts_pool: side_pool(&pool, 2, &[("synchronous_commit", "off")]),
            pool,
            permits: Semaphore::new(options.concurrency_max.max(1)),
            isolation: Semaphore::new(1),
            metrics: Metrics::new(&options.group),
            options,
        });
        Self {
            shared,
            health: Monitor::new(),
            leaves_group: false,
            rewind: None,
        }
    }

    /// Leaves the group at the shutdown, so that other members get its partitions immediately. Use it if the
    /// process may not return under its name, like a pod. After a crash it still keeps them for its session.
    #[must_use]
    pub fn leave_group_on_shutdown(mut self) -> Self {
        self.leaves_group = true;
        self
    }

    /// Reads each partition from its beginning, instead of from the group's offset. Use it when the database was
    /// restored from a backup: the offsets are then ahead of it. The inbox recognises the messages that the backup has.
    #[must_use]
    pub fn rewind(mut self) -> Self {
        self.rewind.get_or_insert_default().begin();
        self
    }

    /// Does a [`rewind`](Self::rewind) whenever its [membership](field@ConsumerOptions::membership) is provisional.
    #[must_use]
    pub fn rewind_if_provisional(mut self) -> Self {
        self.rewind.get_or_insert_default();
        self
    }

    /// Returns a receiver that always has the consumer's current health.
    pub fn health(&self) -> watch::Receiver<Health> {
        self.health.subscribe()
    }

    /// Reads messages until `shutdown`. Then waits for the messages in progress and commits their offsets. It
    /// stays a member of its group, so a restart under the same name continues immediately; but see
    /// [`leave_group_on_shutdown`](Self::leave_group_on_shutdown). Errors of the brokers are logged and retried.
    pub async fn run(self, shutdown: CancellationToken) -> Result<(), Error> {
        let mut background = JoinSet::new();
        background.spawn(inherit(purge_regularly(
            self.shared.pool.clone(),
            self.shared.options.clone(),
        )));
        let found = Arc::new(Notify::new());
        background.spawn(inherit(count_dead_letters(
            Arc::clone(&self.shared),
            Arc::clone(&found),
        )));
        let stop = shutdown.child_token();
        let redrives = redrives::start(Arc::clone(&self.shared), found, stop.clone());
        // If this future is dropped, the polling thread must stop, too.
        let _stop_on_drop = stop.clone().drop_guard();
        let poller = Poller {
            options: self.shared.options.clone(),
            shutdown: stop,
            leaves_group: self.leaves_group,
            health: self.health.clone(),
            metrics: Metrics::new(&self.shared.options.group),
            context: self.context(),
        };
        let (finished, finish) = oneshot::channel();
        std::thread::Builder::new()
            .name("inbox-poll".to_owned())
            .spawn(move || {
                poller.run();
                let _ = finished.send(());
            })
            .map_err(Error::Thread)?;
        tokio::pin!(finish);
        tokio::select! {
            biased;
            () = shutdown.cancelled() => {}
            finished = &mut finish => return finished.map_err(|_| Error::ThreadDied),
        }
        let stop_within = self.shared.options.revoke_timeout * 2 + STOP_MARGIN;
        let redrives = timeout(self.shared.options.revoke_timeout, redrives);
        let (finished, _) = tokio::join!(timeout(stop_within, finish), redrives);
        finished.map_or_else(
            |_| {
                tracing::warn!("Kafka consumer did not stop in time, abandoned");
                Ok(())
            },
            |finished| finished.map_err(|_| Error::ThreadDied),
        )
    }

    /// Creates the context of each Kafka client. There is a new client when one fails.
    fn context(&self) -> Box<dyn Fn() -> Context + Send> {
        let shared = Arc::clone(&self.shared);
        let health = self.health.clone();
        let rewind = self.rewind.clone();
        let runtime = Handle::current();
        // Workers are started by the polling thread, which has no board.
        let board = Board::current();
        Box::new(move || {
            let shared = Arc::clone(&shared);
            let spawner = runtime.clone();
            let board = board.clone();
            let options = shared.options.clone();
            let start_worker: StartWorker = Box::new(move |partition, messages, handled, stop| {
                let worker = Worker::new(Arc::clone(&shared), partition, handled, stop);
                spawner.spawn(board.clone().scope(worker.run(messages)))
            });
            let revoke_timeout = options.revoke_timeout;
            let queue_max = options.queue_max;
            Context::new(
                start_worker,
                runtime.clone(),
                revoke_timeout,
                queue_max,
                health.clone(),
                options.kafka.tokens(),
                rewind.clone(),
            )
        })
    }
}

impl<H> std::fmt::Debug for Consumer<H> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consumer")
            .field("options", &self.shared.options)
            .finish_non_exhaustive()
    }
}

fn side_pool(pool: &PgPool, connections: u32, settings: &'static [(&str, &str)]) -> SidePool {
    let options = PgPoolOptions::new()
        .max_connections(connections)
        .test_before_acquire(false);
    SidePool::new(pool, options.acquire_timeout(CONNECT_TIMEOUT), settings)
}

/// Counts the dead letters regularly. If the server does not respond, closes all connections of this process
/// to it, so that handlers and the consumer get an error instead of waiting for the kernel to notice.
async fn count_dead_letters<H>(shared: Arc<Shared<H>>, found: Arc<Notify>) {
    let liveness = Liveness::new(&shared.pool, UNRESPONSIVE_AFTER);
    // On a connection of its own: those of the pools could all be waiting for the server. It stays open, because a
    // new one may reach the server when the existing ones no longer do.
    let own = side_pool(&shared.pool, 1, &[("statement_timeout", COUNT_TIMEOUT)]);
    let (mut rounds, mut connection) = (Rounds::new("dead-letter-count", COUNT_EVERY), None);
    loop {
        let count = async {
            let mut open = match connection.take() {
                Some(open) => open,
                None => own.acquire().await?.detach(),
            };
            let count = dead_letters::count(&mut open, &shared.options.group).await?;
            connection = Some(open);
            Ok::<_, Error>(count)
        };
        if let Some(messages) = rounds.run(liveness.watch(count)).await {
            shared.metrics.dead_letters(messages);
            if messages > 0 {
                found.notify_one();
            }
        }
    }
}

async fn purge_regularly(pool: PgPool, options: ConsumerOptions) {
    let mut rounds = Rounds::new("inbox-purge", PURGE_EVERY);
    loop {
        if let Some(purged @ 1..) = rounds.run(purge(&pool, &options)).await {
            tracing::info!(purged, "old inbox rows deleted");
        }
    }
}
