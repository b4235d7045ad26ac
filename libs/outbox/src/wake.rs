//! Wakes relays after a commit: in this process immediately, in others by at most one NOTIFY per 10 ms. This only
//! saves time: a relay that is not woken finds the pending rows at its next poll.

use std::{
    mem,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use sqlx::postgres::PgListener;
use tercet_statements::SidePool;
use tokio::{sync::Notify, time::sleep};

use crate::{Appended, row::Row};

pub(crate) const CHANNEL: &str = "outbox_pending";
/// The payload when a relay has released partitions. Any other is the name of a process that has committed events.
pub(crate) const RELEASED: &str = "partitions released";
/// A commit with NOTIFY takes a lock for the whole database cluster, so many events share one.
const COALESCE: Duration = Duration::from_millis(10);
/// In place of notifications, which a connection pooler does not deliver.
const POLL_POOLED: Duration = Duration::from_millis(25);
const RECONNECT: Duration = Duration::from_secs(1);
/// The bytes that wait for the relay in memory. It reads the others from the table.
const HANDED_OVER_MAX: usize = 4 << 20;

/// Wakes the relay. It is cheap to clone, and a needless call costs little.
#[derive(Debug, Clone, Default)]
pub struct Wake {
    local: Arc<Notify>,
    handover: Arc<Mutex<Handover>>,
    remote: Arc<Notify>,
    released: Arc<Notify>,
    /// Whether no other relay is running, so that no notification is needed.
    alone: Arc<AtomicBool>,
}

/// The work that has arrived since the relay last checked.
#[derive(Debug, Default)]
pub(crate) struct Handover {
    /// Committed events that need not be read from the table.
    pub(crate) events: Vec<Row>,
    bytes: usize,
    /// The table has other events.
    pub(crate) must_read: bool,
}

impl Wake {
    /// Wakes the relay. Call this after the commit of a transaction that called [`enqueue`](crate::enqueue). If it is
    /// called before, the relay finds the event only at its next poll.
    pub fn notify(&self) {
        self.notify_local();
        self.notify_remote();
    }

    /// Wakes the relay as [`notify`](Self::notify) does, and hands the committed events over to the relay of this
    /// process, which then need not read them. Never call it before the commit: they would be published even after a
    /// rollback.
    pub fn committed(&self, events: Vec<Appended>) {
        let events: Vec<Row> = events.into_iter().map(Row::from).collect();
        let bytes: usize = events.iter().map(|row| row.bytes).sum();
        let mut handover = self.handover();
        if handover.bytes + bytes <= HANDED_OVER_MAX {
            handover.bytes += bytes;
            handover.events.extend(events);
        } else {
            handover.must_read = true;
        }
        drop(handover);
        self.local.notify_one();
        self.notify_remote();
    }

    /// Wakes only the relay of this process.
    pub(crate) fn notify_local(&self) {
        self.handover().must_read = true;
        self.local.notify_one();
    }

    fn notify_remote(&self) {
        if !self.alone.load(Ordering::Relaxed) {
            self.remote.notify_one();
        }
    }

    pub(crate) fn take(&self) -> Handover {
        mem::take(&mut *self.handover())
    }

    fn handover(&self) -> MutexGuard<'_, Handover> {
        self.handover.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_alone(&self, alone: bool) {
        self.alone.store(alone, Ordering::Relaxed);
    }

    pub(crate) async fn notified(&self) {
        self.local.notified().await;
    }

    /// Returns when a relay has released partitions.
    pub(crate) async fn partitions_released(&self) {
        self.released.notified().await;
    }

    /// Notifies other processes, in transactions of its own. A NOTIFY in the writing transactions would
    /// make them wait for each other.
    pub(crate) async fn send(self, pool: SidePool, owner: String) {
        loop {
            self.remote.notified().await;
            let sent = sqlx::query("SELECT pg_notify($1, $2)")
                .bind(CHANNEL)
                .bind(&owner)
                .execute(pool.pool())
                .await;
            if let Err(error) = sent {
                tracing::debug!(%error, "NOTIFY failed; other relays find the event by polling");
            }
            sleep(COALESCE).await;
        }
    }

    /// Receives notifications from other processes.
    pub(crate) async fn listen(self, pool: SidePool, owner: String) {
        loop {
            let error = match subscribe(&pool).await {
                Ok(None) => loop {
                    sleep(POLL_POOLED).await;
                    if !self.alone.load(Ordering::Relaxed) {
                        self.notify_local();
                    }
                },
                Ok(Some(mut listener)) => loop {
                    match listener.recv().await {
                        Ok(notification) if notification.payload() == owner => {}
                        Ok(notification) if notification.payload() == RELEASED => {
                            self.released.notify_one();
                        }
                        Ok(_) => self.notify_local(),
                        Err(error) => break error,
                    }
                },
                Err(error) => error,
            };
            tracing::debug!(%error, "LISTEN failed; new events are found by polling");
            sleep(RECONNECT).await;
        }
    }
}

/// `None` behind a connection pooler: in transaction mode, LISTEN would stay in a session of other clients.
async fn subscribe(pool: &SidePool) -> Result<Option<PgListener>, sqlx::Error> {
    drop(pool.acquire().await?);
    if !pool.has_settings() {
        tracing::info!(
            "connection pooler detected: events of other instances are found by polling"
        );
        return Ok(None);
    }
    let mut listener = PgListener::connect_with(pool.pool()).await?;
    listener.listen(CHANNEL).await?;
    Ok(Some(listener))
}
