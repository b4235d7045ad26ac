use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::socket::{setsockopt, sockopt::Ipv6V6Only};
use tercet_connect::{Exposed, Insecure, Variables, tls::ServerTls};
use tercet_grpc_status::ErrorDomain;
use tokio::net::{TcpListener, TcpSocket};
use tokio_util::task::TaskTracker;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::service::RoutesBuilder;
use tonic::transport::Server;
use tonic_health::pb::health_server::HealthServer;
use tower::Service;

use super::admission::{Admission, RateLimit};
use super::call::CallLayer;
use super::health::Health;
use super::in_flight::InFlight;
use super::incoming;
use super::limits::Limits;
use super::reflection;
use crate::access::Methods;
use crate::admin_http::Readiness;
use crate::database::DatabaseHealth;
use crate::settings::{Exposure, Security};
use crate::shutdown::Shutdown;
use crate::work::Board;

/// More than a round trip to any client. Calls may still arrive until a client has received GOAWAY.
const GOAWAY_DELAY: Duration = Duration::from_millis(500);

/// Why a server failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// A descriptor set cannot be decoded.
    #[error("a descriptor set for reflection is malformed")]
    Reflection(#[from] tonic_reflection::server::Error),
    /// The transport failed.
    #[error("the gRPC server failed")]
    Transport(#[from] tonic::transport::Error),
    /// A port is beyond the loopback, and lacks authentication or TLS.
    #[error(transparent)]
    Exposed(#[from] Exposed),
    /// The listener is not usable.
    #[error("cannot read the address of the gRPC server")]
    Address(#[source] std::io::Error),
}

impl ServeError {
    /// A restart may help.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Transport(_))
    }
}

/// The number of connections that wait to be accepted; tokio's default.
const BACKLOG: u32 = 1024;

/// Listens on `address` and returns the actual address: port 0 means any free port. `[::]` means all addresses of
/// IPv4 and, if the kernel has it, of IPv6.
///
/// # Errors
/// The address cannot be used. The error names it.
#[allow(clippy::unused_async, reason = "the signature is released")]
pub async fn bind(address: SocketAddr) -> std::io::Result<(TcpListener, SocketAddr)> {
    let reserved = Reserved::new(address)?;
    let bound = reserved.address;
    Ok((reserved.listen()?, bound))
}

/// An address that is bound, but does not listen yet: connections are refused instead of waiting for a server that
/// is still starting. On macOS they get no answer until it listens.
#[derive(Debug)]
pub(crate) struct Reserved {
    socket: TcpSocket,
    /// The actual address, if port 0 was requested.
    pub(crate) address: SocketAddr,
}

impl Reserved {
    pub(crate) fn new(address: SocketAddr) -> std::io::Result<Self> {
        let reserve = || {
            let (socket, address) = open_socket(address, TcpSocket::new_v6)?;
            // Like tokio's listeners: connections of the previous process may still be closing.
            socket.set_reuseaddr(true)?;
            socket.bind(address)?;
            let address = socket.local_addr()?;
            Ok(Self { socket, address })
        };
        reserve().map_err(|error| with_address(address, &error))
    }

    pub(crate) fn listen(self) -> std::io::Result<TcpListener> {
        let listening = self.socket.listen(BACKLOG);
        listening.map_err(|error| with_address(self.address, &error))
    }
}

/// A socket for `address`, and the address to bind it to.
fn open_socket(
    address: SocketAddr,
    new_v6: fn() -> std::io::Result<TcpSocket>,
) -> std::io::Result<(TcpSocket, SocketAddr)> {
    if address.is_ipv4() {
        return Ok((TcpSocket::new_v4()?, address));
    }
    match new_v6() {
        Ok(socket) => {
            // The default depends on the system: on Linux, on `net.ipv6.bindv6only`.
            setsockopt(&socket, Ipv6V6Only, &false)?;
            Ok((socket, address))
        }
        Err(error) if address.ip().is_unspecified() => {
            tracing::info!(%address, %error, "IPv6 unavailable, listening on IPv4 only");
            Ok((
                TcpSocket::new_v4()?,
                (Ipv4Addr::UNSPECIFIED, address.port()).into(),
            ))
        }
        Err(error) => Err(error),
    }
}

fn with_address(address: SocketAddr, error: &std::io::Error) -> std::io::Error {
    std::io::Error::new(error.kind(), format!("cannot listen on {address}: {error}"))
}

/// Builds a gRPC server.
#[must_use]
pub struct GrpcServer {
    domain: ErrorDomain,
    limits: Limits,
    tls: Option<ServerTls>,
    exposure: Exposure,
    admission: Admission,
    routes: RoutesBuilder,
    services: Vec<&'static str>,
    descriptors: Vec<&'static [u8]>,
    database: Option<DatabaseHealth>,
    readiness: Readiness,
    #[cfg(feature = "json")]
    json: Option<super::json::Listening>,
}

impl std::fmt::Debug for GrpcServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("GrpcServer")
            .field("services", &self.services)
            .field("limits", &self.limits)
            .finish_non_exhaustive()
    }
}

impl GrpcServer {
    /// A server without methods. `domain` is the domain of the errors that the server itself returns.
    pub fn new(domain: ErrorDomain) -> Self {
        // For a server without `security`. An invalid value allows nothing.
        let allowed = Insecure::allowed(&Variables::from_env()).unwrap_or_default();
        Self {
            domain,
            limits: Limits::default(),
            tls: None,
            exposure: Exposure::unauthenticated(allowed),
            admission: Admission::default(),
            routes: RoutesBuilder::default(),
            services: Vec::new(),
            descriptors: Vec::new(),
            database: None,
            readiness: Readiness::new([]),
            #[cfg(feature = "json")]
            json: None,
        }
    }

    /// Replaces the default limits.
    pub fn limits(mut self, limits: Limits) -> Self {
        self.limits = limits;
        self
    }

    /// Sets the roles of each method. They apply if authentication is on.
    pub fn access(mut self, methods: Methods) -> Self {
        self.admission.methods = methods;
        self
    }

    /// Applies TLS, authentication and the limits on calls. [`Startup::serve`](crate::startup::Startup::serve) calls it.
    pub fn security(mut self, security: Security) -> Self {
        self.tls = security.server_tls;
        self.exposure = security.exposure;
        self.admission.authenticator = security.authenticator;
        self.admission.rate = security.calls_per_second_max.map(RateLimit::per_second);
        if let Some(calls_max) = security.calls_max {
            self.limits.calls_max = calls_max.get().into();
        }
        self
    }

    /// Answers `UNAVAILABLE` while this database is unresponsive.
    pub(crate) fn database(mut self, database: Option<DatabaseHealth>) -> Self {
        self.database = database;
        self
    }

    /// Health checks return `NOT_SERVING` while this is not ready.
    pub(crate) fn readiness(mut self, readiness: Readiness) -> Self {
        self.readiness = readiness;
        self
    }

    /// Adds an encoded `FileDescriptorSet` for reflection.
    pub fn describe(mut self, descriptors: &'static [u8]) -> Self {
        self.descriptors.push(descriptors);
        self
    }

    /// Adds a generated server. Set its message sizes to [`MESSAGE_BYTES_MAX`](super::MESSAGE_BYTES_MAX) first.
    pub fn service<S>(mut self, service: S) -> Self
    where
        S: Service<http::Request<Body>, Error = std::convert::Infallible>
            + NamedService
            + Clone
            + Send
            + Sync
            + 'static,
        S::Response: axum::response::IntoResponse,
        S::Future: Send + 'static,
    {
        self.routes.add_service(service);
        self.services.push(S::NAME);
        self
    }

    /// Also serves the methods that have a `google.api.http` option as JSON. Add the services and their descriptors
    /// first.
    ///
    /// # Errors
    /// The address cannot be used, or a route is not supported.
    #[cfg(feature = "json")]
    pub fn json(mut self, api: super::JsonApi) -> std::io::Result<Self> {
        let listener = Reserved::new(api.address)?.listen()?;
        self.json = Some(api.listen(listener, self.domain, &self.descriptors, &self.services)?);
        Ok(self)
    }

    /// Serves until [`Shutdown::intake`], then finishes the calls in progress and returns. Health checks return
    /// `NOT_SERVING` as soon as the shutdown has begun.
    ///
    /// # Errors
    /// A port is [exposed](Exposed), a descriptor set is malformed, or the transport fails.
    pub async fn serve(
        mut self,
        listener: TcpListener,
        shutdown: Shutdown,
    ) -> Result<(), ServeError> {
        let address = listener.local_addr().map_err(ServeError::Address)?;
        self.exposure.check(address)?;
        #[cfg(feature = "json")]
        if let Some(json) = &mut self.json {
            self.exposure.check(json.address())?;
            json.guard_for(self.admission.authenticator.as_ref());
        }
        let health = Health::new(&self.services, self.readiness.clone(), shutdown.begun()).await;
        self.routes.add_service(HealthServer::new(health.service()));
        reflection::add(&mut self.routes, &self.descriptors, &self.services)?;
        let in_flight = InFlight::new(self.limits.calls_max);
        let layer = CallLayer {
            domain: self.domain,
            admission: Arc::new(self.admission),
            limits: self.limits,
            in_flight: in_flight.clone(),
            database: self.database,
            board: Board::current(),
        };

        let (intake, closing) = (shutdown.intake(), TaskTracker::new());
        let routes = self.routes.routes().prepare();
        #[cfg(feature = "json")]
        if let Some(json) = self.json {
            let calls = tower::Layer::layer(&layer, routes.clone());
            let health = super::json::Health {
                readiness: self.readiness.clone(),
                shutdown: shutdown.begun(),
            };
            closing.spawn(json.serve(calls, health, self.limits, intake.clone(), closing.clone()));
        }
        let connections = incoming::connections(listener, self.tls, closing.clone());
        let serving = server(self.limits)
            .layer(layer)
            .serve_with_incoming_shutdown(routes, connections, intake.clone().cancelled_owned());
        // Clients receive GOAWAY, and hyper closes each connection after its last call. Some would stay open:
        // unresponsive clients and watches of health. They are closed after the last call that can still arrive.
        let calls_finished = async {
            intake.cancelled().await;
            in_flight.idle_for(GOAWAY_DELAY).await;
        };
        tokio::select! {
            served = serving => served?,
            () = health.follow() => {}
            () = calls_finished => {}
        }
        closing.close();
        closing.wait().await;
        Ok(())
    }
}

fn server(limits: Limits) -> Server {
    Server::builder()
        .timeout(limits.deadline_max)
        .max_concurrent_streams(limits.streams_per_connection_max)
        .http2_keepalive_interval(Some(limits.keepalive_interval))
        .http2_keepalive_timeout(Some(limits.keepalive_timeout))
        // Without a grace period: with one, tonic sends no GOAWAY and aborts the calls in progress.
        .max_connection_age(limits.connection_age_max)
        .http2_max_header_list_size(limits.header_bytes_max)
}

#[cfg(test)]
mod tests {
    use nix::errno::Errno;
    use tokio::net::TcpStream;
    use tonic::transport::server::Connected as _;

    use super::*;
    use crate::server::connection::Connection;

    #[tokio::test]
    async fn ipv6_wildcard_serves_ipv4_clients_whatever_the_kernel_has() {
        let without_ipv6: fn() -> std::io::Result<TcpSocket> = || Err(Errno::EAFNOSUPPORT.into());
        let only_ipv6_by_default: fn() -> std::io::Result<TcpSocket> = || {
            let socket = TcpSocket::new_v6()?;
            setsockopt(&socket, Ipv6V6Only, &true)?;
            Ok(socket)
        };
        for new_v6 in [without_ipv6, only_ipv6_by_default] {
            let (socket, address) = open_socket("[::]:0".parse().unwrap(), new_v6).unwrap();
            assert_eq!(address.is_ipv6(), new_v6().is_ok());
            socket.bind(address).unwrap();
            let listener = socket.listen(BACKLOG).unwrap();
            let port = listener.local_addr().unwrap().port();
            let client = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
                .await
                .unwrap();
            let (socket, _) = listener.accept().await.unwrap();
            let connection = Connection::accept(socket, None, TaskTracker::new())
                .await
                .unwrap();
            assert_eq!(
                connection.connect_info().tcp.remote_addr,
                client.local_addr().ok()
            );
        }
        // A loopback address must never become all addresses.
        open_socket("[::1]:0".parse().unwrap(), without_ipv6).unwrap_err();
    }
}
