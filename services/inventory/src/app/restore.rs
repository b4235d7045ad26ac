//! A restored database shows stock as free that was sold after its backup. So nothing is reserved from a restore until
//! `tercet recover` has taken that stock again. The sagas of new orders wait, within their budgets.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use tercet_error_chain::chain;
use tercet_model::installation::Installation;
use tercet_service_kit::owned;
use tercet_telemetry::metrics::definitions::INVENTORY_AWAITS_RECOVERY;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{App, Error};

/// The state is kept in memory, so that a reservation costs no statement more.
const READ_EVERY: Duration = Duration::from_secs(1);

impl App {
    /// Whether the database awaits its recovery. While it does, each call reads that again.
    pub(crate) async fn awaits_recovery(&self) -> Result<bool, Error> {
        Ok(self.is_restored.load(Relaxed) && self.read_restored().await?)
    }

    pub(crate) async fn watch_restore(self, shutdown: CancellationToken) {
        while shutdown
            .run_until_cancelled(sleep(READ_EVERY))
            .await
            .is_some()
        {
            if let Some(Err(error)) = shutdown.run_until_cancelled(self.read_restored()).await {
                tracing::debug!(error = chain(&error), "cannot read the installation");
            }
        }
    }

    pub(crate) fn set_restored(&self, is_restored: bool) {
        self.is_restored.store(is_restored, Relaxed);
        INVENTORY_AWAITS_RECOVERY.record(f64::from(u8::from(is_restored)), &[]);
    }

    async fn read_restored(&self) -> Result<bool, Error> {
        let pool = self.pool.clone();
        let read = owned(async move { Installation::read(&mut *pool.acquire().await?).await });
        let is_restored = read.await??.is_restored;
        self.set_restored(is_restored);
        Ok(is_restored)
    }
}
