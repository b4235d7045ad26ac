//! A single pass, for tests and tools.

use futures::StreamExt;

use super::{maintenance::Release, state::Relay};
use crate::{Error, Publisher, leases, select::Stop, worklist::Poll};

/// The result of [`Relay::one_pass`]: row numbers, in the order of the delivery reports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pass {
    /// The row numbers of the events that the broker has acknowledged.
    pub published: Vec<i64>,
    /// The row numbers of the events that were not acknowledged, and will be retried.
    pub failed: Vec<i64>,
}

impl<P: Publisher> Relay<P> {
    /// Reads once, and publishes everything that was read. [`run`](Self::run) does this continuously.
    pub async fn one_pass(&mut self) -> Result<Pass, Error> {
        // The pass before may have failed, or been dropped.
        self.worklist.interrupted();
        self.renew_leases(Release::Now).await?;
        if self.leases.usable().is_empty() {
            let mut session = self.sessions.take().await?;
            if !leases::restore_partitions(&mut session.conn).await? {
                return Err(Error::PartitionsMissing);
            }
            self.sessions.finish(session).await?;
            self.renew_leases(Release::Now).await?;
        }
        if self.problems.producer_failed {
            self.recreate_producer().await?;
        }
        self.store_reports().await?;
        while let Some(Stop::Window(_)) = self.read(Poll::Whole).await?.scan {}
        while let Some(report) = self.in_flight.next().await {
            self.process_report(report);
        }
        let pass = Pass {
            published: self.worklist.published().to_vec(),
            failed: self
                .worklist
                .failures()
                .iter()
                .map(|failure| failure.id)
                .collect(),
        };
        self.store_reports().await?;
        Ok(pass)
    }
}
