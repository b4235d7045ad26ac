//! A restored database shows stock as free that was sold after its backup, and reservations as open that were sold. So
//! while it has the mark, nothing is reserved and nothing expires. `tercet recover` replaces the mark by a list of the
//! SKUs whose stock it has yet to take again, so that a shortage stops only the orders of its SKU. The sagas of new
//! orders wait, within their budgets.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use tercet_inventory_model::recovery::paused_skus;
use tercet_model::installation::Installation;
use tercet_service_kit::{owned, work::repeat};
use tercet_telemetry::metrics::definitions::INVENTORY_AWAITS_RECOVERY;
use tokio_util::sync::CancellationToken;

use super::{App, Error};

/// Whether anything is paused is kept in memory, so that a reservation costs no statement more.
const READ_EVERY: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Paused {
    is_marked: bool,
    skus: Vec<String>,
}

impl App {
    pub(crate) async fn awaits_recovery(&self, skus: &[&str]) -> Result<bool, Error> {
        let paused = self.paused().await?;
        let has_sku = |sku: &String| skus.contains(&sku.as_str());
        Ok(paused.is_marked || paused.skus.iter().any(has_sku))
    }

    pub(super) async fn is_marked(&self) -> Result<bool, Error> {
        Ok(self.paused().await?.is_marked)
    }

    pub(crate) async fn watch_restore(self, shutdown: CancellationToken) {
        let watch = repeat("restore-watch", READ_EVERY, || self.read_paused());
        shutdown.run_until_cancelled(watch).await;
    }

    /// Until its first read, a starting service does not know whether SKUs are paused.
    pub(crate) fn expect_pause(&self) {
        self.is_paused.store(true, Relaxed);
    }

    /// While anything is paused, each call reads that again.
    async fn paused(&self) -> Result<Paused, Error> {
        if self.is_paused.load(Relaxed) {
            self.read_paused().await
        } else {
            Ok(Paused::default())
        }
    }

    async fn read_paused(&self) -> Result<Paused, Error> {
        let pool = self.pool.clone();
        let read = owned(async move {
            let mut conn = pool.acquire().await?;
            // The recovery lists the SKUs before it removes the mark, so they are read after it.
            let is_marked = Installation::read(&mut conn).await?.is_restored;
            let skus = paused_skus(&mut conn).await?;
            Ok::<_, sqlx::Error>(Paused { is_marked, skus })
        });
        let paused = read.await??;
        let is_paused = paused.is_marked || !paused.skus.is_empty();
        self.is_paused.store(is_paused, Relaxed);
        INVENTORY_AWAITS_RECOVERY.record(f64::from(u8::from(is_paused)), &[]);
        Ok(paused)
    }
}
