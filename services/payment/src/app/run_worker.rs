//! The worker's loop, which finds the open payments and advances each in a task of its own.
//!
//! A new payment should not wait for a poll, and no payment may depend on the process that accepted it. So there are
//! two sources:
//!
//! 1. The queue in memory has the payments that this process's handlers have just leased. It is only a shortcut, and
//!    a crash may lose it.
//! 2. The table has every open payment. The loop regularly claims those that are due and not leased: retries, and the
//!    payments of a process that died.
//!
//! While the processor limits the rate of calls, a new payment gives up its lease and waits in the table, so that it
//! does not overtake older ones. At shutdown the loop stops claiming, and finishes the payments that it has.

use std::{future::ready, iter, time::Duration};

use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_service_kit::{
    owned,
    work::{Loop, inherit},
};
use tercet_statements::acquire;
use tercet_telemetry::metrics::definitions::{
    PAYMENT_DISPUTES_OPEN, PAYMENT_HOLDS, PAYMENT_OUTCOME_UNKNOWN_OLDEST,
    PAYMENT_REFUND_PENDING_OLDEST, PAYMENT_REFUNDS_FAILED,
};
use tokio::{
    task::{JoinError, JoinSet},
    time::{MissedTickBehavior, interval},
};
use tokio_util::sync::CancellationToken;

use super::{
    Error, Worker,
    backlog::{Backlog, CLAIM_MAX},
    permits::Permits,
    worker_queue::{Leased, QueueReceiver},
};
use crate::{
    gateway::{Gateway, Intervals},
    store::{
        holds,
        payments::{self, Phase, Record},
    },
};

/// Payments in progress at the same time. Most only wait for the processor, and those that hang must not block
/// the others.
const TASKS_MAX: usize = 256;
const POLL: Duration = Duration::from_millis(300);
const MEASURE: Duration = Duration::from_secs(10);

/// The payments in progress.
#[derive(Debug, Default)]
struct Tasks {
    running: JoinSet<bool>,
    permits: Permits,
}

impl Tasks {
    fn room(&self) -> usize {
        TASKS_MAX.saturating_sub(self.running.len())
    }
}

/// Taking claims and giving them back share a crash point: a crash leaves a payment either due or leased.
enum ClaimChange {
    TakeDue { phase: Option<Phase>, limit: i64 },
    GiveBack(Vec<Record>),
}

impl<G: Gateway> Worker<G> {
    /// Claims payments that are due, advances them, and returns their number: one pass of
    /// [`run`](Self::run), for tests.
    #[cfg(test)]
    pub(crate) async fn advance_due(&self) -> Result<usize, Error> {
        let claimed = self.claim(None, CLAIM_MAX).await?;
        let count = claimed.len();
        for record in claimed {
            self.advance(record).await;
        }
        Ok(count)
    }

    /// Runs until `shutdown`, then finishes the payments in progress.
    pub(crate) async fn run(self, mut queue: QueueReceiver, shutdown: CancellationToken) {
        let claims = Loop::new("payment-claim");
        let measurements = Loop::new("payment-measure");
        let mut tasks = Tasks::default();
        let mut backlog = Backlog::default();
        let mut poll = interval(POLL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut measure = interval(MEASURE);
        measure.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let room = tasks.room();
            let has_room = room > 0;
            // Payments in the table are older than those in the queue, so they come first.
            tokio::select! {
                biased;
                () = shutdown.cancelled() => break,
                Some(finished) = tasks.running.join_next() => backlog.finished(has_result(finished)),
                () = ready(()), if backlog.is_claim_due(room) => self.start_due(&mut tasks, &mut backlog, &claims).await,
                _ = poll.tick(), if has_room => {
                    self.start_due(&mut tasks, &mut backlog, &claims).await;
                    poll.reset(); // after a slow claim, the queue has its turn
                }
                Some(first) = queue.payments.recv(), if has_room => {
                    let others = iter::from_fn(|| queue.payments.try_recv().ok());
                    self.start(&mut tasks, iter::once(first).chain(others).take(room).collect()).await;
                }
                () = queue.wake.notified(), if has_room => self.start_due(&mut tasks, &mut backlog, &claims).await,
                _ = measure.tick() => self.measure(&measurements).await,
            }
        }
        let rest = iter::from_fn(|| queue.payments.try_recv().ok()).collect();
        self.start(&mut tasks, rest).await;
        // The gateway's pace and timeout limit this wait.
        while let Some(finished) = tasks.running.join_next().await {
            has_result(finished);
        }
    }

    /// Skips a payment that has waited too long: another worker may have claimed it, or will.
    async fn start(&self, tasks: &mut Tasks, queued: Vec<Leased>) {
        let mut paced = Vec::new();
        for Leased { record, since } in queued {
            let free = (tasks.permits).free(Phase::of(&record), self.gateway.intervals());
            // Also with free permits: older payments may wait in the table.
            if free.is_some() && record.attempts == 1 {
                paced.push(record);
            } else if since.elapsed() < self.app.inner.lease.length / 2 {
                self.spawn(tasks, record);
            }
        }
        if !paced.is_empty() {
            self.release(paced).await;
        }
    }

    fn spawn(&self, tasks: &mut Tasks, record: Record) {
        let worker = self.clone();
        let permit = tasks.permits.take(Phase::of(&record));
        tasks.running.spawn(inherit(async move {
            let has_result = worker.advance(record).await;
            drop(permit);
            has_result
        }));
    }

    async fn start_due(&self, tasks: &mut Tasks, backlog: &mut Backlog, health: &Loop) {
        let intervals = self.gateway.intervals();
        let phases: &[_] = if intervals == Intervals::default() {
            &[None]
        } else {
            &[Some(Phase::Refund), Some(Phase::Charge)]
        };
        let limit = tasks.room().min(CLAIM_MAX);
        let mut found = 0;
        for &phase in phases {
            let free = phase.and_then(|phase| tasks.permits.free(phase, intervals));
            // Half is left for charges, if refunds alone could take all.
            let share = if phase == Some(Phase::Refund) {
                limit.div_ceil(2)
            } else {
                limit - found
            };
            let wanted = free.unwrap_or(share).min(share);
            if wanted == 0 {
                continue;
            }
            let claimed = health.round(self.claim(phase, wanted)).await;
            let claimed = claimed.unwrap_or_else(|error| {
                tracing::warn!(error = chain(&error), "cannot claim payments, will retry");
                Vec::new()
            });
            found += claimed.len();
            for record in claimed {
                self.spawn(tasks, record);
            }
        }
        backlog.claimed(found, limit);
    }

    async fn claim(&self, phase: Option<Phase>, limit: usize) -> Result<Vec<Record>, Error> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        self.change_claims(ClaimChange::TakeDue { phase, limit })
            .await
    }

    /// Returns the payments that were claimed.
    async fn change_claims(&self, change: ClaimChange) -> Result<Vec<Record>, Error> {
        let app = self.app.clone();
        owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            let lease = &app.inner.lease;
            let statement = async {
                match change {
                    ClaimChange::TakeDue { phase, limit } => {
                        payments::claim_due(&mut conn, lease, phase, limit).await
                    }
                    ClaimChange::GiveBack(records) => {
                        let released = payments::release_first_claims(&mut conn, &records, lease);
                        released.await.map(|()| Vec::new())
                    }
                }
            };
            Ok(durable("payment.claim", statement).await?)
        })
        .await?
    }

    /// Leaves payments in the table until they have a permit. One statement, so that no lease ends while it waits.
    async fn release(&self, records: Vec<Record>) {
        if let Err(error) = self.change_claims(ClaimChange::GiveBack(records)).await {
            tracing::warn!(
                error = chain(&error),
                "payments not released, they wait for their leases to expire"
            );
        }
    }

    async fn measure(&self, health: &Loop) {
        let app = self.app.clone();
        let measured = owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            for (stage, count) in holds::count(&mut conn).await? {
                PAYMENT_HOLDS.record(count, &[("stage", &stage)]);
            }
            Ok(payments::measure(&mut conn).await?)
        });
        match health.round(async { measured.await? }).await {
            Ok((unknown_seconds, failed_refunds, open_disputes, pending_seconds)) => {
                PAYMENT_OUTCOME_UNKNOWN_OLDEST.record(unknown_seconds, &[]);
                PAYMENT_REFUNDS_FAILED.record(failed_refunds, &[]);
                PAYMENT_DISPUTES_OPEN.record(open_disputes, &[]);
                PAYMENT_REFUND_PENDING_OLDEST.record(pending_seconds, &[]);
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
