//! gRPC clients that detect dead connections and spread their calls, and requests with deadline and trace context.

mod discovery;
mod failover;
mod instances;

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use h2::Reason;
use tercet_connect::{
    Invalid,
    grpc::{self, Credentials, TOKEN, TlsFailure},
};
use tercet_grpc_status::{Code, ProxyAnswer, causes, code_name, decode};
use tercet_telemetry::metrics::definitions::RPC_CLIENT_CALL_DURATION;
use tercet_telemetry::propagation;
use tercet_telemetry::spans::{self, KeyValue};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic::{ConnectError, Request, Status};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};
use tracing::{Instrument, Span};

use self::instances::{Instance, Instances};
use crate::breaker::{Breaker, Permit};
use crate::code;
use crate::server::{KEYS_UNAVAILABLE, deadline};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// By default tonic sends no pings: every call on a half-open connection would hang.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(5);
/// Below the server's 256 streams per connection: streams that wait to be opened can block the whole
/// connection's flow control.
const CALLS_MAX: usize = 200;

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest time between two probes of a peer that is down.
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(2);

/// Another service: the channels to its instances, and one [circuit breaker](crate::breaker) for all of them.
#[derive(Debug, Clone)]
pub struct Peer {
    urls: Arc<[Arc<str>]>,
    instances: Instances,
    breaker: Breaker,
    credentials: Credentials,
    refusal: watch::Sender<Result<(), String>>,
    host: String,
    port: u16,
}

impl Peer {
    /// The service at `url`, or at several URLs separated by commas. `name` is its name in metrics. It is connected
    /// when first called. If it may have several instances, run [`follow_instances`](Self::follow_instances).
    ///
    /// # Errors
    /// The URL is not valid.
    pub fn new(name: &'static str, url: &str) -> Result<Self, Invalid> {
        Self::with_credentials(name, url, Credentials::default())
    }

    /// The same with an own CA, a client certificate or a token.
    ///
    /// # Errors
    /// A URL is not valid, or the token [must not be sent there](Credentials::check_token_destination).
    pub fn with_credentials(
        name: &'static str,
        url: &str,
        credentials: Credentials,
    ) -> Result<Self, Invalid> {
        let mut urls: Vec<Arc<str>> = Vec::new();
        for url in url.split(',').map(str::trim) {
            if urls.iter().all(|it| **it != *url) {
                urls.push(url.into());
            }
        }
        let instance = |url: &Arc<str>| {
            let channel = grpc::channel(url, &credentials.tls, configure).map_err(|_| {
                Invalid::new(
                    credentials.tls.names().address,
                    format!("{url:?} is not a URL"),
                )
            })?;
            if credentials.has_token() {
                credentials.check_token_destination(url)?;
            }
            Ok::<_, Invalid>(Instance::new(Arc::clone(url), None, channel))
        };
        let first = instance(&urls.first().cloned().unwrap_or_default())?;
        let others = urls.iter().skip(1).map(instance);
        let others = others.collect::<Result<_, _>>()?;
        let (host, port) = discovery::host_and_port(&first.location.url);
        Ok(Self {
            urls: urls.into(),
            instances: Instances::new(name, first, others),
            credentials,
            refusal: watch::Sender::new(Ok(())),
            breaker: Breaker::new(name, PROBE_PAUSE_MAX),
            host,
            port,
        })
    }

    /// A [`request`] with the token, if there is one.
    pub fn request<T>(&self, message: T, deadline: Duration) -> Request<T> {
        let mut request = request(message, deadline);
        self.credentials.authorize(request.metadata_mut());
        request
    }

    /// An error while calls fail because of a certificate or credential, for `/readyz`.
    pub fn refusal(&self) -> watch::Receiver<Result<(), String>> {
        self.refusal.subscribe()
    }

    /// For the generated client: the channel to the next instance. Ask for it again for each call.
    pub fn channel(&self) -> Channel {
        self.instances.choose().channel
    }

    /// Finds the instances behind each name by DNS, and checks their health. Never returns. Without it, each URL is
    /// one instance, and one that has failed is not called again while another works.
    pub async fn follow_instances(&self) {
        let lookup = |host: String, port: u16| async move {
            let addresses = tokio::net::lookup_host((host, port)).await;
            addresses.map(Iterator::collect)
        };
        self.follow_instances_with(lookup).await;
    }

    /// The same with another source of addresses than DNS. `lookup` gets a URL's host and port.
    pub async fn follow_instances_with<F: Future<Output = io::Result<Vec<SocketAddr>>>>(
        &self,
        lookup: impl Fn(String, u16) -> F,
    ) {
        let (instances, tls) = (&self.instances, &self.credentials.tls);
        let mut names = Vec::new();
        for url in &*self.urls {
            names.push(discovery::follow_name(instances, url, tls, &lookup));
        }
        tokio::join!(join_all(names), discovery::follow_health(instances));
    }

    /// Like [`call`](Self::call), for a call that may be repeated. If an instance is unavailable or unresponsive,
    /// `call` is made again with the channel of another. Only the last result counts for the circuit breaker.
    ///
    /// # Errors
    /// Those of [`call`](Self::call). `DEADLINE_EXCEEDED` if all attempts together take longer than `limit`.
    pub async fn call_idempotent<T, F: Future<Output = Result<T, Status>>>(
        &self,
        span: Span,
        method: &'static str,
        limit: Duration,
        call: impl Fn(Channel) -> F,
    ) -> Result<T, Status> {
        let attempts = async {
            let answer = timeout(limit, failover::call(&self.instances, call)).await;
            answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no response in time")))
        };
        self.call(span, method, attempts).await
    }

    /// Makes `call` of `method` inside `span`, which must have the kind `client`. Its result is recorded in the
    /// metrics and in the span.
    ///
    /// # Errors
    /// Those of the call. While the circuit breaker is open: an error that [`was_not_processed`].
    pub async fn call<T>(
        &self,
        span: Span,
        method: &'static str,
        call: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        spans::describe(&span, |span| {
            span.update_name(method);
            span.set_attribute(KeyValue::new("rpc.system.name", "grpc"));
            span.set_attribute(KeyValue::new("rpc.method", method));
            span.set_attributes(spans::server(&self.host, self.port));
        });
        if let Some(client) = self.credentials.client() {
            client.tokens().first().await;
        }
        let started = Instant::now();
        let answer = self.if_permitted(call).instrument(span.clone()).await;
        let code = answer.as_ref().map_or_else(Status::code, |_| Code::Ok);
        let labels = [("rpc_method", method), ("rpc_status_code", code_name(code))];
        RPC_CLIENT_CALL_DURATION.record(started.elapsed().as_secs_f64(), &labels);
        code::record(&span, code, code != Code::Ok);
        answer
    }

    async fn if_permitted<T>(
        &self,
        call: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        match self.breaker.permit(PROBE_TIMEOUT) {
            Permit::Allow => {}
            Permit::Probe => Box::pin(self.probe()).await?,
            Permit::Reject(_) => return Err(Unsent::BreakerOpen.into()),
        }
        self.record(call.await.map_err(ProxyAnswer::reveal))
    }

    /// Checks whether the peer responds. Any response will do, also `NOT_SERVING`.
    async fn probe(&self) -> Result<(), Status> {
        let mut health = HealthClient::new(self.channel());
        let whole_server = HealthCheckRequest::default();
        let answer = health.check(request(whole_server, PROBE_TIMEOUT)).await;
        match self.record(answer.map_err(of_health_check)) {
            Err(status) if is_outage(status.code()) => Err(Unsent::BreakerOpen.into()),
            _ => Ok(()),
        }
    }

    fn record<T>(&self, answer: Result<T, Status>) -> Result<T, Status> {
        let now = answer.as_ref().err();
        let now = now
            .and_then(|it| refusal(it, &self.credentials))
            .map_or(Ok(()), Err);
        self.refusal
            .send_if_modified(|it| std::mem::replace(it, now) != *it);
        match &answer {
            Err(status) if is_outage(status.code()) => self.breaker.record_failure(),
            _ => self.breaker.record_success(),
        }
        answer
    }
}

/// Whether the server has refused the caller's credential, or cannot verify it now. The call had no effect.
pub fn is_credential_refused(status: &Status) -> bool {
    match status.code() {
        Code::Unauthenticated | Code::PermissionDenied => true,
        Code::Unavailable => decode(status).reason == KEYS_UNAVAILABLE.as_str(),
        _ => false,
    }
}

fn refusal(status: &Status, credentials: &Credentials) -> Option<String> {
    if ProxyAnswer::of(status) == Some(ProxyAnswer::Http(431)) {
        return Some(
            "credentials refused: the token is too large; let its issuer leave out groups"
                .to_owned(),
        );
    }
    if is_credential_refused(status) {
        let message = status.message();
        let advice = match credentials.client() {
            _ if status.code() == Code::Unavailable => "see that service's /readyz".to_owned(),
            Some(client) => {
                // The provider may have a new key by now, or have granted the role.
                client.tokens().request();
                let no_token = client.token().err();
                no_token.unwrap_or_else(|| "check TERCET_OAUTH_CLIENT_ID".to_owned())
            }
            None => format!("check {TOKEN} or GRPC_TLS_CLIENT_CERT_FILE"),
        };
        return Some(format!("credentials refused: {message}; {advice}"));
    }
    causes(status)
        .find(|it| it.is::<TlsFailure>())
        .map(ToString::to_string)
}

/// No connection, no response in time, or a server that cannot work now. Every other error is a response.
const fn is_outage(code: Code) -> bool {
    matches!(
        code,
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown
    )
}

/// Returns what a failed health check says about the server. A proxy may lack a route for that check alone.
fn of_health_check(status: Status) -> Status {
    match ProxyAnswer::of(&status) {
        Some(answer @ ProxyAnswer::Http(500..)) => answer.into(),
        _ => status,
    }
}

/// The call has not reached the server.
#[derive(Debug, Clone, Copy, thiserror::Error)]
enum Unsent {
    #[error("not called: circuit breaker is open")]
    BreakerOpen,
    #[error(
        "a proxy has no route to the service, or the URL is that of another server: it answers UNIMPLEMENTED"
    )]
    NoRoute,
}

impl From<Unsent> for Status {
    fn from(error: Unsent) -> Self {
        let mut status = Self::unavailable(error.to_string());
        status.set_source(Arc::new(error));
        status
    }
}

/// A channel to `url`, connected when first used and again whenever it breaks. `https://` uses the system's CAs.
///
/// # Errors
/// The URL is not valid.
pub fn channel(url: &str) -> Result<Channel, tonic::transport::Error> {
    grpc::channel(url, &Credentials::default().tls, configure)
}

fn configure(endpoint: Endpoint) -> Endpoint {
    endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .tcp_nodelay(true)
        .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT)
        .keep_alive_while_idle(true)
        .concurrency_limit(CALLS_MAX)
}

/// A request with a deadline that is sent to the server, and with the current trace context.
///
/// With `Endpoint::timeout` only the client would stop waiting, and the server would continue. While this process
/// itself answers a call, the deadline is at most what remains of that call's own.
pub fn request<T>(message: T, deadline: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(deadline::for_call(deadline));
    propagation::inject_metadata(request.metadata_mut());
    request
}

/// Whether no connection could be made.
pub fn is_connect_error(status: &Status) -> bool {
    causes(status).any(<dyn Error>::is::<ConnectError>)
}

/// Whether the server certainly did not process this call, so that it can be retried even if it is not
/// idempotent: there was no connection or no route, the circuit breaker was open, or the server refused the stream because it
/// was shutting down. After any other error the call may have taken effect.
pub fn was_not_processed(status: &Status) -> bool {
    causes(status).any(|error| {
        let unsent = error.downcast_ref::<hyper::Error>();
        let refused = error.downcast_ref::<h2::Error>();
        error.is::<ConnectError>()
            || error.is::<Unsent>()
            || unsent.is_some_and(hyper::Error::is_canceled)
            || refused.is_some_and(|error| {
                // GOAWAY names the last stream that the server processes; this one was opened later.
                let is_shutdown = error.is_go_away() && error.reason() == Some(Reason::NO_ERROR);
                error.is_remote() && (is_shutdown || error.reason() == Some(Reason::REFUSED_STREAM))
            })
    })
}
