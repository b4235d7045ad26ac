//! Watch an order until it is finished. One query per process polls the orders of all streams; each
//! stream gets the latest state, however slowly it reads.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{Stream, stream};
use sqlx::PgPool;
use tercet_error_chain::chain;
use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore, watch},
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;

use super::App;
use crate::layers::{
    domain::{Order, OrderId},
    error::Error,
    store,
};

/// Limits of watching.
#[derive(Clone, Copy, Debug)]
pub struct WatchOptions {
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
pub struct Watchers {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    options: WatchOptions,
    streams: Arc<Semaphore>,
    /// The watched orders. Each channel keeps only the latest state.
    orders: Mutex<HashMap<OrderId, watch::Sender<Option<Order>>>>,
    stream_opened: Notify,
    /// Closes all streams.
    shutdown: CancellationToken,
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
    pub fn new(options: WatchOptions, shutdown: CancellationToken) -> Self {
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
    pub fn open_streams(&self) -> usize {
        self.inner.options.streams_max - self.inner.streams.available_permits()
    }

    fn subscribe(&self, id: OrderId) -> Result<Subscription, Error> {
        let permit = Arc::clone(&self.inner.streams)
            .try_acquire_owned()
            .map_err(|_full| Error::TooManyWatchers)?;
        let updates = self
            .orders()
            .entry(id)
            .or_insert_with(|| watch::Sender::new(None))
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
    pub async fn run(self, pool: PgPool, shutdown: CancellationToken) {
        let polling = async {
            loop {
                let ids: Vec<OrderId> = self.orders().keys().copied().collect();
                if ids.is_empty() {
                    self.inner.stream_opened.notified().await;
                    continue;
                }
                match store::orders::load_many(&pool, &ids).await {
                    Ok(orders) => self.publish(orders),
                    // Streams stay open; the next poll may succeed.
                    Err(error) => {
                        tracing::warn!(
                            error = chain(&error),
                            "polling watched orders failed, retrying"
                        );
                    }
                }
                sleep(self.inner.options.poll_interval).await;
            }
        };
        shutdown.run_until_cancelled(polling).await;
    }

    fn publish(&self, orders: Vec<Order>) {
        let watched = self.orders();
        for order in orders {
            if let Some(updates) = watched.get(&order.id) {
                updates.send_if_modified(|latest| {
                    let is_newer = latest.as_ref().map(Order::revision) < Some(order.revision());
                    if is_newer {
                        *latest = Some(order);
                    }
                    is_newer
                });
            }
        }
    }

    fn orders(&self) -> MutexGuard<'_, HashMap<OrderId, watch::Sender<Option<Order>>>> {
        let orders = &self.inner.orders;
        orders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut orders = self.watchers.orders();
        // No stream can subscribe while the map is locked.
        let is_last = |updates: &watch::Sender<_>| updates.receiver_count() <= 1;
        if orders.get(&self.id).is_some_and(is_last) {
            orders.remove(&self.id);
        }
    }
}
