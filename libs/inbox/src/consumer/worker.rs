//! The task of one partition: processes its messages until each is done or moved to the dead letters.
//!
//! A committed offset says that all earlier messages are done. So the offset passes a message only after its handler
//! has returned, or after it was stored as a dead letter. After a crash, the next owner gets the unfinished messages
//! again.
//!
//! A message that crashes the process would then crash every next owner too. To find it, the task works in these steps:
//!
//! 1. It claims the partition in the database, and learns whether the last owner released it.
//! 2. If not, it processes the next `batch_max` messages one by one, and stores each attempt before it starts. A
//!    message that has crashed the process `attempts_max` times is moved to the dead letters.
//! 3. It processes the other messages concurrently, without that write. Those with the same ordering key stay in order.
//! 4. When it stops, it releases the partition.

use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use sqlx::PgPool;
use tercet_crash_point::around;
use tercet_error_chain::chain;
use tercet_statements::SidePool;
use tercet_work::inherit;
use tokio::{
    runtime::Handle,
    sync::{Semaphore, SemaphorePermit, mpsc},
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{
    attempts::{self, LastOwner},
    backoff::{Failures, Retrying, delays, pause, report_if_slow},
    metrics::Metrics,
    offsets::TopicPartition,
    options::ConsumerOptions,
    overflow::Received,
    window::{Message, Window},
};
use crate::{Envelope, Error, HandleError, Handled, Handler, dead_letters};

/// The state that all partitions of a consumer share.
pub(crate) struct Shared<H> {
    pub(crate) handler: H,
    pub(crate) options: ConsumerOptions,
    /// For dead letters: their commit waits for the disk.
    pub(crate) pool: PgPool,
    /// For attempts: they must survive a crash of this process, but not one of the database's host.
    pub(crate) attempts_pool: SidePool,
    /// Limits the messages that are processed concurrently.
    pub(crate) permits: Semaphore,
    /// For messages that were in progress when a process crashed. Only one of them is processed at a time, so
    /// that the one that causes the crash is found.
    pub(crate) isolation: Semaphore,
    pub(crate) metrics: Metrics,
}

/// The partition was revoked or the consumer shuts down. The message's offset is not committed.
struct Stopped;

pub(crate) struct Worker<H> {
    shared: Arc<Shared<H>>,
    partition: TopicPartition,
    /// The offset that may be committed.
    handled: Arc<AtomicI64>,
    stop: CancellationToken,
    /// The offset of the message that was in progress at the crash, if it was stored.
    crashed_at: Option<i64>,
}

impl<H: Handler> Worker<H> {
    pub(crate) fn new(
        shared: Arc<Shared<H>>,
        partition: TopicPartition,
        handled: Arc<AtomicI64>,
        stop: CancellationToken,
    ) -> Self {
        Self {
            shared,
            partition,
            handled,
            stop,
            crashed_at: None,
        }
    }

    pub(crate) async fn run(mut self, mut messages: mpsc::Receiver<Received>) {
        let shared = Arc::clone(&self.shared);
        let pool = &shared.attempts_pool;
        let group = &shared.options.group;
        let claim = || attempts::claim_partition(pool, group, &self.partition);
        let is_stopped = match self.until_stored(claim).await {
            Ok(LastOwner::Released) => false,
            Ok(LastOwner::Crashed { in_progress }) => {
                self.crashed_at = in_progress;
                self.process_suspects(&mut messages).await.is_err()
            }
            Err(Stopped) => return,
        };
        if !is_stopped {
            self.process_all(messages).await;
        }
        if let Err(error) = attempts::release_partition(pool, group, &self.partition).await {
            // The next owner counts attempts without need.
            tracing::debug!(error = chain(&error), "releasing a partition failed");
        }
    }

    /// Any of the next messages may have crashed the last owner. Processes them one by one.
    async fn process_suspects(
        &self,
        messages: &mut mpsc::Receiver<Received>,
    ) -> Result<(), Stopped> {
        for _ in 0..self.shared.options.batch_max {
            let suspect = tokio::select! {
                biased;
                () = self.stop.cancelled() => return Err(Stopped),
                suspect = messages.recv() => suspect.ok_or(Stopped)?,
            };
            self.process_suspect(suspect.envelope).await?;
        }
        Ok(())
    }

    /// Processes one message alone, and counts its attempts.
    async fn process_suspect(&self, envelope: Envelope) -> Result<(), Stopped> {
        self.process(&envelope, Attempts::Counted).await?;
        self.finish_attempt(&envelope).await?;
        self.handled.store(envelope.offset + 1, Ordering::Release);
        Ok(())
    }

    /// Starts each message as soon as it arrives and no earlier one with its ordering key is in progress, until the
    /// partition is revoked. If one fails, up to `batch_max` others are still processed. The offset waits for the
    /// failed one.
    async fn process_all(&self, mut messages: mpsc::Receiver<Received>) {
        let mut window = Window::new(self.shared.options.batch_max, H::ordering_key);
        let mut received = Vec::new();
        let mut in_progress = FuturesUnordered::new();
        let mut is_stopped = false;
        while !is_stopped || !in_progress.is_empty() {
            let room = window.room();
            tokio::select! {
                biased;
                () = self.stop.cancelled(), if !is_stopped => is_stopped = true,
                count = messages.recv_many(&mut received, room), if !is_stopped && room > 0 => {
                    is_stopped = count == 0;
                    let start = received.drain(..).filter_map(|message| window.add(message));
                    in_progress.extend(start.map(|message| self.process_one(message)));
                }
                Some(processed) = in_progress.next() => match processed {
                    Ok(message) => {
                        let (next, offset) = window.finish(&message);
                        if let Some(offset) = offset {
                            self.handled.store(offset, Ordering::Release);
                        }
                        in_progress.extend(next.map(|message| self.process_one(message)));
                    }
                    Err(Stopped) => is_stopped = true,
                },
            }
        }
    }

    async fn process_one(&self, message: Message) -> Result<Message, Stopped> {
        self.process(&message.envelope, Attempts::Uncounted).await?;
        Ok(message)
    }

    /// Retries one message until it is processed or moved to the dead letters.
    async fn process(&self, envelope: &Envelope, attempts: Attempts) -> Result<(), Stopped> {
        let mut delays = delays(&self.shared.options);
        let mut failures = Failures::new(&self.shared.metrics, envelope);
        self.shared.metrics.consumed(&envelope.topic);
        let mut panics = 0_u32;
        loop {
            if self.stop.is_cancelled() {
                return Err(Stopped);
            }
            let result = match attempts {
                Attempts::Counted => self.counted_attempt(envelope).await?,
                Attempts::Uncounted => {
                    let _permit = self.acquire(&self.shared.permits).await?;
                    self.attempt(envelope).await
                }
            };
            let reason = match result {
                Ok(()) => return Ok(()),
                Err(Failure::Poison(reason)) => {
                    return self.move_to_dead_letters(envelope, &reason).await;
                }
                Err(Failure::Panic) => {
                    let reason = "the handler panicked";
                    panics += 1;
                    if panics >= self.shared.options.attempts_max {
                        return self.move_to_dead_letters(envelope, reason).await;
                    }
                    reason.to_owned()
                }
                Err(Failure::Transient(reason)) => reason,
            };
            failures.add(&reason);
            pause(delays.next(), &self.stop).await;
        }
    }

    /// Stores an attempt before it starts, and deletes it if it fails while the process survives. So only
    /// attempts that crashed the process are left, and an outage never adds to them.
    async fn counted_attempt(&self, envelope: &Envelope) -> Result<Result<(), Failure>, Stopped> {
        let shared = &self.shared;
        let group = &self.shared.options.group;
        let _isolation = if self.crashed_at == Some(envelope.offset) {
            // Another one may never finish. Then this one starts anyway.
            let turn = timeout(
                shared.options.stalled_after,
                self.acquire(&shared.isolation),
            );
            turn.await.ok().transpose()?
        } else {
            None
        };
        // Before it is counted: a message that waits for a permit cannot crash the process.
        let _permit = self.acquire(&shared.permits).await?;
        let count = self
            .until_stored(|| attempts::start(&shared.attempts_pool, group, envelope))
            .await?;
        if u32::try_from(count).unwrap_or_default() > shared.options.attempts_max {
            let reason = "the process crashed while it processed this message";
            return Ok(Err(Failure::Poison(reason.to_owned())));
        }
        let result = self.attempt(envelope).await;
        if let Err(Failure::Transient(_) | Failure::Panic) = result {
            self.finish_attempt(envelope).await?;
        }
        Ok(result)
    }

    async fn finish_attempt(&self, envelope: &Envelope) -> Result<(), Stopped> {
        let pool = &self.shared.attempts_pool;
        let group = &self.shared.options.group;
        self.until_stored(|| attempts::finish(pool, group, envelope))
            .await
    }

    /// Waits for a permit, or until the partition is revoked.
    async fn acquire<'a>(&self, semaphore: &'a Semaphore) -> Result<SemaphorePermit<'a>, Stopped> {
        tokio::select! {
            () = self.stop.cancelled() => Err(Stopped),
            permit = semaphore.acquire() => permit.map_err(|_| Stopped), // it is never closed
        }
    }

    async fn attempt(&self, envelope: &Envelope) -> Result<(), Failure> {
        let started = Instant::now();
        let shared = Arc::clone(&self.shared);
        let message = envelope.clone();
        // A task of its own, which is never cancelled. A transaction that is dropped while it begins stays
        // open on a connection that returns to its pool (transact-rs/sqlx#4385), and the next writes there
        // are lost.
        let task = Handle::current().spawn(inherit(async move {
            around("inbox.handle", shared.handler.handle(message)).await
        }));
        let result = tokio::select! {
            result = task => result,
            never = report_if_slow() => match never {},
            () = self.revoke_timeout() => {
                let reason = "abandoned: it was still in progress when its partition was revoked";
                return Err(Failure::Transient(reason.to_owned()));
            }
        };
        let seconds = started.elapsed().as_secs_f64();
        let error = match &result {
            Ok(Ok(_)) => None,
            Ok(Err(HandleError::Poison(_))) => Some("poison"),
            Ok(Err(HandleError::Transient(_))) => Some("transient"),
            Err(_) => Some("aborted"),
        };
        self.shared
            .metrics
            .attempted(&envelope.topic, seconds, error);
        match result {
            Ok(Ok(handled)) => {
                let result = match handled {
                    Handled::Done => "done",
                    Handled::Skipped => "skipped",
                };
                self.shared.metrics.handled(result, seconds);
                Ok(())
            }
            Ok(Err(HandleError::Poison(error))) => Err(Failure::Poison(chain(error.as_ref()))),
            Ok(Err(HandleError::Transient(error))) => {
                Err(Failure::Transient(chain(error.as_ref())))
            }
            Err(error) if error.is_panic() => Err(Failure::Panic),
            Err(_) => Err(Failure::Transient("the process shuts down".to_owned())),
        }
    }

    /// Returns when a revoked partition has waited long enough for its messages.
    async fn revoke_timeout(&self) {
        self.stop.cancelled().await;
        sleep(self.shared.options.revoke_timeout).await;
    }

    async fn move_to_dead_letters(&self, envelope: &Envelope, reason: &str) -> Result<(), Stopped> {
        let shared = &self.shared;
        let group = &self.shared.options.group;
        self.until_stored(|| dead_letters::store(&shared.pool, group, envelope, reason))
            .await?;
        tracing::error!(
            tercet.message.id = envelope.header("ce_id"),
            topic = envelope.topic,
            partition = envelope.partition,
            offset = envelope.offset,
            error = reason,
            "message moved to dead letters"
        );
        shared.metrics.moved_to_dead_letters();
        Ok(())
    }

    /// Retries one of the consumer's own statements until it succeeds.
    async fn until_stored<T, F, Fut>(&self, statement: F) -> Result<T, Stopped>
    where
        F: Fn() -> Fut,
        Fut: Future<Output = Result<T, Error>>,
    {
        let mut delays = delays(&self.shared.options);
        let mut retrying = Retrying::default();
        loop {
            let error = match statement().await {
                Ok(result) => return Ok(result),
                Err(error) => chain(&error),
            };
            retrying.failed(&error);
            tracing::warn!(error, "inbox statement failed, retrying");
            pause(delays.next(), &self.stop).await;
            if self.stop.is_cancelled() {
                return Err(Stopped);
            }
        }
    }
}

/// Whether a message may have crashed the last owner.
#[derive(Clone, Copy)]
enum Attempts {
    Counted,
    Uncounted,
}

enum Failure {
    Transient(String),
    Poison(String),
    Panic,
}
