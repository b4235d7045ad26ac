//! Work beside publishing: leases, blocked events, a failed producer, metrics, and the purge.

use std::{sync::Arc, time::Duration};

use sqlx::PgPool;
use tercet_error_chain::chain;
use tercet_work::{Loop, inherit};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};

use super::state::Relay;
use crate::{Error, Publisher, pending, pool, purge};

/// How often the connection to the broker is checked.
const CHECK_BROKER_EVERY: Duration = Duration::from_secs(1);
const PURGE_EVERY: Duration = Duration::from_mins(10);

impl<P: Publisher> Relay<P> {
    /// Renews, shares and claims partitions. If a partition was lost while a record of it is in flight, the
    /// producer is recreated, which purges the record. The partition's new owner sends it.
    pub(super) async fn renew_leases(&mut self) -> Result<(), Error> {
        pool::follow(&self.pool, &self.service_pool);
        let mut session = self.session().await?;
        let can_publish = self.connection_error.borrow().is_none();
        let (queues, before) = (&self.queues, self.leases.usable());
        let lost = self
            .leases
            .renew(&mut session, can_publish, |partition| {
                queues.has_events_of(partition)
            })
            .await?;
        self.session = Some(session);
        self.has_marks |= self.leases.usable() != before; // those of a former owner
        self.wake.set_alone(self.leases.is_alone());
        if lost
            .iter()
            .any(|partition| self.queues.has_events_of(*partition))
        {
            tracing::warn!(?lost, "outbox partitions lost with records in flight");
            self.producer_failed = true;
        }
        let leases = &self.leases;
        self.queues
            .retain_partitions(|partition| leases.epoch(partition).is_some());
        self.metrics.leased(self.leases.usable().len());
        Ok(())
    }

    /// Recreates the producer after it has failed, or to purge records of lost partitions. The events are
    /// read again.
    pub(super) async fn recreate_producer(&mut self) -> Result<(), Error> {
        self.publish_health();
        tracing::warn!("recreating Kafka producer");
        self.publisher.rebuild().await?;
        // Purged records are reported immediately. All others within the delivery timeout.
        self.process_all_reports(Instant::now() + self.publisher.delivery_timeout())
            .await;
        self.store_reports().await?;
        self.producer_failed = false;
        Ok(())
    }

    /// Unblocks events that are marked as blocked without need, and measures the backlog.
    pub(super) async fn maintain(&mut self) -> Result<(), Error> {
        let mut session = self.session().await?;
        let (released, has_marks, next) =
            pending::unblock_first(&mut session, &self.leases.usable(), &self.check_from).await?;
        (self.has_marks, self.check_from) = (has_marks, next);
        if released > 0 {
            self.scan_start.read_all();
            tracing::debug!(released, "blocked events released");
        }
        self.metrics.backlog(&pending::backlog(&mut session).await?);
        self.session = Some(session);
        Ok(())
    }

    /// Starts the tasks for notifications, the purge, and the check of the broker.
    pub(super) fn start_background_tasks(&self) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        let owner = self.options.owner.clone();
        let wake = self.wake.clone();
        let pool = self.pool.clone();
        tasks.spawn(wake.clone().send(pool.clone(), owner.clone()));
        tasks.spawn(wake.listen(pool.clone(), owner));
        tasks.spawn(inherit(purge_regularly(pool, self.options.keep)));
        tasks.spawn(check_broker(
            Arc::clone(&self.publisher),
            self.connection_error.clone(),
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

pub(super) async fn purge_regularly(pool: PgPool, keep: Duration) {
    let health = Loop::new("outbox-purge");
    loop {
        match health.report(purge(&pool, keep).await) {
            Ok(0) => {}
            Ok(purged) => tracing::info!(purged, "old outbox events deleted"),
            Err(error) => {
                tracing::warn!(error = chain(&error), "deleting old outbox events failed");
            }
        }
        sleep(health.pause(PURGE_EVERY)).await;
    }
}
