//! Calls to the services, the card processor and the databases. A refusal is a result, and is not retried.

use std::sync::{
    LazyLock,
    atomic::{AtomicUsize, Ordering},
};

use futures::{StreamExt as _, stream};
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use serde_json::{Value, json};
use sqlx::AssertSqlSafe;
use tercet_contracts::{ACCEPT_RESTORED, ACTOR, FILE_DESCRIPTOR_SET, REASON};
use tercet_grpc_status::decode;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_service_kit::client;
use tercet_testbed::{eventually, retry_transient};
use tonic::{Code, Request, Response, Status, client::Grpc, transport::Channel};
use tonic_prost::ProstCodec;
use uuid::Uuid;

use super::history::Caller;
use crate::{
    connect::tokens::{Issuer, claims},
    fixture::{Fixture, SOON},
};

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

pub(super) static METHODS: LazyLock<Vec<MethodDescriptor>> = LazyLock::new(|| {
    let contracts = DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap();
    contracts
        .services()
        .flat_map(|it| it.methods().collect::<Vec<_>>())
        .collect()
});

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

pub(super) fn encode(name: &str, request: Value) -> (&'static MethodDescriptor, DynamicMessage) {
    let method = METHODS.iter().find(|it| it.name() == name).unwrap();
    (
        method,
        DynamicMessage::deserialize(method.input(), request).unwrap(),
    )
}

/// Connections to all instances, and the callers' tokens.
pub(super) struct Clients {
    channels: Vec<(Part, Channel)>,
    turn: AtomicUsize,
    issuer: Option<Issuer>,
}

impl Clients {
    pub(super) fn new(fixture: &Fixture, issuer: Option<Issuer>) -> Self {
        let parts = Part::services(fixture.stack.options().order_instances);
        let connect = |part| (part, client::channel(&fixture.stack.url(part)).unwrap());
        Self {
            channels: parts.map(connect).collect(),
            turn: AtomicUsize::new(0),
            issuer,
        }
    }

    /// Staff make the calls that only they may make. `name` is the caller's, whatever their role.
    pub(super) async fn send<T: prost::Message + Default + 'static>(
        &self,
        (caller, name): (Caller, &str),
        (method, mut request): (&str, Value),
        key: Uuid,
    ) -> Result<T, String> {
        // The token names the packer then, as it does for the claim that a parcel implies.
        if let Some(fields) = request.as_object_mut().filter(|_| self.issuer.is_some()) {
            fields.remove("packer");
        }
        let (method, message) = encode(method, request);
        let api = method.parent_service();
        let package = api.package_name().split('.').nth(1).unwrap();
        let service = Service::named(package).unwrap_or(Service::Order);
        let mut headers = vec![("idempotency-key", key.to_string())];
        let roles = match (caller, api.name()) {
            (Caller::Customer, "OrderService") => json!(["customer"]),
            (Caller::Program, "OrderService") => json!(["service", "warehouse"]),
            _ => {
                headers.extend([ACTOR, REASON].map(|it| (it, "e2e".to_owned())));
                json!(["operator"])
            }
        };
        if caller == Caller::Recovery {
            headers.push((ACCEPT_RESTORED, "true".to_owned()));
        }
        if let Some(issuer) = &self.issuer {
            let mut claims = claims(name, "");
            claims["roles"] = roles;
            headers.push(("authorization", format!("Bearer {}", issuer.sign(&claims))));
        }
        let path = format!("/{}/{}", api.full_name(), method.name());
        ask(async || {
            let mut request = Request::new(message.clone());
            request.set_timeout(SOON);
            for (name, value) in &headers {
                request.metadata_mut().insert(*name, value.parse().unwrap());
            }
            let mut grpc = Grpc::new(self.next_instance(service));
            grpc.ready()
                .await
                .map_err(|error| Status::unavailable(error.to_string()))?;
            grpc.unary(request, path.parse().unwrap(), ProstCodec::default())
                .await
        })
        .await
    }

    fn next_instance(&self, service: Service) -> Channel {
        let own = self
            .channels
            .iter()
            .filter(|it| it.0.service() == Some(service));
        let own: Vec<_> = own.collect();
        own[self.turn.fetch_add(1, Ordering::Relaxed) % own.len()]
            .1
            .clone()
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
