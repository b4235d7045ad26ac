//! Work beside publishing: leases, blocked events, a failed producer, metrics, and the purge.

use std::{sync::Arc, time::Duration};

use tercet_statements::SidePool;
use tercet_work::{Rounds, inherit};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};

use super::state::Relay;
use crate::{Error, Publisher, pending, purge, resend::Due};

/// How often the connection to the broker is checked.
const CHECK_BROKER_EVERY: Duration = Duration::from_secs(1);
const PURGE_EVERY: Duration = Duration::from_mins(10);

/// When partitions above the relay's share are released.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    Now,
    /// The reports are not stored yet, so the next owner would publish their events again.
    Later,
}

impl<P: Publisher> Relay<P> {
    /// Renews, shares and claims partitions. If a partition was lost while a record of it is in flight, the
    /// producer is recreated, which purges the record. The partition's new owner sends it.
    pub(super) async fn renew_leases(&mut self, release: Release) -> Result<(), Error> {
        let mut session = self.sessions.take().await?;
        let can_publish = self.problems.connection.borrow().is_none();
        let (queues, before) = (self.worklist.queues(), self.leases.usable());
        let is_busy = |partition| release == Release::Later || queues.has_events_of(partition);
        let lost = self
            .leases
            .renew(&mut session.conn, can_publish, is_busy)
            .await?;
        self.sessions.finish(session).await?;
        self.wake.set_alone(self.leases.is_alone());
        if lost
            .iter()
            .any(|partition| queues.has_events_of(*partition))
        {
            tracing::warn!(?lost, "outbox partitions lost with records in flight");
            self.problems.producer_failed = true;
        }
        let (leases, usable) = (&self.leases, self.leases.usable());
        if usable != before || !lost.is_empty() {
            self.worklist
                .leases_changed(|partition| leases.epoch(partition).is_some());
        }
        self.metrics.leased(usable.len());
        Ok(())
    }

    pub(super) fn renew_every(&self) -> Duration {
        self.options.lease / 5
    }

    /// Recreates the producer after it has failed, or to purge records of lost partitions. The events are
    /// read again.
    pub(super) async fn recreate_producer(&mut self) -> Result<(), Error> {
        self.problems.publish();
        tracing::warn!("recreating Kafka producer");
        self.publisher.rebuild().await?;
        // Purged records are reported immediately. All others within the delivery timeout.
        self.process_all_reports(Instant::now() + self.publisher.delivery_timeout())
            .await;
        self.store_reports().await?;
        self.problems.producer_failed = false;
        Ok(())
    }

    /// Unblocks events that are flagged as blocked without need, measures the backlog, and inspects the tables.
    pub(super) async fn maintain(&mut self) -> Result<(), Error> {
        let (mut session, partitions) = (self.sessions.begin().await?, self.leases.usable());
        let (released, has_flags, next) =
            pending::unblock_first(&mut session.conn, &partitions, &self.inspection.flags_from)
                .await?;
        self.worklist.counted_flags(has_flags);
        self.inspection.flags_from = next;
        if released > 0 {
            self.worklist.read_all();
            tracing::debug!(released, "blocked events released");
        }
        self.metrics
            .backlog(&pending::backlog(&mut session.conn).await?);
        let found = self.inspection.run(&mut session.conn, &partitions).await?;
        self.problems.inspected(found);
        Ok(self.sessions.finish(session).await?)
    }

    /// Queues the newest events of aggregates that a late copy may have followed. Returns whether more may be due.
    pub(super) async fn resend(&mut self) -> Result<bool, Error> {
        let mut session = self.sessions.take().await?;
        let due = Due::find(&mut session.conn, &self.leases.usable()).await?;
        let has_found = due.is_some();
        if let Some(due) = due {
            self.worklist.copies_queued();
            due.settle(&mut session.conn, self.options.keep).await?;
        }
        self.sessions.finish(session).await?;
        Ok(has_found)
    }

    /// Starts the tasks for notifications, the purge, and the check of the broker.
    pub(super) fn start_background_tasks(&self) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        let owner = self.options.owner.clone();
        let wake = self.wake.clone();
        let pool = self.sessions.pool.clone();
        tasks.spawn(wake.clone().send(pool.clone(), owner.clone()));
        tasks.spawn(wake.listen(pool.clone(), owner));
        tasks.spawn(inherit(purge_regularly(pool, self.options.keep)));
        tasks.spawn(check_broker(
            Arc::clone(&self.publisher),
            self.problems.connection.clone(),
        ));
        tasks
    }
}

async fn check_broker(
    publisher: Arc<impl Publisher>,
    connection_error: watch::Sender<Option<String>>,
) {
    loop {
        let error = publisher.reach().await.err();
        connection_error.send_replace(error.map(|error| error.to_string()));
        sleep(CHECK_BROKER_EVERY).await;
    }
}

pub(super) async fn purge_regularly(pool: SidePool, keep: Duration) {
    let mut rounds = Rounds::new("outbox-purge", PURGE_EVERY);
    loop {
        let round = async {
            drop(pool.acquire().await?);
            purge(pool.pool(), keep).await
        };
        if let Some(purged @ 1..) = rounds.run(round).await {
            tracing::info!(purged, "old outbox events deleted");
        }
    }
}
