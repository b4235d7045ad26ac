//! Repeats an idempotent call on another instance.

use tercet_grpc_status::{ProxyAnswer, code_name};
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

/// Makes the call, and turns an error that a proxy has sent into an outage.
///
/// A proxy may answer in gRPC too. Tercet's servers add a reason to each error, but other servers do not. All of them
/// have a health service, so a peer that gives that the same answer is not the server.
async fn call_through_proxies<T, F: Future<Output = Result<T, Status>>>(
    channel: Channel,
    call: impl Fn(Channel) -> F,
) -> Result<T, Status> {
    let status = match call(channel.clone()).await.map_err(ProxyAnswer::reveal) {
        Err(status) if has_unknown_sender(&status) => status,
        answer => return answer,
    };
    let mut health = HealthClient::new(channel.clone());
    let check = health.check(request(HealthCheckRequest::default(), PROBE_TIMEOUT));
    let check = Box::pin(check).await.err().map(ProxyAnswer::reveal);
    let is_same = |check: &Status| has_unknown_sender(check) && check.code() == status.code();
    match (status.code(), check) {
        (Code::Unimplemented, Some(check)) if is_same(&check) || is_outage(check.code()) => {
            Err(Unsent::NoRoute.into())
        }
        // The route may have returned just before the check.
        (Code::Unimplemented, _) => Box::pin(call(channel)).await.map_err(ProxyAnswer::reveal),
        (code, Some(check)) if is_same(&check) => {
            Err(ProxyAnswer::Other(format!("{}: {}", code_name(code), status.message())).into())
        }
        _ => Err(status),
    }
}

fn has_unknown_sender(status: &Status) -> bool {
    ProxyAnswer::may_be(status) && !was_not_processed(status)
}
