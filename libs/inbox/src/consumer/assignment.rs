//! The assigned partitions, and the task that processes each.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
    time::Duration,
};

use rdkafka::{
    ClientContext, TopicPartitionList,
    client::{DefaultClientContext, OAuthToken},
    config::RDKafkaLogLevel,
    consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance},
    error::{KafkaError, KafkaResult, RDKafkaErrorCode},
};
use tercet_connect::kafka::{LogLimit, Tokens};
use tokio::{runtime::Handle, sync::mpsc, task::JoinHandle, time::timeout};
use tokio_util::sync::CancellationToken;

use super::{
    health::Monitor,
    offsets::{NO_OFFSET, TopicPartition, add},
    overflow::{Overflow, Received},
    rewind::Rewind,
};

/// After `revoke_timeout`, the time in which a task deletes the attempt of the message that it abandons.
const DELETE_ATTEMPT: Duration = Duration::from_secs(1);

/// Starts the task of a partition, with its messages, the offset to commit, and its stop signal.
pub(crate) type StartWorker = Box<
    dyn Fn(
            TopicPartition,
            mpsc::Receiver<Received>,
            Arc<AtomicI64>,
            CancellationToken,
        ) -> JoinHandle<()>
        + Send
        + Sync,
>;

/// An assigned partition, as the polling thread sees it.
pub(crate) struct Assigned {
    pub(crate) queue: mpsc::Sender<Received>,
    pub(crate) overflow: Overflow,
    /// The offset after the last message that was polled.
    pub(crate) polled: i64,
    /// The offset up to which all messages are processed.
    handled: Arc<AtomicI64>,
    committed: i64,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

/// The client's context. Its rebalance callbacks run within `poll`, on the polling thread.
pub(crate) struct Context {
    assigned: Mutex<HashMap<TopicPartition, Assigned>>,
    start_worker: StartWorker,
    runtime: Handle,
    revoke_timeout: Duration,
    queue_max: usize,
    commit_failed: AtomicBool,
    /// Then there are no offsets to commit.
    is_provisional: AtomicBool,
    /// For connection failures, which librdkafka logs many times a second.
    failures: LogLimit,
    tokens: Tokens,
    health: Monitor,
    rewind: Option<Rewind>,
}

impl Context {
    pub(crate) fn new(
        start_worker: StartWorker,
        runtime: Handle,
        revoke_timeout: Duration,
        queue_max: usize,
        health: Monitor,
        tokens: Tokens,
        rewind: Option<Rewind>,
    ) -> Self {
        Self {
            assigned: Mutex::default(),
            start_worker,
            runtime,
            revoke_timeout,
            queue_max: queue_max.max(1),
            commit_failed: AtomicBool::new(false),
            is_provisional: AtomicBool::new(false),
            failures: LogLimit::default(),
            tokens,
            health,
            rewind,
        }
    }

    pub(crate) fn set_provisional(&self, is_provisional: bool) {
        self.is_provisional.store(is_provisional, Ordering::Relaxed);
        if let Some(rewind) = self.rewind.as_ref().filter(|_| is_provisional) {
            rewind.begin();
        }
    }

    fn may_commit(&self, handled: i64) -> bool {
        handled != NO_OFFSET && !self.is_provisional.load(Ordering::Relaxed)
    }

    /// Never contended: only the polling thread locks it, and not during a poll.
    pub(crate) fn assigned(&self) -> MutexGuard<'_, HashMap<TopicPartition, Assigned>> {
        self.assigned.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn start(&self, partition: TopicPartition) {
        let (queue, messages) = mpsc::channel(self.queue_max);
        let handled = Arc::new(AtomicI64::new(NO_OFFSET));
        let stop = CancellationToken::new();
        let task = (self.start_worker)(
            partition.clone(),
            messages,
            Arc::clone(&handled),
            stop.clone(),
        );
        self.assigned().insert(
            partition,
            Assigned {
                queue,
                overflow: Overflow::default(),
                polled: NO_OFFSET,
                handled,
                committed: NO_OFFSET,
                stop,
                task,
            },
        );
    }

    /// Stops the tasks of these partitions (`None`: of all), and returns the offsets to commit. A task that
    /// does not stop within `revoke_timeout` is aborted. When this returns, only abandoned handlers still
    /// run, and the partitions may move.
    pub(crate) fn stop(&self, which: Option<&TopicPartitionList>) -> TopicPartitionList {
        let mut assigned = self.assigned();
        let stopping: Vec<(TopicPartition, Assigned)> = match which {
            None => assigned.drain().collect(),
            Some(list) => list
                .elements()
                .iter()
                .map(|element| (element.topic().to_owned(), element.partition()))
                .filter_map(|partition| assigned.remove_entry(&partition))
                .collect(),
        };
        drop(assigned);
        for (_, partition) in &stopping {
            partition.stop.cancel();
        }
        let mut offsets = TopicPartitionList::new();
        // This is the polling thread, not one of the runtime: it may block.
        self.runtime.block_on(async {
            let end = tokio::time::Instant::now() + self.revoke_timeout + DELETE_ATTEMPT;
            for ((topic, partition), mut stopped) in stopping {
                if tokio::time::timeout_at(end, &mut stopped.task)
                    .await
                    .is_err()
                {
                    tracing::warn!(
                        topic,
                        partition,
                        "partition task did not stop in time, aborted"
                    );
                    stopped.task.abort();
                    // An aborted task runs until its next await.
                    drop(timeout(self.revoke_timeout, &mut stopped.task).await);
                }
                let handled = stopped.handled.load(Ordering::Acquire);
                if self.may_commit(handled) && handled != stopped.committed {
                    add(&mut offsets, &topic, partition, handled);
                }
            }
        });
        offsets
    }

    /// The offsets that have changed since the last call.
    pub(crate) fn to_commit(&self) -> TopicPartitionList {
        let retry = self.commit_failed.swap(false, Ordering::Relaxed);
        let mut offsets = TopicPartitionList::new();
        for ((topic, partition), assigned) in self.assigned().iter_mut() {
            let handled = assigned.handled.load(Ordering::Acquire);
            // Not "greater": in a recreated topic, offsets start again.
            if self.may_commit(handled) && (retry || handled != assigned.committed) {
                assigned.committed = handled;
                add(&mut offsets, topic, *partition, handled);
            }
        }
        offsets
    }
}

impl ConsumerContext for Context {
    fn pre_rebalance(&self, consumer: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        if let (Rebalance::Assign(partitions), Some(rewind)) = (rebalance, &self.rewind) {
            rewind.apply(partitions);
        }
        if let Rebalance::Revoke(partitions) = rebalance {
            let offsets = self.stop(Some(partitions));
            // The client would keep a partition paused after it is assigned again. Resuming it only then
            // would be too late (confluentinc/librdkafka#5591).
            if let Err(error) = consumer.resume(partitions) {
                tracing::warn!(%error, "cannot resume revoked partitions");
            }
            // A lost partition may have a new owner, whose offset this commit would overwrite.
            if offsets.count() > 0
                && !consumer.assignment_lost()
                && let Err(error) = consumer.commit(&offsets, CommitMode::Sync)
            {
                tracing::debug!(%error, "offsets of revoked partitions not committed");
            }
        }
    }

    fn post_rebalance(&self, _consumer: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        match rebalance {
            Rebalance::Assign(partitions) => {
                for element in partitions.elements() {
                    self.start((element.topic().to_owned(), element.partition()));
                }
                self.health
                    .record_assignment(|partition| self.assigned().contains_key(partition));
            }
            Rebalance::Revoke(_) => {}
            Rebalance::Error(error) => tracing::warn!(%error, "consumer group rebalance failed"),
        }
        tracing::info!(
            partitions = self.assigned().len(),
            "partition assignment changed"
        );
    }

    fn commit_callback(&self, result: KafkaResult<()>, offsets: &TopicPartitionList) {
        match result {
            Ok(()) => {
                if let Some(rewind) = &self.rewind {
                    rewind.committed(offsets);
                }
            }
            Err(KafkaError::ConsumerCommit(RDKafkaErrorCode::NoOffset)) => {}
            Err(error) => {
                tracing::debug!(%error, "offset commit failed, will retry");
                self.commit_failed.store(true, Ordering::Relaxed);
            }
        }
    }
}

impl ClientContext for Context {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(
        &self,
        config: Option<&str>,
    ) -> Result<OAuthToken, Box<dyn std::error::Error>> {
        self.tokens.generate_oauth_token(config)
    }

    /// `poll` returns the same error, but without its text.
    fn error(&self, error: KafkaError, reason: &str) {
        self.health.record_error(error.rdkafka_error_code(), reason);
        DefaultClientContext.error(error, reason);
    }

    fn log(&self, level: RDKafkaLogLevel, facility: &str, message: &str) {
        if self.failures.should_warn(level, facility) {
            tracing::warn!(facility, "kafka consumer: {message}");
        } else {
            tracing::debug!(facility, "kafka consumer: {message}");
        }
    }
}
