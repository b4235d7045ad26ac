//! The webhooks of this instance, and their upkeep.

mod consume;
mod deliver;
mod missed;

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use sqlx::{PgPool, PgTransaction};
use tercet_admin::OperatorAction;
use tercet_crash_point::durable;
use tercet_order_model::webhooks::endpoint_states;
use tercet_service_kit::{owned, work::repeat};
use tercet_telemetry::metrics::definitions::WEBHOOK_UNDELIVERED_OLDEST;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    app::split_page,
    error::Error,
    gateway::back_office::webhooks::Endpoint,
    store::back_office::webhooks::{self as store, Delivery, Resend},
};

const MEASURE_EVERY: Duration = Duration::from_secs(15);

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Webhooks {
    pool: PgPool,
    /// Each with the signal that it has a new delivery.
    endpoints: Arc<[(Endpoint, Notify)]>,
    /// Whether any endpoint got events when this instance started, its own or another instance's.
    pub(crate) has_subscribers: bool,
    /// Whether the consumer has got an old event since the last check for missed ones.
    is_catching_up: Arc<AtomicBool>,
}

impl Webhooks {
    /// Stores the endpoints. Call it before the first order is taken, so that none misses an event.
    pub(crate) async fn register(pool: &PgPool, endpoints: &[Endpoint]) -> Result<Self, Error> {
        let wanted = endpoints
            .iter()
            .map(|endpoint| (endpoint.name.as_str(), endpoint.wanted_types().collect()))
            .collect();
        let signalled = |endpoint: &Endpoint| (endpoint.clone(), Notify::new());
        Ok(Self {
            has_subscribers: store::register(pool, &wanted).await?,
            pool: pool.clone(),
            endpoints: endpoints.iter().map(signalled).collect(),
            is_catching_up: Arc::default(),
        })
    }

    pub(crate) fn names(&self) -> Vec<&str> {
        self.endpoints
            .iter()
            .map(|(endpoint, _)| endpoint.name.as_str())
            .collect()
    }

    /// Whether any instance has ever had this endpoint.
    pub(crate) async fn is_registered(&self, name: &str) -> Result<bool, Error> {
        let pool = self.pool.clone();
        let states = owned(async move { endpoint_states(&mut *pool.acquire().await?).await });
        Ok(states.await??.iter().any(|endpoint| endpoint.name == name))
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
                let former = which.from_endpoint.as_ref();
                let has_ended = match former.filter(|_| which.order_id.is_none()) {
                    Some(former) => store::unsubscribe(&mut tx, former).await?,
                    None => false,
                };
                let (count, last) = store::resend(&mut tx, &which, after).await?;
                let is_last = count < store::CHUNK;
                let was_stopped = is_last && store::enable(&mut tx, &which.endpoint).await?;
                if count == 0 && !was_stopped && !has_ended {
                    return Ok(all);
                }
                let detail = format!("deliveries: {count}{origin}");
                operator
                    .record(&mut tx, "RESEND_WEBHOOKS", &which.endpoint, &detail)
                    .await?;
                commit_chunk(tx).await?;
                all += count;
                if is_last {
                    return Ok(all);
                }
                after = last.unwrap_or(after);
            }
        })
        .await?
    }

    /// Deletes deliveries for good, and returns their number. An endpoint that this instance lacks loses all, and gets
    /// no further events. Any other loses those whose retries have ended.
    pub(crate) async fn discard(
        &self,
        endpoint: String,
        operator: OperatorAction,
    ) -> Result<i64, Error> {
        let is_removed = !self.names().contains(&endpoint.as_str());
        let pool = self.pool.clone();
        owned(async move {
            let (mut all, mut after) = (0, 0);
            loop {
                let mut tx = pool.begin().await?;
                let has_ended = is_removed && store::unsubscribe(&mut tx, &endpoint).await?;
                let (count, last) = store::discard(&mut tx, &endpoint, is_removed, after).await?;
                if count == 0 && !has_ended {
                    return Ok(all);
                }
                let detail = format!("deliveries: {count}");
                operator
                    .record(&mut tx, "DISCARD_WEBHOOKS", &endpoint, &detail)
                    .await?;
                commit_chunk(tx).await?;
                all += count;
                after = last.unwrap_or(after);
            }
        })
        .await?
    }

    pub(crate) async fn run_upkeep(self, shutdown: CancellationToken) {
        let upkeep = repeat("webhook-upkeep", MEASURE_EVERY, || self.upkeep());
        shutdown.run_until_cancelled(upkeep).await;
    }

    async fn upkeep(&self) -> sqlx::Result<()> {
        // During a rollout the instances differ in their endpoints. Repeating this lets those that remain decide.
        store::flag_removed(&self.pool, self.names()).await?;
        store::check::follow_endpoints(&self.pool).await?;
        self.measure_undelivered().await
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

/// An operator's action that is interrupted between two chunks can be repeated.
async fn commit_chunk(tx: PgTransaction<'_>) -> sqlx::Result<()> {
    durable("webhook.resend", tx.commit()).await
}
