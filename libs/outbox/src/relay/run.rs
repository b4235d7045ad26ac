//! The relay's loop and its shutdown.

use std::time::Duration;

use futures::FutureExt as _;
use tercet_work::Loop;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::{
    maintenance::Release,
    pace::{GATHER, Pace, STORE_WITHIN},
    reports::Reports,
    state::Relay,
};
use crate::{Error, Publisher, select::Stop, worklist::Poll};

/// The delay after a database error, or when the producer cannot be recreated.
const ERROR_DELAY: Duration = Duration::from_millis(200);
/// Between two renewals while partitions are being released: nothing of theirs is published until then.
const RELEASE_EVERY: Duration = Duration::from_millis(100);
const MAINTAIN_EVERY: Duration = Duration::from_secs(5);
/// In its place, while notes of late copies are due.
const RESEND_EVERY: Duration = Duration::from_millis(500);

impl<P: Publisher> Relay<P> {
    /// The loop of [`run`](Self::run). It closes the relay's pool.
    pub(super) async fn publish_until(&mut self, shutdown: &CancellationToken) {
        self.problems
            .connection
            .send_replace(Some("starting".to_owned()));
        let mut background = self.start_background_tasks();
        let mut pace = Pace::new(self.options.poll_min, self.options.poll_max);
        let health = Loop::new("outbox-relay");
        while !shutdown.is_cancelled() {
            health.begin();
            let usual = self.step_timeout();
            let (usual_end, longer) = (sleep(usual), pace.step_timeout(usual));
            let result = tokio::select! {
                biased;
                result = timeout(longer, self.step(&mut pace)) => result.ok(),
                // A shutdown waits no longer than usual.
                () = shutdown.cancelled().then(|()| usual_end) => None,
            };
            let result = result.unwrap_or_else(|| {
                // Everything that waits for a response is abandoned, with its connection.
                self.sessions.replace();
                background = self.start_background_tasks();
                pace.timed_out();
                Err(Error::unresponsive())
            });
            self.report_error(result.as_ref().err());
            if health.report(result).is_err() {
                self.process_ready_reports();
                tokio::select! {
                    () = shutdown.cancelled() => {}
                    () = sleep(ERROR_DELAY) => {}
                }
                continue;
            }
            self.wait(&mut pace, shutdown).await;
        }
        let stop_within = self.step_timeout() + self.options.drain;
        let stop = async {
            self.drain().await;
            background.shutdown().await;
            self.sessions.idle = None;
            self.sessions.pool.pool().close().await;
        };
        if timeout(stop_within, stop).await.is_err() {
            tracing::warn!("database unresponsive, outbox leases not released");
        }
    }

    /// A statement that takes longer probably waits for a host that is unreachable while the connection is still
    /// open. The kernel would close it after a quarter of an hour.
    fn step_timeout(&self) -> Duration {
        self.options.lease + self.publisher.delivery_timeout()
    }

    /// Does everything that is due, the most urgent first.
    async fn step(&mut self, pace: &mut Pace) -> Result<(), Error> {
        let now = Instant::now();
        let leases = pace.leases_at <= now;
        if leases {
            // Starts the queued sends now: after a slow renewal, their leases might have ended.
            self.process_ready_reports();
        }
        let poll = if pace.read_at <= now {
            Poll::Due
        } else {
            Poll::NotDue
        };
        let reads = self.worklist.would_scan(poll);
        // Before partitions change their owner, and to make room for a read.
        let stores = leases
            || reads
            || self.worklist.queues().needs_refill
            || pace.store_at.is_some_and(|at| at <= now);
        let stored = if stores {
            self.store(if leases { Reports::All } else { Reports::SoFar })
                .await
        } else {
            Ok(())
        };
        // Also if storing failed, for example because of a lock. Without its leases, the relay's events
        // would all be published again.
        if leases {
            self.renew_leases(Release::Now).await?;
            let mut pause = self.renew_every();
            if self.leases.is_releasing() {
                pause = pause.min(RELEASE_EVERY);
            }
            pace.leases_at = now + pause;
        }
        stored?;
        if stores {
            pace.store_at = None;
        }
        if self.problems.producer_failed {
            self.recreate_producer().await?;
        }
        if pace.maintenance_at <= now {
            pace.maintenance_at = now + MAINTAIN_EVERY;
            self.maintain().await?;
            if self.resend().await? {
                pace.maintenance_at = now + RESEND_EVERY;
            }
        }
        if reads {
            self.worklist.read_all_if_due(now);
        }
        let found = self.read(poll).await?;
        if found.scan.is_some() || self.readable().is_empty() {
            pace.has_read(found.events);
        }
        pace.step_ended(
            now.elapsed(),
            found.events,
            matches!(found.scan, Some(Stop::End(_))),
        );
        Ok(())
    }

    async fn wait(&mut self, pace: &mut Pace, shutdown: &CancellationToken) {
        let may_read = !self.readable().is_empty();
        if may_read && self.worklist.would_scan(Poll::NotDue) {
            return; // the records are sent during its statements
        }
        self.process_ready_reports();
        if self.problems.producer_failed || (may_read && self.worklist.is_urgent()) {
            return;
        }
        if self.has_unstored_reports() {
            let store_at = Instant::now()
                + if self.worklist.must_store_soon() {
                    GATHER
                } else {
                    STORE_WITHIN
                };
            pace.store_at = Some(pace.store_at.map_or(store_at, |at| at.min(store_at)));
        }
        let wake = self.wake.clone();
        let next = pace.next(self.worklist.would_scan(Poll::Due).then_some(pace.read_at));
        tokio::select! {
            () = shutdown.cancelled() => {}
            () = self.process_next_report() => self.process_ready_reports(),
            () = wake.notified() => {
                if self.send_committed() {
                    pace.committed();
                }
            }
            () = wake.partitions_released() => pace.claim_and_read_now(),
            () = sleep_until(next) => {}
        }
    }

    /// Publishes committed events until there are none, or for as long as `drain` allows. Leaves nothing in
    /// flight.
    async fn drain(&mut self) {
        let deadline = Instant::now() + self.options.drain;
        if let Err(error) = self.give_up_share().await {
            self.report_error(Some(&error));
        }
        self.worklist.read_all();
        loop {
            let found = match self.read(Poll::Due).await {
                Ok(found) => found.events + self.in_flight.len(),
                Err(error) => {
                    self.report_error(Some(&error));
                    0
                }
            };
            let all_reported = self.process_all_reports(deadline).await;
            if let Err(error) = self.store_reports().await {
                self.report_error(Some(&error));
            }
            let is_done =
                found == 0 && (!self.worklist.is_unfinished() || self.readable().is_empty());
            if is_done || !all_reported || Instant::now() >= deadline {
                break;
            }
        }
        if !self.process_all_reports(Instant::now()).await {
            self.problems.producer_failed = true;
            if let Err(error) = self.recreate_producer().await {
                self.report_error(Some(&error));
            }
        }
        if let Err(error) = self.release_leases().await {
            self.report_error(Some(&error));
        }
    }

    async fn give_up_share(&mut self) -> Result<(), Error> {
        if self.leases.is_alone() {
            return Ok(());
        }
        let mut session = self.sessions.take().await?;
        self.leases.give_up_share(&mut session.conn).await?;
        Ok(self.sessions.finish(session).await?)
    }

    async fn release_leases(&mut self) -> Result<(), Error> {
        let mut session = self.sessions.take().await?;
        self.leases.release_all(&mut session.conn).await
    }

    fn report_error(&mut self, error: Option<&Error>) {
        if error.is_some() {
            self.worklist.interrupted();
        }
        self.problems.step_ended(error);
    }
}
