//! The delays between attempts.

use std::{convert::Infallible, future::pending, time::Duration};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use tercet_work::Loop;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{metrics::Metrics, options::ConsumerOptions};
use crate::Envelope;

const WORK: &str = "inbox-message";
const SLOW_AFTER: Duration = Duration::from_secs(5);

/// Never ends.
pub(crate) fn delays(options: &ConsumerOptions) -> impl Iterator<Item = Duration> + use<> {
    ExponentialBuilder::new()
        .with_min_delay(options.backoff_first.min(options.backoff_max))
        .with_max_delay(options.backoff_max)
        .without_max_times()
        .build()
}

/// Shows an operation in the service's health from its first failure until this is dropped. So one that succeeds
/// takes no lock, and cannot hide another that keeps failing.
#[derive(Default)]
pub(crate) struct Retrying(Option<Loop>);

impl Retrying {
    pub(crate) fn failed(&mut self, cause: &str) {
        let health = self.0.get_or_insert_with(|| Loop::new(WORK));
        health.failed(cause);
    }
}

/// Runs beside a handler, and shows it in the service's health once it is slow. A fast one never touches the board.
pub(crate) async fn report_if_slow() -> Infallible {
    sleep(SLOW_AFTER).await;
    let health = Loop::new(WORK);
    health.begin();
    pending().await
}

/// The failed attempts of one message. While there are any, it counts as one that blocks its partition.
pub(crate) struct Failures<'a> {
    metrics: &'a Metrics,
    envelope: &'a Envelope,
    count: u32,
    retrying: Retrying,
}

impl<'a> Failures<'a> {
    pub(crate) fn new(metrics: &'a Metrics, envelope: &'a Envelope) -> Self {
        Self {
            metrics,
            envelope,
            count: 0,
            retrying: Retrying::default(),
        }
    }

    pub(crate) fn add(&mut self, reason: &str) {
        self.count += 1;
        self.retrying.failed(reason);
        self.metrics.failed();
        if self.count == 1 {
            self.metrics.blocked(1);
        }
        // At 1, 2, 4, 8 …: an outage of an hour is a dozen lines.
        if self.count.is_power_of_two() {
            tracing::warn!(
                tercet.message.id = self.envelope.header("ce_id"),
                topic = self.envelope.topic,
                partition = self.envelope.partition,
                offset = self.envelope.offset,
                failures = self.count,
                error = reason,
                "message failed, partition blocked until retry succeeds"
            );
        }
    }
}

impl Drop for Failures<'_> {
    fn drop(&mut self) {
        if self.count > 0 {
            self.metrics.blocked(-1);
        }
    }
}

/// Sleeps for `delay`, or until `stop` is cancelled.
pub(crate) async fn pause(delay: Option<Duration>, stop: &CancellationToken) {
    let _ = stop
        .run_until_cancelled(sleep(delay.unwrap_or_default()))
        .await;
}
