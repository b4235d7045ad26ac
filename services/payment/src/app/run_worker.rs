//! The worker's loop: payments from this process's handlers, and payments that are due in the table,
//! including those of a process that died.

use std::{future::ready, time::Duration};

use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_service_kit::owned;
use tercet_telemetry::metrics::definitions::{
    PAYMENT_DISPUTES_OPEN, PAYMENT_OUTCOME_UNKNOWN_OLDEST, PAYMENT_REFUNDS_FAILED,
};
use tokio::{
    task::{JoinError, JoinSet},
    time::{MissedTickBehavior, interval},
};
use tokio_util::sync::CancellationToken;

use super::{
    Error, Worker,
    backlog::{Backlog, CLAIM_MAX},
    worker_queue::{Leased, QueueReceiver},
};
use crate::{
    gateway::Gateway,
    store::payments::{self, Record},
};

/// Payments in progress at the same time. Most only wait for the processor, and those that hang must not block
/// the others.
const TASKS_MAX: usize = 256;
const POLL: Duration = Duration::from_millis(250);
const MEASURE: Duration = Duration::from_secs(10);

impl<G: Gateway> Worker<G> {
    /// Claims payments that are due, advances them, and returns their number: one pass of
    /// [`run`](Self::run), for tests and tools.
    pub async fn advance_due(&self) -> Result<usize, Error> {
        let claimed = self.claim(CLAIM_MAX).await?;
        let count = claimed.len();
        for record in claimed {
            self.advance(record).await;
        }
        Ok(count)
    }

    /// Runs until `shutdown`, then finishes the payments in progress.
    pub async fn run(self, mut queue: QueueReceiver, shutdown: CancellationToken) {
        let (mut tasks, mut backlog) = (JoinSet::new(), Backlog::default());
        let mut poll = interval(POLL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut measure = interval(MEASURE);
        measure.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let room = TASKS_MAX.saturating_sub(tasks.len());
            let has_room = room > 0;
            // Payments in the table are older than those in the queue, so they come first.
            tokio::select! {
                biased;
                () = shutdown.cancelled() => break,
                Some(finished) = tasks.join_next() => backlog.finished(has_result(finished)),
                () = ready(()), if backlog.is_claim_due(room) => self.start_due(&mut tasks, &mut backlog).await,
                _ = poll.tick(), if has_room => {
                    self.start_due(&mut tasks, &mut backlog).await;
                    poll.reset(); // after a slow claim, the queue has its turn
                }
                Some(leased) = queue.payments.recv(), if has_room => self.start(&mut tasks, leased),
                () = queue.wake.notified(), if has_room => self.start_due(&mut tasks, &mut backlog).await,
                _ = measure.tick() => self.measure().await,
            }
        }
        while let Ok(leased) = queue.payments.try_recv() {
            self.start(&mut tasks, leased);
        }
        // The gateway's timeout limits this wait.
        while let Some(finished) = tasks.join_next().await {
            has_result(finished);
        }
    }

    /// Skips a payment that has waited too long: another worker may have claimed it, or will.
    fn start(&self, tasks: &mut JoinSet<bool>, leased: Leased) {
        if leased.since.elapsed() < self.app.inner.lease.length / 2 {
            self.spawn(tasks, leased.record);
        }
    }

    fn spawn(&self, tasks: &mut JoinSet<bool>, record: Record) {
        let worker = self.clone();
        tasks.spawn(async move { worker.advance(record).await });
    }

    async fn start_due(&self, tasks: &mut JoinSet<bool>, backlog: &mut Backlog) {
        let limit = TASKS_MAX.saturating_sub(tasks.len()).min(CLAIM_MAX);
        let claimed = self.claim(limit).await.unwrap_or_else(|error| {
            tracing::warn!(error = chain(&error), "cannot claim payments, will retry");
            Vec::new()
        });
        backlog.claimed(claimed.len(), limit);
        for record in claimed {
            self.spawn(tasks, record);
        }
    }

    async fn claim(&self, limit: usize) -> Result<Vec<Record>, Error> {
        let app = self.app.clone();
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            let claim = payments::claim_due(&mut conn, &app.inner.lease, limit);
            Ok(durable("payment.claim", claim).await?)
        })
        .await?
    }

    async fn measure(&self) {
        let app = self.app.clone();
        let measured = owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            Ok(payments::measure(&mut conn).await?)
        });
        match measured.await.unwrap_or_else(|error| Err(error.into())) {
            Ok((unknown_seconds, failed_refunds, open_disputes)) => {
                PAYMENT_OUTCOME_UNKNOWN_OLDEST.record(unknown_seconds, &[]);
                PAYMENT_REFUNDS_FAILED.record(failed_refunds, &[]);
                PAYMENT_DISPUTES_OPEN.record(open_disputes, &[]);
            }
            Err::<_, Error>(error) => {
                tracing::debug!(error = chain(&error), "cannot measure the payments");
            }
        }
    }
}

/// Logs a panic.
fn has_result(finished: Result<bool, JoinError>) -> bool {
    finished.unwrap_or_else(|error| {
        tracing::error!(%error, "payment task panicked, the payment will be claimed again");
        false
    })
}
