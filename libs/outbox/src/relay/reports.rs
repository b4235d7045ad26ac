//! Records in flight, and their delivery reports.

use std::{pin::pin, sync::Arc};

use futures::{FutureExt, StreamExt};
use tercet_crash_point::around;
use tokio::time::{Instant, timeout_at};

use super::state::{Relay, Report};
use crate::{
    Error, PublishError, Publisher,
    pending::{self, Failure},
    row::Row,
    spans::{self, Batch},
};

const ERROR_TEXT_MAX: usize = 500;

/// Which of the processed reports are stored.
#[derive(Clone, Copy)]
pub(super) enum Reports {
    /// No other is processed meanwhile, so none is left.
    All,
    /// Sending continues meanwhile.
    SoFar,
}

impl<P: Publisher> Relay<P> {
    /// Queues a record, if its partition's lease lasts until the delivery report.
    pub(super) fn send(&mut self, row: Row, batch: &mut Option<Batch>) {
        if self.producer_failed || !self.leases.may_queue(row.partition) {
            self.scan_start.reread(row.id);
            self.queues.remove(&row.aggregate());
            return;
        }
        let id = row.id;
        let partition = row.partition;
        let attempts = row.attempts;
        let is_retry = row.is_retry;
        if is_retry {
            self.retries.sent();
        }
        let aggregate = row.aggregate();
        let span = self.spans.add(batch, &row);
        let record = row.into_record(&self.options);
        let topic = record.topic.clone();
        let publisher = Arc::clone(&self.publisher);
        let queued_at = Instant::now();
        self.in_flight.push(
            async move {
                let result = around("outbox.publish", publisher.publish(record)).await;
                if let Err(error) = &result {
                    spans::set_failed(&span, error);
                }
                drop(span);
                let seconds = queued_at.elapsed().as_secs_f64();
                Report {
                    id,
                    partition,
                    attempts,
                    is_retry,
                    aggregate,
                    topic,
                    seconds,
                    result,
                }
            }
            .boxed(),
        );
    }

    /// Processes a delivery report. If the event was acknowledged, sends the next one of its aggregate.
    pub(super) fn process_report(&mut self, report: Report) {
        if report.is_retry {
            self.retries.reported();
        }
        let kind = report.result.as_ref().err().map(PublishError::kind);
        self.metrics.reported(report.topic, report.seconds, kind);
        let error = match report.result {
            Ok(()) => {
                self.published.push(report.id);
                if report.is_retry {
                    // Other failed events may succeed now, too, and there is room for one more.
                    self.scan_start.read_all();
                    self.wake.notify_local();
                }
                if let Some(next) = self.queues.acknowledged(&report.aggregate) {
                    self.send(next, &mut None);
                }
                return;
            }
            Err(error) => error,
        };
        self.queues.remove(&report.aggregate);
        tracing::debug!(outbox.id = report.id, %error, "event not acknowledged");
        let counted = matches!(error, PublishError::Refused(_));
        if !counted {
            if self.unavailable.is_due() {
                tracing::warn!(%error, "event not acknowledged, will retry");
            }
            self.broker_error = Some((error.to_string(), Instant::now()));
        }
        self.producer_failed |= matches!(error, PublishError::Fatal(_));
        if let Some(epoch) = self.leases.epoch(report.partition) {
            let attempt = u32::try_from(report.attempts).unwrap_or_default() + 1;
            self.failures.push(Failure {
                id: report.id,
                epoch,
                counted,
                delay: if counted {
                    self.options.backoff(attempt, rand::random())
                } else {
                    self.options.backoff_unavailable
                },
                error: error
                    .to_string()
                    .replace('\0', " ")
                    .chars()
                    .take(ERROR_TEXT_MAX)
                    .collect(),
            });
        }
    }

    /// Processes the reports that have arrived.
    pub(super) fn process_ready_reports(&mut self) {
        while let Some(Some(report)) = self.in_flight.next().now_or_never() {
            self.process_report(report);
        }
    }

    /// Waits for one report. Never returns if nothing is in flight.
    pub(super) async fn process_next_report(&mut self) {
        match self.in_flight.next().await {
            Some(report) => self.process_report(report),
            None => std::future::pending().await,
        }
    }

    /// Awaits a statement, and processes reports meanwhile, so that the database and the broker work at the same time.
    pub(super) async fn while_sending<T>(&mut self, statement: impl Future<Output = T>) -> T {
        let mut statement = pin!(statement);
        loop {
            tokio::select! {
                biased;
                result = &mut statement => return result,
                () = self.process_next_report() => self.process_ready_reports(),
            }
        }
    }

    /// Waits until nothing is in flight, or until `deadline`. Returns whether nothing is.
    pub(super) async fn process_all_reports(&mut self, deadline: Instant) -> bool {
        while !self.in_flight.is_empty() {
            match timeout_at(deadline, self.in_flight.next()).await {
                Ok(Some(report)) => self.process_report(report),
                Ok(None) => break,
                Err(_) => return false,
            }
        }
        true
    }

    pub(super) fn has_unstored_reports(&self) -> bool {
        !self.published.is_empty() || !self.failures.is_empty()
    }

    /// Stores the results of reports. After an error they are kept, and stored with the next ones.
    pub(super) async fn store_reports(&mut self) -> Result<(), Error> {
        self.store(Reports::All).await
    }

    pub(super) async fn store(&mut self, reports: Reports) -> Result<(), Error> {
        if !self.has_unstored_reports() {
            return Ok(());
        }
        let mut session = self.session().await?;
        if !self.published.is_empty() {
            self.queues.needs_refill = false;
            self.broker_error = None;
            let published = self.published.clone();
            let mark = pending::mark_published(&mut session, &published, self.has_marks);
            let unblocked = match reports {
                Reports::All => mark.await?,
                Reports::SoFar => self.while_sending(mark).await?,
            };
            // Left over if an error came between the last store and its refill.
            for left in std::mem::replace(&mut self.unblocked, unblocked) {
                self.scan_start.reread(left.id);
            }
            self.published.drain(..published.len());
        }
        if !self.failures.is_empty() {
            let owner = &self.options.owner;
            let attempts_max = self.options.attempts_max;
            let quarantined =
                pending::mark_failed(&mut session, owner, attempts_max, &self.failures).await?;
            for (id, event_id) in quarantined {
                let failure = self.failures.iter().find(|failure| failure.id == id);
                let error = failure.map_or("", |failure| failure.error.as_str());
                tracing::error!(
                    tercet.message.id = %event_id,
                    error,
                    "event quarantined, later events of its aggregate wait for an operator"
                );
            }
            if let Some(delay) = self.failures.iter().map(|failure| failure.delay).min() {
                self.scan_start.retry_at(Instant::now() + delay);
            }
            self.failures.clear();
        }
        self.session = Some(session);
        Ok(())
    }
}
