//! Rate limits for the account and for each endpoint, and the counts of calls.
//!
//! Each limit is a token bucket that holds the calls of one second. A call that is refused takes no token,
//! and its response is not stored under its idempotency key.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use axum::{
    extract::{MatchedPath, Query, Request, State},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;

use super::response::ApiResponse;

/// In calls per second; `None` is no limit.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Limits {
    account: Option<u32>,
    /// For each method and path.
    endpoint: Option<u32>,
}

/// Not stored: a simulator starts without limits, and counts from zero.
#[derive(Debug, Clone, Default)]
pub(crate) struct RateLimits(Arc<Mutex<Usage>>);

#[derive(Debug, Default)]
struct Usage {
    limits: Limits,
    account: Bucket,
    endpoints: BTreeMap<String, Bucket>,
}

#[derive(Debug, Default, Serialize)]
struct Bucket {
    calls: u64,
    /// The calls that got a 429.
    limited: u64,
    /// The tokens that were missing at `checked_at`.
    #[serde(skip)]
    taken: f64,
    #[serde(skip)]
    checked_at: Option<Instant>,
}

impl Bucket {
    /// Refills it, and tells whether it has a token.
    fn has_token(&mut self, limit: Option<u32>, now: Instant) -> bool {
        let Some(limit) = limit.map(f64::from) else {
            self.taken = 0.0;
            return true;
        };
        let passed = now.duration_since(self.checked_at.replace(now).unwrap_or(now));
        self.taken = (self.taken.min(limit) - passed.as_secs_f64() * limit).max(0.0);
        self.taken + 1.0 <= limit
    }

    fn count(&mut self, is_limited: bool) {
        self.calls += 1;
        if is_limited {
            self.limited += 1;
        } else {
            self.taken += 1.0;
        }
    }
}

impl Usage {
    /// Counts a call. If it is refused, returns Stripe's name of the limit.
    fn call(&mut self, endpoint: String, now: Instant) -> Option<&'static str> {
        let endpoint = self.endpoints.entry(endpoint).or_default();
        let reason = match (
            self.account.has_token(self.limits.account, now),
            endpoint.has_token(self.limits.endpoint, now),
        ) {
            (false, _) => Some("global-rate"),
            (true, false) => Some("endpoint-rate"),
            (true, true) => None,
        };
        self.account.count(reason.is_some());
        endpoint.count(reason.is_some());
        reason
    }
}

impl RateLimits {
    fn lock(&self) -> MutexGuard<'_, Usage> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) async fn enforce(
    State(rate_limits): State<RateLimits>,
    path: MatchedPath,
    request: Request,
    next: Next,
) -> Response {
    let endpoint = format!("{} {}", request.method(), path.as_str());
    let refusal = rate_limits.lock().call(endpoint, Instant::now());
    match refusal {
        // Like Stripe, without `Retry-After`.
        Some(reason) => {
            let headers = [("stripe-rate-limited-reason", reason)];
            (headers, ApiResponse::rate_limited()).into_response()
        }
        None => next.run(request).await,
    }
}

pub(crate) async fn set(
    State(rate_limits): State<RateLimits>,
    Query(limits): Query<Limits>,
) -> ApiResponse {
    rate_limits.lock().limits = limits;
    ApiResponse::ok(json!(limits))
}

pub(crate) async fn calls(State(rate_limits): State<RateLimits>) -> ApiResponse {
    let usage = rate_limits.lock();
    ApiResponse::ok(json!({
        "calls": usage.account.calls,
        "limited": usage.account.limited,
        "endpoints": usage.endpoints,
    }))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn each_limit_allows_its_calls_per_second() {
        let limits = Limits {
            account: Some(30),
            endpoint: Some(25),
        };
        let mut usage = Usage {
            limits,
            ..Usage::default()
        };
        let mut until_refused = |endpoint: &str, now| {
            (0..100).find_map(|allowed| Some((allowed, usage.call(endpoint.to_owned(), now)?)))
        };
        let start = Instant::now();
        assert_eq!(until_refused("a", start), Some((25, "endpoint-rate")));
        assert_eq!(until_refused("b", start), Some((5, "global-rate")));
        let later = start + Duration::from_millis(500);
        assert_eq!(until_refused("a", later), Some((12, "endpoint-rate")));
        let much_later = start + Duration::from_mins(1);
        assert_eq!(until_refused("a", much_later), Some((25, "endpoint-rate")));
    }
}
