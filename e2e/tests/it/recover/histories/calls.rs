//! Calls to the services, the card processor and the databases. A refusal is a result, and is not retried.

use std::sync::LazyLock;

use futures::{StreamExt as _, stream};
use sqlx::AssertSqlSafe;
use tercet_client::remote::with_operator;
use tercet_grpc_status::decode;
use tercet_order_model::Service;
use tercet_testbed::{eventually, retry_transient};
use tonic::{Code, Request, Response, Status};

use crate::fixture::{Fixture, SOON};

const CALLS_MAX: usize = 8;
/// The reasons that say only that the machine is busy.
const BUSY: [&str; 5] = [
    "TEMPORARILY_UNAVAILABLE",
    "IDEMPOTENCY_KEY_IN_FLIGHT",
    "DEADLINE_EXCEEDED",
    "RESULT_UNKNOWN",
    "OVERLOADED",
];

/// Shared, because a new client is expensive in a debug build.
pub(super) static HTTP: LazyLock<reqwest::Client> = LazyLock::new(reqwest::Client::new);

/// Runs a few at a time, and returns their results in order.
pub(super) async fn each<T>(calls: impl Iterator<Item = impl Future<Output = T>>) -> Vec<T> {
    stream::iter(calls.map(Box::pin))
        .buffered(CALLS_MAX)
        .collect()
        .await
}

/// Returns the reason of a refusal. The fixture's calls would retry some, such as `RETURN_IN_PROGRESS`, for minutes.
pub(super) async fn ask<T>(
    call: impl AsyncFn() -> Result<Response<T>, Status>,
) -> Result<T, String> {
    let is_lost = |status: &Status| {
        status.details().is_empty()
            || matches!(status.code(), Code::DeadlineExceeded | Code::Cancelled)
            || BUSY.contains(&decode(status).reason.as_str())
    };
    match retry_transient(is_lost, || Box::pin(call())).await {
        Ok(response) => Ok(response.into_inner()),
        Err(status) => Err(decode(&status).reason),
    }
}

pub(super) fn by<T>(is_operator: bool, request: Request<T>) -> Request<T> {
    if is_operator {
        with_operator(request, "e2e", "lost in the restore")
    } else {
        request
    }
}

/// Returns whether the card processor has accepted it.
pub(super) async fn post(fixture: &Fixture, path: &str, form: &[(&str, &str)]) -> bool {
    let request = HTTP.post(format!("{}/{path}", fixture.sources.gateway_url));
    let response = request.bearer_auth("sk_test_e2e").form(form).send().await;
    response.unwrap().status().is_success()
}

/// Runs a statement with ids as `$1`. Retries, because a restore ends the pool's statements.
pub(super) async fn update(fixture: &Fixture, service: Service, sql: &str, ids: &[String]) {
    eventually(sql, SOON, async || {
        let query = sqlx::query(AssertSqlSafe(sql)).bind(ids);
        query.execute(&fixture.pools[service]).await.ok()
    })
    .await;
}
