//! The state that all handlers share.

use std::{sync::Arc, time::Duration};

use axum::{extract::FromRef, http::StatusCode};
use time::OffsetDateTime;
use tokio::sync::watch;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::Instrument as _;

use super::{
    idempotency::{IdempotentRequest, KeyLock, KeysInUse},
    permissions::Permissions,
    rate_limits::RateLimits,
    request::PostRequest,
    response::{ApiResponse, HandlerResult},
};
use crate::{settings::Settings, store::Store};

#[derive(Debug, Clone)]
pub(crate) struct App {
    pub(crate) store: Store,
    pub(crate) settings: Arc<Settings>,
    /// Notifies held confirms that a payment was released or an intent cancelled.
    pub(crate) changes: watch::Sender<()>,
    permissions: Permissions,
    rate_limits: RateLimits,
    keys_in_use: KeysInUse,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

impl App {
    pub(crate) fn new(store: Store, settings: Settings, shutdown: CancellationToken) -> Self {
        Self {
            store,
            settings: Arc::new(settings),
            changes: watch::Sender::new(()),
            permissions: Permissions::default(),
            rate_limits: RateLimits::default(),
            keys_in_use: KeysInUse::default(),
            tasks: TaskTracker::new(),
            shutdown,
        }
    }

    /// Processes a POST in a task of its own, so that it completes even if the client disconnects, as with
    /// a real processor. Its key is in use meanwhile.
    pub(crate) async fn run<W, F>(self, request: PostRequest, work: W) -> HandlerResult
    where
        W: FnOnce(Self, IdempotentRequest, KeyLock) -> F,
        F: Future<Output = HandlerResult> + Send + 'static,
    {
        let Some(key_lock) = self.keys_in_use.lock(request.key.as_deref()) else {
            return Err(ApiResponse::key_in_use());
        };
        let request = IdempotentRequest {
            key: request.key,
            fingerprint: request.fingerprint,
            ttl_seconds: self.settings.key_ttl_seconds.into(),
        };
        let tasks = self.tasks.clone();
        let task = tasks.spawn(work(self, request, key_lock).in_current_span());
        task.await.unwrap_or_else(|error| {
            tracing::error!(%error, "request handler panicked");
            let status = StatusCode::INTERNAL_SERVER_ERROR;
            Err(ApiResponse::api_error(
                status,
                "The request failed because of a bug.",
            ))
        })
    }

    /// Lets the client time out: responds only after `--hang-ms`.
    pub(crate) async fn time_out(&self) -> ApiResponse {
        self.sleep(self.settings.hang()).await;
        let status = StatusCode::GATEWAY_TIMEOUT;
        ApiResponse::api_error(status, "This card never responds in time.")
    }

    /// Sleeps, but not longer than until the shutdown.
    pub(crate) async fn sleep(&self, duration: Duration) {
        tokio::select! {
            () = tokio::time::sleep(duration) => {}
            () = self.shutdown.cancelled() => {}
        }
    }

    /// Waits until no POST is running.
    pub(crate) async fn drained(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

#[allow(
    clippy::disallowed_methods,
    reason = "the processor's own time, never compared with another clock"
)]
fn now() -> OffsetDateTime {
    OffsetDateTime::now_utc()
}

pub(crate) fn now_seconds() -> i64 {
    now().unix_timestamp()
}

pub(crate) fn now_ms() -> i64 {
    i64::try_from(now().unix_timestamp_nanos() / 1_000_000).unwrap_or(i64::MAX)
}

impl FromRef<App> for Permissions {
    fn from_ref(app: &App) -> Self {
        app.permissions.clone()
    }
}

impl FromRef<App> for RateLimits {
    fn from_ref(app: &App) -> Self {
        app.rate_limits.clone()
    }
}
