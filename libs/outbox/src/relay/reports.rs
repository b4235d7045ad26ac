//! Records in flight, and their delivery reports.

use std::{pin::pin, sync::Arc};

use futures::{FutureExt, StreamExt};
use tercet_crash_point::around;
use tokio::time::{Instant, timeout_at};

use super::{
    link::is_slow,
    state::{Relay, Report},
};
use crate::{
    Error, PublishError, Publisher,
    pending::{self, Failure},
    row::Row,
    spans::{self, Batch},
    worklist::Sent,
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
        let sent = Sent::from(&row);
        if self.problems.producer_failed || !self.leases.may_queue(row.partition) {
            return self.worklist.failed(&sent, None);
        }
        let (partition, attempts) = (row.partition, row.attempts);
        // It would only take the room of other topics until its timeout. So it waits with the retries instead.
        if !sent.is_retry
            && self.worklist.is_link_half_full()
            && let Some(error) = self.link.error_of(&row.topic)
        {
            return self.fail(&sent, partition, attempts, &error.clone());
        }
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

                Report {
                    sent,
                    partition,
                    attempts,
                    topic,
                    queued_at,
                    took: queued_at.elapsed(),
                    result,
                }
            }
            .boxed(),
        );
    }

    /// Processes a delivery report. If the event was acknowledged, sends the next one of its aggregate.
    pub(super) fn process_report(&mut self, report: Report) {
        let sent = report.sent;
        // The row of a failed event stays pending, and shows that failure to the relay that publishes it.
        let may_be_late = sent.is_retry || self.worklist.queues().ends_with_a_copy(&sent.aggregate);
        if (may_be_late && report.result.is_ok()) || self.leases.has_ended(report.partition) {
            self.notes.add(report.partition, sent.id);
        }
        let kind = report.result.as_ref().err().map(PublishError::kind);
        let is_slow = is_slow(report.took, self.publisher.delivery_timeout());
        if let Some(is_congested) =
            self.link
                .reported(&report.topic, report.queued_at, is_slow, &report.result)
        {
            self.worklist.measured_link(&sent, is_congested);
        }
        self.metrics
            .reported(report.topic, report.took.as_secs_f64(), kind);
        let Err(error) = report.result else {
            if sent.is_retry {
                self.inspection.retry_succeeded();
            }
            if let Some(next) = self.worklist.acknowledged(&sent) {
                self.send(next, &mut None);
            }
            return;
        };
        self.fail(&sent, report.partition, report.attempts, &error);
    }

    fn fail(&mut self, sent: &Sent, partition: i16, attempts: i32, error: &PublishError) {
        tracing::debug!(outbox.id = sent.id, %error, "event not acknowledged");
        let counted = matches!(error, PublishError::Refused(_));
        let delay = if counted {
            let attempt = u32::try_from(attempts).unwrap_or_default() + 1;
            self.options.backoff(attempt, rand::random())
        } else {
            self.problems.broker_unavailable(error);
            self.options.backoff_unavailable
        };
        let error = error.to_string().replace('\0', " ");
        let failure = self.leases.epoch(partition).map(|epoch| Failure {
            id: sent.id,
            epoch,
            counted,
            delay,
            error: error.chars().take(ERROR_TEXT_MAX).collect(),
        });
        self.worklist.failed(sent, failure);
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
        !self.worklist.published().is_empty() || !self.worklist.failures().is_empty()
    }

    /// Stores the results of reports. After an error they are kept, and stored with the next ones.
    pub(super) async fn store_reports(&mut self) -> Result<(), Error> {
        self.store(Reports::All).await
    }

    pub(super) async fn store(&mut self, reports: Reports) -> Result<(), Error> {
        if !self.notes.is_empty() {
            let mut session = self.sessions.begin().await?;
            self.notes.store(&mut session.conn).await?;
            self.sessions.finish(session).await?;
        }
        if !self.worklist.published().is_empty() {
            self.problems.broker_available();
            let mut session = self.sessions.begin().await?;
            let published = self.worklist.published().to_vec();
            let store =
                pending::set_published(&mut session.conn, &published, self.worklist.has_flags());
            let unblocked = match reports {
                Reports::All => store.await?,
                Reports::SoFar => self.while_sending(store).await?,
            };
            self.sessions.finish(session).await?;
            self.worklist.stored_published(published.len(), unblocked);
        }
        let failures = self.worklist.failures();
        if !failures.is_empty() {
            let mut session = self.sessions.begin().await?;
            let (owner, attempts_max) = (&self.options.owner, self.options.attempts_max);
            let quarantined =
                pending::set_failed(&mut session.conn, owner, attempts_max, failures).await?;
            self.sessions.finish(session).await?;
            for (id, event_id) in quarantined {
                let failure = failures.iter().find(|failure| failure.id == id);
                let error = failure.map_or("", |failure| failure.error.as_str());
                tracing::error!(
                    tercet.message.id = %event_id,
                    error,
                    "event quarantined, later events of its aggregate wait for an operator"
                );
            }
            self.worklist.stored_failures(Instant::now());
        }
        Ok(())
    }
}
