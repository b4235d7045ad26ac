//! Watch an order until it is finished. Each stream gets the latest state, however slowly it reads.
//!
//! If this process ends the order's saga, the engine says so, and the order is read at once. But the last outcome may
//! reach any instance. So one query also polls the orders of all streams, and more often those that have just changed.

use std::{
    collections::{HashMap, HashSet},
    iter,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{Stream, stream};
use sqlx::PgPool;
use tercet_error_chain::chain;
use tercet_service_kit::work::{polled, write_failed};
use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore, broadcast, watch},
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::App;
use crate::{
    domain::{Order, OrderId},
    error::Error,
    store,
};

/// An order that has changed within this time will probably change again soon.
const MOVING_FOR: Duration = Duration::from_secs(1);
const MOVING_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The pause after such a poll is at least so many times its duration, so that under load they become rare.
const PAUSE_FACTOR: u32 = 5;

/// Limits of watching.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WatchOptions {
    /// Open streams of this process, and so the most orders that one poll reads.
    pub streams_max: usize,
    /// After this time the client must open another stream.
    pub stream_lifetime_max: Duration,
    pub poll_interval: Duration,
}

impl Default for WatchOptions {
    fn default() -> Self {
        Self {
            streams_max: 500,
            stream_lifetime_max: Duration::from_mins(30),
            poll_interval: Duration::from_millis(150),
        }
    }
}

/// All streams of this process. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Watchers {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    options: WatchOptions,
    streams: Arc<Semaphore>,
    orders: Mutex<HashMap<OrderId, Watched>>,
    stream_opened: Notify,
    /// Closes all streams.
    shutdown: CancellationToken,
}

#[derive(Debug)]
struct Watched {
    /// It keeps only the latest state.
    updates: watch::Sender<Option<Order>>,
    changed_at: Instant,
}

/// One stream.
#[derive(Debug)]
pub(crate) struct Watch {
    subscription: Subscription,
    /// The state when the stream was opened, until it is sent.
    first: Option<Order>,
    last_sent: Option<Order>,
    expires_at: Instant,
    is_finished: bool,
}

/// Dropping an order's last subscription stops polling that order.
#[derive(Debug)]
struct Subscription {
    id: OrderId,
    updates: watch::Receiver<Option<Order>>,
    watchers: Watchers,
    _permit: OwnedSemaphorePermit,
}

impl App {
    /// The current order, then each change, until the order is finished.
    pub(crate) async fn watch_order(&self, id: OrderId) -> Result<Watch, Error> {
        // Subscribe before the first read, so that no change after it is missed.
        let subscription = self.watchers.subscribe(id)?;
        let first = self.get_order(id).await?;
        Ok(Watch {
            expires_at: Instant::now() + self.watchers.inner.options.stream_lifetime_max,
            subscription,
            first: Some(first),
            last_sent: None,
            is_finished: false,
        })
    }
}

impl Watch {
    /// Dropping the stream frees its permit.
    pub(crate) fn into_stream(self) -> impl Stream<Item = Result<Order, Error>> + Send {
        stream::unfold(self, |mut watch| async move {
            let next = watch.next().await?;
            Some((next, watch))
        })
    }

    /// The next state; `None` once the order or the stream is finished.
    pub(crate) async fn next(&mut self) -> Option<Result<Order, Error>> {
        if self.is_finished {
            return None;
        }
        if let Some(first) = self.first.take() {
            return Some(Ok(self.send(first)));
        }
        let shutdown = self.subscription.watchers.inner.shutdown.clone();
        loop {
            tokio::select! {
                biased;
                () = shutdown.cancelled() => return Some(Err(self.interrupt())),
                () = sleep_until(self.expires_at) => return Some(Err(self.interrupt())),
                changed = self.subscription.updates.changed() => if changed.is_err() {
                    return Some(Err(self.interrupt()));
                },
            }
            let latest = self.subscription.updates.borrow_and_update().clone();
            let Some(latest) = latest else { continue };
            // A resent command changes the saga's version, but nothing that a client can see.
            let is_new = self.last_sent.as_ref().is_none_or(|sent| {
                let looks_different = latest.version != sent.version || latest.stage != sent.stage;
                latest.revision() > sent.revision() && looks_different
            });
            if is_new {
                return Some(Ok(self.send(latest)));
            }
        }
    }

    fn send(&mut self, order: Order) -> Order {
        self.is_finished = order.state.is_finished();
        self.last_sent.insert(order).clone()
    }

    fn interrupt(&mut self) -> Error {
        self.is_finished = true;
        Error::WatchInterrupted
    }
}

impl Watchers {
    /// `shutdown` closes all streams.
    pub(crate) fn new(options: WatchOptions, shutdown: CancellationToken) -> Self {
        Self {
            inner: Arc::new(Inner {
                options,
                streams: Arc::new(Semaphore::new(options.streams_max)),
                orders: Mutex::default(),
                stream_opened: Notify::new(),
                shutdown,
            }),
        }
    }

    /// The number of open streams.
    #[cfg(test)]
    pub(crate) fn open_streams(&self) -> usize {
        self.inner.options.streams_max - self.inner.streams.available_permits()
    }

    fn subscribe(&self, id: OrderId) -> Result<Subscription, Error> {
        let permit = Arc::clone(&self.inner.streams)
            .try_acquire_owned()
            .map_err(|_full| Error::TooManyWatchers)?;
        let updates = self
            .orders()
            .entry(id)
            .or_insert_with(|| Watched {
                updates: watch::Sender::new(None),
                changed_at: Instant::now(),
            })
            .updates
            .subscribe();
        self.inner.stream_opened.notify_one();
        Ok(Subscription {
            id,
            updates,
            watchers: self.clone(),
            _permit: permit,
        })
    }

    /// Polls the watched orders until `shutdown`; waits while there are none.
    pub(crate) async fn run(self, pool: PgPool, shutdown: CancellationToken) {
        let interval = self.inner.options.poll_interval;
        let polling = async {
            let (mut all_at, mut pause) = (Instant::now(), MOVING_POLL_INTERVAL);
            loop {
                while self.orders().is_empty() {
                    self.inner.stream_opened.notified().await;
                }
                sleep(pause.min(interval)).await;
                let began = Instant::now();
                let is_all = all_at <= began;
                if is_all {
                    all_at = began + interval;
                }
                let is_moving = |watched: &Watched| began - watched.changed_at < MOVING_FOR;
                let is_read = self.refresh(&pool, |_, it| is_all || is_moving(it)).await;
                let paced = MOVING_POLL_INTERVAL.max(began.elapsed() * PAUSE_FACTOR);
                pause = if is_read { paced } else { interval };
            }
        };
        shutdown.run_until_cancelled(polling).await;
    }

    /// Reads a watched order as soon as `settled` names it, until `shutdown`. The polls find those that it misses.
    pub(crate) async fn follow(
        self,
        mut settled: broadcast::Receiver<Uuid>,
        pool: PgPool,
        shutdown: CancellationToken,
    ) {
        let following = async {
            loop {
                let mut ids = match settled.recv().await {
                    Ok(id) => HashSet::from([id]),
                    Err(broadcast::error::RecvError::Lagged(_)) => continue,
                    Err(broadcast::error::RecvError::Closed) => return,
                };
                ids.extend(iter::from_fn(|| settled.try_recv().ok()));
                self.refresh(&pool, |id, _| ids.contains(&id.uuid())).await;
            }
        };
        shutdown.run_until_cancelled(following).await;
    }

    /// Reads some of the watched orders, and passes on what is new. After a failure the streams stay open.
    async fn refresh(&self, pool: &PgPool, is_wanted: impl Fn(OrderId, &Watched) -> bool) -> bool {
        let wanted = |(id, watched): (&OrderId, &Watched)| is_wanted(*id, watched).then_some(*id);
        let ids: Vec<OrderId> = self.orders().iter().filter_map(wanted).collect();
        if ids.is_empty() {
            return true;
        }
        // Only for a hang: a loop's failure would stay after the last stream has ended.
        let hang = tercet_service_kit::work::Loop::new("watchers");
        let read = hang.round(store::orders::load_many(pool, &ids)).await;
        let read = read.map(|orders| self.publish(orders));
        match &read {
            Ok(()) => polled("watchers"),
            Err(error) => {
                write_failed("watchers", error);
                tracing::warn!(
                    error = chain(error),
                    "polling watched orders failed, retrying"
                );
            }
        }
        read.is_ok()
    }

    fn publish(&self, orders: Vec<Order>) {
        let mut all = self.orders();
        for order in orders {
            let Some(watched) = all.get_mut(&order.id) else {
                continue;
            };
            let known = watched.updates.borrow().as_ref().map(Order::revision);
            if known < Some(order.revision()) {
                watched.updates.send_replace(Some(order));
                watched.changed_at = Instant::now();
            }
        }
    }

    fn orders(&self) -> MutexGuard<'_, HashMap<OrderId, Watched>> {
        let orders = &self.inner.orders;
        orders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut orders = self.watchers.orders();
        // No stream can subscribe while the map is locked.
        let is_last = |watched: &Watched| watched.updates.receiver_count() <= 1;
        if orders.get(&self.id).is_some_and(is_last) {
            orders.remove(&self.id);
        }
    }
}
