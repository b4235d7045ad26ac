//! Sends the queued events. Each endpoint has its own loop, which holds no database connection during a request.
//!
//! The loop leases the deliveries that are due, sends them, and then deletes or postpones each. If the process dies in
//! between, the lease ends and the delivery is sent again. An endpoint's request to slow down or to stop is saved
//! together with the postponed delivery, so it holds for all instances and after a restart.

use std::time::Duration;

use futures::future::join_all;
use tercet_crash_point::around;
use tercet_error_chain::chain;
use tercet_service_kit::work::{Loop, Queue, write_failed, wrote};
use tercet_telemetry::metrics::definitions::WEBHOOK_ATTEMPTS;
use tokio::{
    sync::Notify,
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;

use super::Webhooks;
use crate::{
    gateway::back_office::webhooks::{
        Endpoint, TIMEOUT,
        failure::{Effect, Failure},
    },
    store::back_office::webhooks::{self as store, Delivery},
};

/// For each endpoint and instance.
const REQUESTS_MAX: usize = 32;
const LEASE: Duration = TIMEOUT.saturating_add(Duration::from_secs(5));
const POLL_EVERY: Duration = Duration::from_secs(1);
/// A failed request keeps its permit for so long. Otherwise a dead endpoint with a backlog would keep the database busy.
const FAILURE_TAKES: Duration = Duration::from_secs(1);
const RETRY_FOR: Duration = Duration::from_hours(3 * 24);
/// At a shutdown. A request that takes longer is sent again when its lease has ended.
const DRAIN: Duration = Duration::from_secs(2);

type Attempt = (Delivery, Result<(), Failure>);

impl Webhooks {
    pub(crate) async fn deliver(self, shutdown: CancellationToken) {
        let endpoints = join_all(
            self.endpoints
                .iter()
                .map(|(endpoint, queued)| self.serve(endpoint, queued, &shutdown)),
        );
        let due = Queue::new("webhook_deliveries", store::OLDEST_DUE).watch(&self.pool);
        tokio::select! {
            _ = endpoints => {}
            () = due => {}
        }
    }

    async fn serve(&self, endpoint: &Endpoint, queued: &Notify, shutdown: &CancellationToken) {
        let health = Loop::new("webhook-delivery");
        let mut attempts = JoinSet::new();
        while !shutdown.is_cancelled() {
            let room = REQUESTS_MAX - attempts.len();
            match health
                .round(store::lease(&self.pool, &endpoint.name, room, LEASE))
                .await
            {
                Ok(due) => attempts.extend(
                    due.into_iter()
                        .map(|delivery| attempt(endpoint.clone(), delivery)),
                ),
                Err(error) => tracing::debug!(error = chain(&error), "cannot read the webhooks"),
            }
            let has_room = attempts.len() < REQUESTS_MAX;
            tokio::select! {
                Some(Ok(done)) = attempts.join_next() => self.save(done).await,
                () = queued.notified(), if has_room => {}
                () = sleep(POLL_EVERY) => {}
                () = shutdown.cancelled() => {}
            }
            while let Some(Ok(done)) = attempts.try_join_next() {
                self.save(done).await;
            }
        }
        let drain = async {
            while let Some(Ok(done)) = attempts.join_next().await {
                self.save(done).await;
            }
        };
        timeout(DRAIN, drain).await.unwrap_or_default();
    }

    async fn save(&self, (delivery, result): Attempt) {
        let pool = &self.pool;
        let saved = match &result {
            Ok(()) => store::delete(pool, delivery.id).await,
            Err(failure) => {
                if failure.effect == Effect::Disable {
                    let endpoint = delivery.endpoint.as_str();
                    tracing::warn!(endpoint, "webhook endpoint answered 410 Gone, disabling it");
                }
                let wait = failure.wait(delivery.attempts);
                store::postpone(pool, &delivery, failure, wait, RETRY_FOR).await
            }
        };
        let label = result.map_or("failed", |()| "delivered");
        WEBHOOK_ATTEMPTS.add(1, &[("endpoint", &delivery.endpoint), ("result", label)]);
        match saved {
            Ok(()) => wrote("webhook-result"),
            Err(error) => {
                write_failed("webhook-result", &error);
                tracing::warn!(
                    error = chain(&error),
                    "result of a webhook not saved; it is sent again"
                );
            }
        }
    }
}

async fn attempt(endpoint: Endpoint, mut delivery: Delivery) -> Attempt {
    let began = Instant::now();
    let id = delivery.event_id.to_string();
    let body = std::mem::take(&mut delivery.body);
    let result = around("webhook.send", endpoint.send(&id, body)).await;
    // A failure that stops the endpoint is saved immediately, before further requests start.
    if let Err(failure) = &result
        && failure.effect == Effect::Continue
    {
        sleep_until(began + FAILURE_TAKES).await;
    }
    (delivery, result)
}
