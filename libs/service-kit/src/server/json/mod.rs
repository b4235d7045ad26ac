//! HTTP/JSON for a gRPC server. Each request becomes a gRPC call within the process, so roles, limits, deadlines,
//! traces and metrics apply to it by the same code.

mod guard;
mod health;
mod openapi;
mod request;
mod response;
mod routes;
mod spelling;
mod transcoder;
mod webhooks;

use std::{convert::Infallible, io, net::SocketAddr, pin::pin, sync::Arc, time::Duration};

use futures::StreamExt as _;
use http::Method;
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tercet_connect::{Invalid, Variables, tls::ServerTls};
use tercet_grpc_status::{ErrorDomain, Reason};
use tokio::{
    net::TcpListener,
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::transport::server::Connected as _;
use tower::ServiceBuilder;
use tower_http::cors::{AllowHeaders, Any, CorsLayer};

pub(super) use self::health::Health;
use self::{
    guard::Guard,
    transcoder::{Calls, Transcoder},
};
use super::{incoming, limits::Limits};
use crate::{access::Authenticator, settings::Security};

/// Most load balancers keep an idle connection for a minute. If the server closed it first, a request could be lost.
const IDLE_SECONDS: u32 = 75;

/// The settings of [`GrpcServer::json`](super::GrpcServer::json).
#[derive(Debug)]
#[must_use]
pub struct JsonApi {
    pub(super) address: SocketAddr,
    tls: Option<ServerTls>,
    guard: Guard,
    /// For the head of a request, so also between two.
    idle_timeout: Duration,
    statuses: &'static [(Reason, u16)],
    headers: Vec<openapi::Header>,
    webhook_events: Vec<String>,
}

impl JsonApi {
    /// Reads `{prefix}_ADDR`, `{prefix}_HOSTS`, `{prefix}_CORS_ORIGINS`, `{prefix}_IDLE_SECONDS` and the gRPC server's
    /// TLS. `None` without an address. An address that `AUTH_INSECURE` does not allow is refused here, before a migration
    /// has shut out the instances of the former release.
    pub fn read(variables: &Variables, prefix: &str) -> Result<Option<Self>, Invalid> {
        let name = format!("{prefix}_ADDR");
        let Some(text) = variables.get(&name) else {
            return Ok(None);
        };
        let invalid = format!("{text:?} is not an IP address and a port, such as 127.0.0.1:8081");
        let address = text.parse().map_err(|_| Invalid::new(&name, invalid))?;
        // The startup reports the problems of these settings.
        if let Ok(security) = Security::read(variables) {
            let checked = security.exposure.check(address);
            checked.map_err(|exposed| Invalid::new(&name, exposed))?;
        }
        Ok(Some(Self {
            address,
            tls: ServerTls::read(variables, "GRPC_TLS", "http/1.1")?,
            guard: Guard::read(variables, prefix)?,
            idle_timeout: idle_timeout(variables, &format!("{prefix}_IDLE_SECONDS"))?,
            statuses: &[],
            headers: Vec::new(),
            webhook_events: Vec::new(),
        }))
    }

    /// Sets the reasons whose HTTP status is not that of their gRPC code.
    pub fn statuses(self, statuses: &'static [(Reason, u16)]) -> Self {
        Self { statuses, ..self }
    }

    /// Says in `/openapi.json` that these methods need a header.
    pub fn header(mut self, name: &'static str, methods: &'static [&'static str]) -> Self {
        self.headers.push((name, methods));
        self
    }

    /// Says in `/openapi.json` that the message with this full name is sent by Standard Webhooks, as the field `data`
    /// beside `type`, `timestamp` and `version`.
    pub fn webhook(mut self, event: String) -> Self {
        self.webhook_events.push(event);
        self
    }

    pub(super) fn listen(
        self,
        listener: TcpListener,
        domain: ErrorDomain,
        descriptors: &[&[u8]],
        services: &[&str],
    ) -> io::Result<Listening> {
        let routes = routes::read(descriptors, services).map_err(io::Error::other)?;
        let mut document = openapi::document(&routes, &self.headers);
        webhooks::describe(&mut document, &routes, &self.webhook_events);
        let transcoder = Transcoder {
            openapi: document.to_string(),
            errors: response::Errors::new(domain, self.statuses).map_err(io::Error::other)?,
            guard: self.guard.clone(),
            routes,
        };
        tracing::info!(address = %listener.local_addr()?, "serving JSON");
        Ok(Listening {
            api: self,
            listener,
            transcoder,
        })
    }
}

fn idle_timeout(variables: &Variables, name: &str) -> Result<Duration, Invalid> {
    let seconds = variables.get(name).map_or(Ok(IDLE_SECONDS), str::parse);
    let seconds = seconds.ok().filter(|seconds| *seconds > 0);
    let invalid = || Invalid::new(name, "must be a number of seconds, such as 620");
    Ok(Duration::from_secs(seconds.ok_or_else(invalid)?.into()))
}

pub(super) struct Listening {
    api: JsonApi,
    listener: TcpListener,
    transcoder: Transcoder,
}

impl Listening {
    pub(super) fn address(&self) -> SocketAddr {
        self.api.address
    }

    /// Tells the guard whether the server takes tokens.
    pub(super) fn guard_for(&mut self, authenticator: Option<&Authenticator>) {
        self.transcoder.guard.has_tokens = authenticator.is_some_and(Authenticator::accepts_tokens);
    }

    /// Accepts connections until `intake`. Each is a task of `tasks`, and ends after the request in progress.
    pub(super) async fn serve(
        self,
        calls: Calls,
        health: Health,
        limits: Limits,
        intake: CancellationToken,
        tasks: TaskTracker,
    ) {
        let (origins, transcoder) = (self.api.guard.origins, Arc::new(self.transcoder));
        let cors = (!origins.is_empty()).then(|| {
            CorsLayer::new()
                .allow_origin(origins)
                .allow_methods([Method::GET, Method::HEAD, Method::POST])
                .allow_headers(AllowHeaders::mirror_request())
                .expose_headers(Any)
        });
        let mut connections = incoming::connections(self.listener, self.api.tls, tasks.clone());
        while let Some(Some(accepted)) = intake.run_until_cancelled(connections.next()).await {
            let Ok(connection) = accepted else {
                sleep(incoming::ERROR_PAUSE).await;
                continue;
            };
            let (transcoder, calls) = (Arc::clone(&transcoder), calls.clone());
            let (client, health) = (connection.connect_info(), health.clone());
            let answer = move |request| {
                let checked = health.answer(&request);
                let call = Arc::clone(&transcoder).answer(request, client.clone(), calls.clone());
                async {
                    Ok::<_, Infallible>(match checked {
                        Some(response) => response,
                        None => call.await,
                    })
                }
            };
            let service = ServiceBuilder::new().option_layer(cors.clone());
            let service = service.service_fn(answer);
            let serving = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(self.api.idle_timeout)
                .max_buf_size(limits.header_bytes_max.max(8192) as usize)
                .serve_connection(TokioIo::new(connection), TowerToHyperService::new(service));
            let intake = intake.clone();
            tasks.spawn(async move {
                let mut serving = pin!(serving);
                if intake.run_until_cancelled(&mut serving).await.is_none() {
                    serving.as_mut().graceful_shutdown();
                    let _ = timeout(limits.deadline_max, serving).await;
                }
            });
        }
    }
}
