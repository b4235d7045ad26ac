//! The webhooks of this instance, and their upkeep.

mod consume;
mod deliver;
mod missed;

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use sqlx::PgPool;
use tercet_admin::OperatorAction;
use tercet_crash_point::durable;
use tercet_order_model::webhooks::endpoint_states;
use tercet_service_kit::{owned, work::Rounds};
use tercet_telemetry::metrics::definitions::WEBHOOK_UNDELIVERED_OLDEST;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::layers::{
    app::split_page,
    error::Error,
    gateway::back_office::webhooks::Endpoint,
    store::back_office::webhooks::{self as store, Delivery, Resend},
};

const MEASURE_EVERY: Duration = Duration::from_secs(15);
/// Once an hour.
const MEASUREMENTS_PER_PURGE: u64 = 240;

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Webhooks {
    pool: PgPool,
    /// Each with the signal that it has a new delivery.
    endpoints: Arc<[(Endpoint, Notify)]>,
    /// Whether the consumer has got an old event since the last check for missed ones.
    is_catching_up: Arc<AtomicBool>,
}

impl Webhooks {
    pub(crate) fn new(pool: PgPool, endpoints: Vec<Endpoint>) -> Self {
        let endpoints = endpoints
            .into_iter()
            .map(|endpoint| (endpoint, Notify::new()))
            .collect();
        Self {
            pool,
            endpoints,
            is_catching_up: Arc::default(),
        }
    }

    pub(crate) fn names(&self) -> Vec<&str> {
        self.endpoints
            .iter()
            .map(|(endpoint, _)| endpoint.name.as_str())
            .collect()
    }

    /// Before the first order is taken.
    pub(crate) async fn register(&self) -> Result<(), Error> {
        Ok(store::register(&self.pool, self.names()).await?)
    }

    /// With whether there are more.
    pub(crate) async fn list_failed(
        &self,
        after: Option<i64>,
        size: u32,
    ) -> Result<(Vec<Delivery>, bool), Error> {
        let pool = self.pool.clone();
        let limit = i64::from(size) + 1;
        let found = owned(async move { store::list_failed(&pool, after, limit).await });
        Ok(split_page(found.await??, size))
    }

    /// Returns their number. The endpoint is enabled with the last chunk, so a call that is interrupted leaves it
    /// disabled, and can be repeated.
    pub(crate) async fn resend(
        &self,
        which: Resend,
        operator: OperatorAction,
    ) -> Result<i64, Error> {
        let pool = self.pool.clone();
        owned(async move {
            let origin = which.from_endpoint.as_ref();
            let origin = origin.map_or_else(String::new, |name| format!(", from {name}"));
            let mut all = 0;
            let mut after = 0;
            loop {
                let mut tx = pool.begin().await?;
                let (count, last) = store::resend(&mut tx, &which, after).await?;
                let is_last = count < store::CHUNK;
                let was_stopped = is_last && store::enable(&mut tx, &which.endpoint).await?;
                if count == 0 && !was_stopped {
                    return Ok(all);
                }
                let detail = format!("deliveries: {count}{origin}");
                operator
                    .record(&mut tx, "RESEND_WEBHOOKS", &which.endpoint, &detail)
                    .await?;
                durable("webhook.resend", tx.commit()).await?;
                all += count;
                if is_last {
                    return Ok(all);
                }
                after = last.unwrap_or(after);
            }
        })
        .await?
    }

    pub(crate) async fn run_upkeep(self, keep: Duration, shutdown: CancellationToken) {
        let upkeep = async {
            let mut rounds = Rounds::new("webhook-upkeep", MEASURE_EVERY);
            let mut round = 0_u64;
            loop {
                let purge = round.is_multiple_of(MEASUREMENTS_PER_PURGE).then_some(keep);
                // A failed round is repeated, with its purge.
                round += u64::from(rounds.run(self.upkeep(purge)).await.is_some());
            }
        };
        shutdown.run_until_cancelled(upkeep).await;
    }

    async fn upkeep(&self, purge_after: Option<Duration>) -> sqlx::Result<()> {
        // During a rollout the instances differ in their endpoints. Repeating this lets those that remain decide.
        store::register(&self.pool, self.names()).await?;
        self.measure_undelivered().await?;
        if let Some(keep) = purge_after {
            store::purge(&self.pool, keep).await?;
        }
        Ok(())
    }

    /// Removed endpoints are measured too, so that the alert shows their deliveries.
    async fn measure_undelivered(&self) -> sqlx::Result<()> {
        for endpoint in endpoint_states(&mut *self.pool.acquire().await?).await? {
            let seconds = endpoint.undelivered_seconds.unwrap_or_default();
            WEBHOOK_UNDELIVERED_OLDEST.record(seconds, &[("endpoint", &endpoint.name)]);
        }
        Ok(())
    }
}
