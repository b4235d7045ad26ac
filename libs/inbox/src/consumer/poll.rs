//! The polling thread: passes messages to the partitions' tasks, commits offsets, detects stalls.
//!
//! Rebalance callbacks run within `poll` and wait for the partitions' tasks. On a thread of the runtime, they
//! could wait for a task that needs this very thread.

use std::{
    collections::BTreeMap,
    sync::mpsc,
    time::{Duration, Instant},
};

use rdkafka::{
    Message, TopicPartitionList,
    config::FromClientConfigAndContext,
    consumer::{BaseConsumer, CommitMode, Consumer as _, ConsumerContext as _},
    error::KafkaError,
    message::{BorrowedMessage, Headers},
};
use tercet_connect::kafka::{Membership, Version};
use tercet_crash_point::around_blocking;
use tokio_util::sync::CancellationToken;

use super::{
    assignment::Context,
    health::Monitor,
    leave::leave_group,
    metrics::Metrics,
    options::ConsumerOptions,
    overflow::{Ceiling, Overflow},
    stall_detector::StallDetector,
    watermarks::{Positions, WatermarkClient, Watermarks, offsets},
};
use crate::{Envelope, envelope::TOMBSTONE};

const POLL: Duration = Duration::from_millis(100);
/// While a queue is full.
const POLL_FULL: Duration = Duration::from_millis(5);
const CHECK_EVERY: Duration = Duration::from_secs(5);
const RECREATE_DELAY: Duration = Duration::from_secs(1);
/// Closing a consumer can hang in librdkafka.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Poller {
    pub(crate) options: ConsumerOptions,
    pub(crate) shutdown: CancellationToken,
    pub(crate) leaves_group: bool,
    pub(crate) health: Monitor,
    pub(crate) metrics: Metrics,
    pub(crate) context: Box<dyn Fn() -> Context + Send>,
}

/// Why polling with one client stopped.
enum Stop {
    Shutdown,
    /// The membership has changed.
    Leave,
    /// The client must be recreated, for this reason.
    Recreate(String),
}

impl Poller {
    /// Polls until the shutdown. Recreates the client when it fails.
    pub(crate) fn run(self) {
        let mut stall_detector = StallDetector::default();
        while !self.shutdown.is_cancelled() {
            let reason = match self.run_client(&mut stall_detector) {
                Stop::Shutdown => break,
                Stop::Leave => continue,
                Stop::Recreate(reason) => reason,
            };
            tracing::warn!(error = reason, "recreating Kafka consumer");
            self.metrics.recreated();
            self.health.record_recreation(reason);
            let until = Instant::now() + RECREATE_DELAY;
            while Instant::now() < until && !self.shutdown.is_cancelled() {
                std::thread::sleep(POLL);
            }
        }
    }

    fn run_client(&self, stall_detector: &mut StallDetector) -> Stop {
        let credentials = self.options.kafka.version();
        // Before the settings, so that a change in between is noticed.
        let membership = self.options.membership();
        let config = self.options.client_config();
        let context = (self.context)();
        context.set_provisional(membership.is_provisional);
        let consumer = match BaseConsumer::from_config_and_context(&config, context) {
            Ok(consumer) => consumer,
            Err(error) => return Stop::Recreate(format!("cannot create the client: {error}")),
        };
        let stop = self.poll(&consumer, membership, &credentials, stall_detector);
        if !self.options.membership().is_provisional {
            consumer.context().set_provisional(false);
        }
        let offsets = consumer.context().stop(None);
        if offsets.count() > 0 {
            let committed = consumer.commit(&offsets, CommitMode::Sync);
            consumer.context().commit_callback(committed, &offsets);
        }
        if matches!(
            (&stop, self.leaves_group),
            (Stop::Leave, _) | (Stop::Shutdown, true)
        ) {
            leave_group(&consumer);
        }
        close(consumer);
        stop
    }

    fn poll(
        &self,
        consumer: &BaseConsumer<Context>,
        mut membership: Membership,
        credentials: &Version,
        stall_detector: &mut StallDetector,
    ) -> Stop {
        let mut commit_at = Instant::now();
        let mut check_at = Instant::now() + CHECK_EVERY;
        let watermarks = match WatermarkClient::start(&self.options) {
            Ok(client) => client,
            Err(error) => return Stop::Recreate(format!("stall detection cannot start: {error}")),
        };
        membership.may_join = false;
        let (mut follow_at, mut ceiling) = (Instant::now(), Ceiling::default());
        while !self.shutdown.is_cancelled() {
            // It polls also before it may join, because only that delivers the client's errors to the health.
            let now = Instant::now();
            if now >= follow_at {
                follow_at = now + POLL;
                if let Some(stop) = self.follow(consumer, &mut membership) {
                    return stop;
                }
            }
            if consumer
                .context()
                .assigned()
                .values()
                .any(|assigned| assigned.queue.is_closed())
            {
                return Stop::Recreate("a partition task stopped unexpectedly".to_owned());
            }
            let (full, buffered) = drain_overflow(consumer);
            let has_room = ceiling.allows(buffered, now);
            if now >= commit_at {
                commit_at = now + self.options.commit_every;
                commit(consumer);
            }
            if now >= check_at {
                check_at = now + CHECK_EVERY;
                if self.options.kafka.version() != *credentials {
                    return Stop::Recreate("the credentials were rotated".to_owned());
                }
                watermarks.request(positions(consumer));
            }
            if let Some(watermarks) = watermarks.response()
                && let Some(stop) = self.check_progress(&watermarks, stall_detector)
            {
                return stop;
            }
            let timeout = if full {
                POLL_FULL
            } else {
                POLL.min(self.options.commit_every)
            };
            if !has_room {
                stall_detector.record_full(now);
                std::thread::sleep(POLL_FULL);
            } else if let Some(stop) = receive(consumer, timeout, stall_detector) {
                return stop;
            }
        }
        Stop::Shutdown
    }

    /// Subscribes as soon as it may. Any other change of the membership that is `in_use` needs a new client.
    fn follow(&self, consumer: &BaseConsumer<Context>, in_use: &mut Membership) -> Option<Stop> {
        let wanted = self.options.membership();
        let joins = wanted.may_join && !in_use.may_join;
        in_use.may_join |= joins;
        if wanted != *in_use {
            return Some(Stop::Leave);
        }
        let topics: Vec<&str> = self.options.topics.iter().map(String::as_str).collect();
        let error = joins.then(|| consumer.subscribe(&topics))?.err()?;
        Some(Stop::Recreate(format!("cannot subscribe: {error}")))
    }

    /// Records the lag, and returns a reason to recreate the client if a partition has stalled.
    fn check_progress(
        &self,
        watermarks: &Watermarks,
        stall_detector: &mut StallDetector,
    ) -> Option<Stop> {
        let unread = watermarks
            .values()
            .map(|progress| (progress.end - progress.read_to).max(0));
        self.metrics.lag(unread.sum());
        self.health.record_progress(watermarks);
        let (topic, partition) =
            stall_detector.stalled(Instant::now(), self.options.stalled_after, watermarks)?;
        Some(Stop::Recreate(format!(
            "partition {topic}/{partition} has stalled: it has unread messages, but delivers none"
        )))
    }
}

/// The offsets up to which the partitions were read, without those that are paused.
fn positions(consumer: &BaseConsumer<Context>) -> Positions {
    // Also past the markers of transactions, which are not delivered.
    let fetched = consumer
        .position()
        .map(|list| offsets(&list))
        .unwrap_or_default();
    let assigned = consumer.context().assigned();
    let reading = assigned
        .iter()
        .filter(|(_, state)| !state.overflow.is_paused);
    reading
        .map(|(partition, state)| {
            let read_to = fetched.get(partition).copied().unwrap_or(state.polled);
            (partition.clone(), read_to)
        })
        .collect()
}

fn receive(
    consumer: &BaseConsumer<Context>,
    timeout: Duration,
    stall_detector: &mut StallDetector,
) -> Option<Stop> {
    match consumer.poll(timeout) {
        Some(Ok(message)) => {
            stall_detector.record_delivery(message.key_len() + message.payload_len());
            enqueue(consumer, &message);
        }
        Some(Err(KafkaError::MessageConsumptionFatal(code))) => {
            return Some(Stop::Recreate(format!("fatal client error: {code}")));
        }
        // The client keeps trying: it waits for a deleted topic, and an offset that is out of range becomes
        // the earliest. Its context has passed the error to the health.
        Some(Err(error)) => tracing::debug!(%error, "Kafka consumer error"),
        None => {}
    }
    None
}

/// Keeps a message for its partition's task.
fn enqueue(consumer: &BaseConsumer<Context>, message: &BorrowedMessage<'_>) {
    let partition = (message.topic().to_owned(), message.partition());
    let mut assigned = consumer.context().assigned();
    let Some(to) = assigned.get_mut(&partition) else {
        return; // revoked: the next owner reads it
    };
    to.polled = message.offset() + 1;
    to.overflow.push(envelope(message));
}

/// Passes messages to the tasks that have room, and pauses and resumes partitions. Returns whether messages are left,
/// and the weight of all that are not finished.
fn drain_overflow(consumer: &BaseConsumer<Context>) -> (bool, usize) {
    let mut assigned = consumer.context().assigned();
    let partitions = assigned.len();
    let busy = assigned
        .values()
        .filter(|to| to.overflow.buffered() > 0)
        .count();
    for ((topic, partition), to) in assigned.iter_mut() {
        if to.overflow.drain(&to.queue, partitions, busy) {
            let mut list = TopicPartitionList::new();
            list.add_partition(topic, *partition);
            let changed = if to.overflow.is_paused {
                consumer.pause(&list)
            } else {
                consumer.resume(&list)
            };
            if let Err(error) = changed {
                tracing::warn!(%error, topic, partition, "cannot pause or resume a partition");
            }
        }
    }
    let all = || assigned.values().map(|to| &to.overflow);
    (
        all().any(|it| !it.is_empty()),
        all().map(Overflow::buffered).sum(),
    )
}

fn commit(consumer: &BaseConsumer<Context>) {
    let offsets = consumer.context().to_commit();
    if offsets.count() == 0 {
        // An idle client's main thread sleeps for a second, also if a heartbeat is due. Any request wakes it.
        drop(consumer.subscription());
        return;
    }
    let committed = around_blocking("inbox.offsets", || {
        consumer.commit(&offsets, CommitMode::Async)
    });
    if let Err(error) = committed {
        tracing::debug!(%error, "offset commit failed, will retry");
    }
}

fn envelope(message: &BorrowedMessage<'_>) -> Envelope {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut headers: BTreeMap<String, String> = message
        .headers()
        .map(|headers| {
            headers
                .iter()
                .map(|header| {
                    (
                        header.key.to_owned(),
                        header.value.map(text).unwrap_or_default(),
                    )
                })
                .collect()
        })
        .unwrap_or_default();
    headers.remove(TOMBSTONE);
    if message.payload().is_none() {
        headers.insert(TOMBSTONE.to_owned(), "true".to_owned());
    }
    Envelope {
        topic: message.topic().to_owned(),
        partition: message.partition(),
        offset: message.offset(),
        key: message.key().map(text),
        payload: message.payload().unwrap_or_default().to_vec(),
        headers,
        is_redriven: false,
    }
}

fn close(consumer: BaseConsumer<Context>) {
    let (closed, wait) = mpsc::channel();
    let closer = std::thread::Builder::new()
        .name("inbox-close".to_owned())
        .spawn(move || {
            drop(consumer);
            let _ = closed.send(());
        });
    if closer.is_err() || wait.recv_timeout(CLOSE_TIMEOUT).is_err() {
        tracing::warn!("Kafka consumer did not close in time, abandoned");
    }
}
