//! Builds the order history from the topics. One instance at a time does it, under a lease.
//!
//! Events and offsets are saved in one transaction, and only on top of the offsets that the batch was read from. So
//! a crash, a takeover, a restored database and a rebuild all continue from what the database has.

use std::time::Duration;

use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_service_kit::work::{Rounds, progressed, repeat};
use tercet_telemetry::metrics::definitions::{ORDER_HISTORY_EVENTS, ORDER_HISTORY_GAPS};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::{
    domain::back_office::history::admit,
    error::BoxError,
    gateway::back_office::history::{Batch, Batches, Offsets, TopicReader},
    store::back_office::history,
};

const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// Without records, the lease is renewed at this interval, and a rebuild is noticed.
const RENEW_EVERY: Duration = Duration::from_millis(1_900);
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);
const MAINTAIN_EVERY: Duration = Duration::from_secs(15);

pub(crate) struct HistoryProjector {
    pub(crate) pool: PgPool,
    pub(crate) reader: TopicReader,
    pub(crate) owner: String,
    pub(crate) keep: Duration,
}

/// The stored offsets, and the batches after them.
type Reading = (Offsets, Batches);

impl HistoryProjector {
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let project = async {
            let (mut rounds, mut reading) = (Rounds::new("history", RETRY_PAUSE), None);
            while shutdown.run_until_cancelled(rounds.due()).await.is_some() {
                reading = rounds.run(self.project(reading, &shutdown)).await.flatten();
                if reading.is_some() {
                    rounds.next_in(Duration::ZERO);
                }
            }
        };
        let maintain = repeat("history-upkeep", MAINTAIN_EVERY, || self.maintain());
        tokio::select! {
            () = project => {}
            () = maintain => {}
        }
        let release = history::release(&self.pool, &self.owner);
        if !matches!(timeout(RELEASE_TIMEOUT, release).await, Ok(Ok(()))) {
            tracing::debug!("order history lease not released, it expires");
        }
    }

    /// Saves the next batch. `None` if this instance has no lease, or has to read from other offsets.
    async fn project(
        &self,
        reading: Option<Reading>,
        shutdown: &CancellationToken,
    ) -> Result<Option<Reading>, BoxError> {
        let (offsets, mut batches) = match reading {
            Some(reading) => reading,
            None => match self.lease().await? {
                Some(offsets) => (offsets.clone(), self.reader.clone().start(offsets)),
                None => return Ok(None),
            },
        };
        let renewed_at = Instant::now();
        while let Some(batch) = shutdown
            .run_until_cancelled(batches.recv())
            .await
            .flatten()
            .transpose()?
        {
            if batch.records > 0 || renewed_at.elapsed() >= RENEW_EVERY {
                let is_saved = self.save(&offsets, &batch).await?;
                return Ok(is_saved.then_some((batch.offsets, batches)));
            }
        }
        Ok(None)
    }

    async fn lease(&self) -> sqlx::Result<Option<Offsets>> {
        let mut conn = self.pool.acquire().await?;
        durable("history.lease", history::lease(&mut conn, &self.owner)).await
    }

    /// Whether the batch was saved.
    async fn save(&self, read_from: &Offsets, batch: &Batch) -> sqlx::Result<bool> {
        if batch.records == 0 && batch.offsets == *read_from {
            return Ok(self.lease().await?.as_ref() == Some(read_from));
        }
        let mut tx = self.pool.begin().await?;
        let is_next = history::lease(&mut tx, &self.owner).await?.as_ref() == Some(read_from);
        if !is_next {
            tx.rollback().await?;
            return Ok(false);
        }
        let stored = history::positions(&mut tx, &batch.events).await?;
        let new = admit(&stored, &batch.events);
        history::save(&mut tx, &new, &batch.offsets).await?;
        durable("history.save", tx.commit()).await?;

        let late = new.iter().filter(|(_, arrival)| arrival.is_late).count() as u64;
        let new = new.len() as u64;
        let valid = batch.events.len() as u64;
        for (result, count) in [
            ("applied", new - late),
            ("late", late),
            ("duplicate", valid - new),
            ("invalid", batch.records - valid),
        ] {
            ORDER_HISTORY_EVENTS.add(count, &[("result", result)]);
        }
        Ok(true)
    }

    async fn maintain(&self) -> sqlx::Result<()> {
        ORDER_HISTORY_GAPS.record(history::count_gaps(&self.pool).await?.into(), &[]);
        while history::purge(&self.pool, self.keep).await? == u64::from(history::PURGE_BATCH) {
            progressed();
        }
        Ok(())
    }
}
