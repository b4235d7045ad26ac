//! A single pass, for tests and tools.

use futures::StreamExt;

use super::state::Relay;
use crate::{Error, Publisher};

/// The result of [`Relay::one_pass`]: row numbers, in the order of the delivery reports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pass {
    /// Acknowledged events.
    pub published: Vec<i64>,
    /// Events that were not acknowledged, and will be retried.
    pub failed: Vec<i64>,
}

impl<P: Publisher> Relay<P> {
    /// Reads once, and publishes everything that was read. [`run`](Self::run) does this continuously.
    pub async fn one_pass(&mut self) -> Result<Pass, Error> {
        self.renew_leases().await?;
        if self.producer_failed {
            self.recreate_producer().await?;
        }
        self.scan_start.read_all();
        self.store_reports().await?; // those of a pass that failed
        self.read().await?;
        while self.unfinished_scan.is_some() {
            self.read().await?;
        }
        while let Some(report) = self.in_flight.next().await {
            self.process_report(report);
        }
        let pass = Pass {
            published: self.published.clone(),
            failed: self.failures.iter().map(|failure| failure.id).collect(),
        };
        self.store_reports().await?;
        Ok(pass)
    }
}
