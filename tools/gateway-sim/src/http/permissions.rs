//! Restricted API keys: a call that needs a permission which its key lacks gets a 403.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use axum::{
    extract::{Path, Query, Request, State},
    http::Method,
    middleware::Next,
    response::Response,
};
use serde::Deserialize;
use serde_json::json;

use super::{
    request::authorize,
    response::{ApiResponse, HandlerResult},
};

/// What a key can lack: all access to a resource, or only writing.
const RESTRICTIONS: [&str; 7] = [
    "payment_intent",
    "payment_intent_write",
    "refund",
    "refund_write",
    "dispute",
    "event",
    "balance_transaction_source",
];
/// Such a key names what it lacks: `rk_test_without_event_and_refund_write`.
const RESTRICTED_KEY: &str = "rk_test_without_";

/// The restrictions that were set for keys. They replace those in a key's name, and are not stored.
#[derive(Debug, Clone, Default)]
pub(crate) struct Permissions(Arc<Mutex<HashMap<String, Vec<String>>>>);

impl Permissions {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, Vec<String>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lacks(&self, key: &str, restriction: &str) -> bool {
        if let Some(set) = self.lock().get(key) {
            return set.iter().any(|it| it == restriction);
        }
        let named = key.strip_prefix(RESTRICTED_KEY).unwrap_or_default();
        named.split("_and_").any(|it| it == restriction)
    }
}

pub(super) async fn enforce(
    State(permissions): State<Permissions>,
    request: Request,
    next: Next,
) -> Result<Response, ApiResponse> {
    let key = authorize(request.headers())?;
    // `refund` of `/v1/refunds/re_1`.
    let collection = request.uri().path().split('/').nth(2).unwrap_or_default();
    let query = request.uri().query().unwrap_or_default();
    let resource = match collection.trim_end_matches('s') {
        "balance_transaction" if query.contains("data.source") => "balance_transaction_source",
        resource => resource,
    };
    let access = if request.method() == Method::POST {
        "write"
    } else {
        "read"
    };
    let permission = format!("{resource}_{access}");
    if permissions.lacks(key, resource) || permissions.lacks(key, &permission) {
        return Err(ApiResponse::forbidden(&permission));
    }
    Ok(next.run(request).await)
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Restrictions {
    /// Separated by commas.
    #[serde(default)]
    without: String,
}

/// Changes what a key lacks, as its owner can in Stripe's Dashboard.
pub(crate) async fn set(
    State(permissions): State<Permissions>,
    Path(key): Path<String>,
    Query(Restrictions { without }): Query<Restrictions>,
) -> HandlerResult {
    let without: Vec<String> = without.split_terminator(',').map(str::to_owned).collect();
    if !without.iter().all(|it| RESTRICTIONS.contains(&it.as_str())) {
        let message = format!("A key can lack: {}.", RESTRICTIONS.join(", "));
        return Err(ApiResponse::invalid(
            "parameter_invalid",
            "without",
            &message,
        ));
    }
    let response = ApiResponse::ok(json!({ "without": without }));
    permissions.lock().insert(key, without);
    Ok(response)
}
