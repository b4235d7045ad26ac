//! Repeats an idempotent call on another instance.

use tercet_grpc_status::decode;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use super::discovery::health_after;
use super::instances::Instances;
use super::{PROBE_TIMEOUT, Unsent, is_outage, request, was_not_processed};

/// Calls one instance after the other, each at most once, until one can work.
pub(super) async fn call<T, F: Future<Output = Result<T, Status>>>(
    instances: &Instances,
    call: impl Fn(Channel) -> F,
) -> Result<T, Status> {
    let mut instance = instances.choose();
    let (mut tried, mut earlier) = (Vec::new(), None);
    loop {
        let answer = tokio::select! {
            biased;
            answer = call_through_proxies(instance.channel, &call) => answer,
            () = instances.should_abandon(&instance.location) => {
                Err(Status::unavailable("abandoned: the instance is unresponsive"))
            }
        };
        let status = match answer {
            Err(status) if is_outage(status.code()) => status,
            answer => return answer,
        };
        instances.failed(&instance.location, health_after(&status), status.message());
        tried.push(instance.location);
        let has_time = status.code() != Code::DeadlineExceeded;
        // A call that one instance may have processed must not look like one that none has.
        let status = earlier
            .filter(|it| !was_not_processed(it))
            .unwrap_or(status);
        match instances.choose_another(&tried).filter(|_| has_time) {
            Some(another) => (instance, earlier) = (another, Some(status)),
            None => return Err(status),
        }
    }
}

/// Makes the call, and turns the UNIMPLEMENTED of a proxy without a route into an outage.
///
/// Tercet's servers add a reason to that code, but other servers do not. All of them have a health service, so a peer
/// that lacks that too is not the server.
async fn call_through_proxies<T, F: Future<Output = Result<T, Status>>>(
    channel: Channel,
    call: impl Fn(Channel) -> F,
) -> Result<T, Status> {
    let is_bare =
        |status: &Status| status.code() == Code::Unimplemented && decode(status).reason.is_empty();
    match call(channel.clone()).await {
        Err(status) if is_bare(&status) => {}
        answer => return answer,
    }
    let mut health = HealthClient::new(channel.clone());
    let check = health.check(request(HealthCheckRequest::default(), PROBE_TIMEOUT));
    if let Err(status) = Box::pin(check).await
        && (is_bare(&status) || is_outage(status.code()))
    {
        return Err(Unsent::NoRoute.into());
    }
    // The route may have returned just before the check.
    match Box::pin(call(channel)).await {
        Err(status) if status.message().ends_with("HTTP status code 404") => {
            Err(Unsent::NoRoute.into())
        }
        answer => answer,
    }
}
