//! Learns from the order service's topic when an order is finished, for orders that no client follows.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use rdkafka::{
    ClientConfig, Message as _, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer as _},
    message::{BorrowedMessage, Headers as _},
};
use tercet_inspect::topics;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::sync::oneshot;
use tokio_util::sync::{CancellationToken, DropGuard};

const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// A finished order: confirmed or cancelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Finished {
    pub(super) is_confirmed: bool,
    pub(super) at: Instant,
}

/// Reads the topic on its own thread until this is dropped.
#[derive(Debug)]
pub(super) struct FinishedOrders {
    state: Arc<Mutex<State>>,
    _stop: DropGuard,
    _thread: JoinHandle<()>,
}

#[derive(Debug, Default)]
struct State {
    /// By order ID.
    orders: HashMap<String, Slot>,
    /// The time from the write to the read of each event.
    delays: Vec<Duration>,
}

/// An order is finished before someone waits for it, or the other way round.
#[derive(Debug)]
enum Slot {
    Awaited(oneshot::Sender<Finished>),
    Finished(Finished),
}

impl FinishedOrders {
    /// Reads a new topic from its beginning. Asking for its end would fail while a partition has no leader yet.
    pub(super) fn read(brokers: &str, topic: &str) -> anyhow::Result<Self> {
        let consumer: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", brokers)
            // librdkafka requires a group. It is never joined: partitions are assigned, nothing is committed.
            .set("group.id", format!("{topic}.load"))
            .set("enable.auto.commit", "false")
            .set("allow.auto.create.topics", "false")
            // After an outage, the default pauses of up to ten seconds would count as the system's latency.
            .set("reconnect.backoff.max.ms", "100")
            .set("retry.backoff.max.ms", "100")
            .set("fetch.error.backoff.ms", "100")
            .create()?;
        let mut from = TopicPartitionList::new();
        for partition in 0..topics::DEFAULT_PARTITIONS {
            from.add_partition_offset(topic, partition, Offset::Beginning)?;
        }
        consumer.assign(&from)?;

        let state = Arc::<Mutex<State>>::default();
        let (shared, stop) = (Arc::clone(&state), CancellationToken::new());
        let stopped = stop.clone();
        let thread = std::thread::Builder::new()
            .name("finished-orders".to_owned())
            .spawn(move || {
                while !stopped.is_cancelled() {
                    // librdkafka retries after errors. An order that is missed times out.
                    if let Some(Ok(message)) = consumer.poll(POLL_TIMEOUT) {
                        handle(&shared, &message);
                    }
                }
            })?;
        Ok(Self {
            state,
            _stop: stop.drop_guard(),
            _thread: thread,
        })
    }

    /// Waits until the order is finished, without a timeout.
    pub(super) async fn wait_for(&self, order_id: &str) -> Finished {
        let result = {
            let mut state = lock(&self.state);
            if let Some(Slot::Finished(finished)) = state.orders.remove(order_id) {
                return finished;
            }
            let (sender, result) = oneshot::channel();
            state
                .orders
                .insert(order_id.to_owned(), Slot::Awaited(sender));
            result
        };
        match result.await {
            Ok(finished) => finished,
            Err(_) => std::future::pending().await,
        }
    }

    /// The time from the write to the read of each event since the last call.
    pub(super) fn take_delays(&self) -> Vec<Duration> {
        std::mem::take(&mut lock(&self.state).delays)
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the age of an event, whose time is from a database on this machine"
)]
fn handle(state: &Mutex<State>, message: &BorrowedMessage<'_>) {
    let (at, now) = (Instant::now(), OffsetDateTime::now_utc());
    let header = |name: &str| {
        let header = message.headers()?.iter().find(|it| it.key == name)?;
        std::str::from_utf8(header.value?).ok()
    };
    let mut state = lock(state);
    let written = header("ce_time").and_then(|time| OffsetDateTime::parse(time, &Rfc3339).ok());
    let delay = written.and_then(|written| Duration::try_from(now - written).ok());
    state.delays.extend(delay);

    let is_confirmed = match header("ce_type") {
        Some("tercet.events.v1.OrderConfirmed") => true,
        Some("tercet.events.v1.OrderCancelled") => false,
        _ => return,
    };
    let Some(Ok(order_id)) = message.key().map(std::str::from_utf8) else {
        return;
    };
    let finished = Finished { is_confirmed, at };
    let finished = match state.orders.remove(order_id) {
        Some(Slot::Awaited(sender)) => {
            // Fails if the customer's timeout has passed.
            let _ = sender.send(finished);
            return;
        }
        // A duplicate: events are published at least once.
        Some(Slot::Finished(first)) => first,
        None => finished,
    };
    state
        .orders
        .insert(order_id.to_owned(), Slot::Finished(finished));
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
