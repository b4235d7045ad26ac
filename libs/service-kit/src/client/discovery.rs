//! Keeps the instances of a peer up to date: their addresses by DNS, their health by gRPC health checks.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::{TryFutureExt as _, future::join_all};
use http::Uri;
use tercet_connect::{grpc, tls::ClientTls};
use tokio::time::{sleep, timeout};
use tonic::Status;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use super::instances::{Health, Instance, Instances};
use super::{configure, is_outage, of_health_check, was_not_processed};
use crate::work::Loop;

const LOOKUP_PAUSE: Duration = Duration::from_secs(1);
const CHECK_PAUSE: Duration = Duration::from_millis(500);
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// The host and the port of a valid URL.
pub(super) fn host_and_port(url: &str) -> (String, u16) {
    let url = url.parse::<Uri>().unwrap_or_default();
    let default_port = match url.scheme_str() {
        Some("https") => 443,
        _ => 80,
    };
    let host = url.host().unwrap_or_default().to_owned();
    (host, url.port_u16().unwrap_or(default_port))
}

/// The two addresses of `localhost` are one instance, which may listen on either.
fn is_one_instance(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

/// Looks up the name in `url` regularly. While that fails, the last addresses stay.
pub(super) async fn follow_name<F: Future<Output = io::Result<Vec<SocketAddr>>>>(
    instances: &Instances,
    url: &Arc<str>,
    tls: &ClientTls,
    lookup: &impl Fn(String, u16) -> F,
) {
    let (host, port) = host_and_port(url);
    if is_one_instance(&host) {
        return;
    }
    let connect = |address| grpc::channel_at(url, address, tls, configure).ok();
    let mut is_failing = false;
    // Only from the first answer on: a peer that starts later may have no name yet.
    let mut health: Option<Loop> = None;
    loop {
        if let Some(health) = &health {
            health.begin();
        }
        let found = lookup(host.clone(), port).await;
        let was_failing = std::mem::replace(&mut is_failing, found.is_err());
        if let (Some(health), Err(error)) = (&health, &found) {
            health.failed(&format!("{host}: {error}"));
        }
        match found {
            Ok(mut addresses) => {
                health
                    .get_or_insert_with(|| Loop::new("dns-lookup"))
                    .succeeded();
                addresses.sort_unstable();
                addresses.dedup();
                instances.set_addresses(url, &addresses, connect);
            }
            Err(_) if was_failing => {}
            Err(error) => {
                let peer = instances.peer;
                tracing::warn!(peer, host, %error, "DNS lookup failed, keeping the last addresses");
            }
        }
        sleep(LOOKUP_PAUSE).await;
    }
}

/// Checks all instances regularly, while there is a choice. Never returns.
pub(super) async fn follow_health(instances: &Instances) {
    loop {
        let all = instances.all();
        if all.len() > 1 {
            join_all(all.iter().map(|it| check(instances, it))).await;
        }
        sleep(CHECK_PAUSE).await;
    }
}

async fn check(instances: &Instances, instance: &Instance) {
    let mut client = HealthClient::new(instance.channel.clone());
    let whole_server = client
        .check(HealthCheckRequest::default())
        .map_err(of_health_check);
    let record = |health, reason: &str| instances.checked(&instance.location, health, reason);
    match timeout(CHECK_TIMEOUT, whole_server).await {
        Err(_elapsed) => record(Health::Unresponsive, "its health check timed out"),
        Ok(Err(status)) if is_outage(status.code()) => {
            record(health_after(&status), status.message());
        }
        Ok(Ok(answer)) if answer.get_ref().status() != ServingStatus::Serving => {
            record(Health::NotReady, answer.get_ref().status().as_str_name());
        }
        // Also a proxy that has no health service.
        Ok(_) => record(Health::Ready, ""),
    }
}

/// The health of an instance that has failed with this outage.
pub(super) fn health_after(outage: &Status) -> Health {
    if was_not_processed(outage) {
        Health::Unreachable
    } else {
        Health::NotReady
    }
}
