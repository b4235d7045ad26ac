//! Health checks for a load balancer, which often can check only the port that it forwards to.

use axum::response::{IntoResponse as _, Response};
use http::{Request, StatusCode, header::CACHE_CONTROL};
use tokio_util::sync::CancellationToken;

use crate::admin_http::Readiness;

#[derive(Clone)]
pub(in crate::server) struct Health {
    pub(in crate::server) readiness: Readiness,
    pub(in crate::server) shutdown: CancellationToken,
}

impl Health {
    /// `None` for any other request. A check needs no token and no known host name, so it gets no reasons: the admin
    /// port has those.
    pub(super) fn answer<B>(&self, request: &Request<B>) -> Option<Response> {
        let is_good = match request.uri().path() {
            _ if !request.method().is_safe() => return None,
            "/healthz" => true,
            "/readyz" => self.readiness.is_ready() && !self.shutdown.is_cancelled(),
            _ => return None,
        };
        let (status, text) = if is_good {
            (StatusCode::OK, "ok\n")
        } else {
            (StatusCode::SERVICE_UNAVAILABLE, "not ready\n")
        };
        Some((status, [(CACHE_CONTROL, "no-store")], text).into_response())
    }
}
