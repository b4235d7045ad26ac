//! The relay's loop and its shutdown.

use std::time::Duration;

use tercet_error_chain::chain;
use tercet_work::Loop;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::{
    pace::{GATHER, Pace, STORE_WITHIN},
    reports::Reports,
    state::Relay,
};
use crate::{Error, Publisher, pool};

/// The delay after a database error, or when the producer cannot be recreated.
const ERROR_DELAY: Duration = Duration::from_millis(200);
/// Between two renewals while partitions are being released: nothing of theirs is published until then.
const RELEASE_EVERY: Duration = Duration::from_millis(100);
const MAINTAIN_EVERY: Duration = Duration::from_secs(5);

impl<P: Publisher> Relay<P> {
    /// The loop of [`run`](Self::run). It closes the relay's pool.
    pub(super) async fn publish_until(&mut self, shutdown: &CancellationToken) {
        self.connection_error
            .send_replace(Some("starting".to_owned()));
        let mut background = self.start_background_tasks();
        let mut pace = Pace::new(self.options.poll_min, self.options.poll_max);
        let health = Loop::new("outbox-relay");
        while !shutdown.is_cancelled() {
            let step = timeout(self.step_timeout(), self.step(&mut pace));
            let result = if let Ok(result) = step.await {
                result
            } else {
                // Everything that waits for a response is abandoned, with its connection.
                self.pool = pool::fresh(&self.pool);
                self.session = None;
                background = self.start_background_tasks();
                Err(Error::unresponsive())
            };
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
            self.session = None;
            self.pool.close().await;
        };
        if timeout(stop_within, stop).await.is_err() {
            tracing::warn!("database unresponsive, outbox leases not released");
        }
    }

    /// After this time the leases have expired. A statement that takes longer waits for a host that is
    /// unreachable while the connection is still open. The kernel would close it after a quarter of an
    /// hour.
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
        let reads = self.read_at(pace).is_some_and(|at| at <= now);
        // Before partitions change their owner, and to make room for a read.
        let stores = leases
            || reads
            || self.queues.needs_refill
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
            self.renew_leases().await?;
            let mut pause = self.options.lease / 5;
            if self.leases.is_releasing() {
                pause = pause.min(RELEASE_EVERY);
            }
            pace.leases_at = now + pause;
        }
        stored?;
        if stores {
            pace.store_at = None;
        }
        if self.producer_failed {
            self.recreate_producer().await?;
        }
        if pace.maintenance_at <= now {
            pace.maintenance_at = now + MAINTAIN_EVERY;
            self.maintain().await?;
        }
        self.follow().await?;
        let limit = self.room().min(self.options.in_flight_max.div_ceil(2));
        if reads && limit > 0 {
            let found = self.scan(limit).await?;
            pace.has_read(found, found >= limit);
        }
        if stores || self.in_flight.is_empty() {
            self.mark_blocked().await?;
        }
        Ok(())
    }

    /// When the next scan is due. A backlog is read into one half of the relay while the other half is sent.
    fn read_at(&self, pace: &Pace) -> Option<Instant> {
        let (queued, max) = (self.queues.len(), self.options.in_flight_max);
        let is_urgent = self.unfinished_scan.is_some() || (pace.has_more && queued <= max / 2);
        (queued < max).then_some(if is_urgent {
            pace.found_at
        } else {
            pace.read_at
        })
    }

    async fn wait(&mut self, pace: &mut Pace, shutdown: &CancellationToken) {
        if pace.has_more && self.read_at(pace).is_some_and(|at| at <= Instant::now()) {
            return; // the records are sent during its statements
        }
        self.process_ready_reports();
        let can_mark = self.in_flight.is_empty() && !self.blocked.is_empty();
        if self.producer_failed || self.queues.needs_refill || can_mark {
            return;
        }
        if self.has_unstored_reports() {
            let is_urgent =
                !self.failures.is_empty() || (!pace.has_more && self.published.len() > self.room());
            let store_at = Instant::now() + if is_urgent { GATHER } else { STORE_WITHIN };
            pace.store_at = Some(pace.store_at.map_or(store_at, |at| at.min(store_at)));
        }
        let wake = self.wake.clone();
        let next = pace.next(self.read_at(pace));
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
        self.scan_start.read_all();
        loop {
            let found = match self.read().await {
                Ok(found) => found,
                Err(error) => {
                    self.report_error(Some(&error));
                    0
                }
            };
            let all_reported = self.process_all_reports(deadline).await;
            if let Err(error) = self.store_reports().await {
                self.report_error(Some(&error));
            }
            let is_done = found == 0 && self.unblocked.is_empty() && self.unfinished_scan.is_none();
            if is_done || !all_reported || Instant::now() >= deadline {
                break;
            }
        }
        if !self.process_all_reports(Instant::now()).await {
            self.producer_failed = true;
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
        let mut session = self.session().await?;
        self.leases.give_up_share(&mut session).await?;
        self.session = Some(session);
        Ok(())
    }

    async fn release_leases(&mut self) -> Result<(), Error> {
        let mut session = self.session().await?;
        self.leases.release_all(&mut session).await
    }

    /// Publishes the relay's health. Logs an error once, not for each attempt.
    fn report_error(&mut self, error: Option<&Error>) {
        let text = error.map(|error| chain(error));
        if let Some(text) = &text
            && self.database_error.as_ref() != Some(text)
        {
            tracing::warn!(error = text, "outbox relay failed, retrying");
        }
        self.database_error = text;
        self.publish_health();
    }
}
