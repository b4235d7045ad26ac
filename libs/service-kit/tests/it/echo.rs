//! A gRPC service for the tests. Each method does one thing that they need.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use http::uri::PathAndQuery;
use sqlx::PgPool;
use tercet_grpc_status::ErrorDomain;
use tercet_service_kit::server::{GrpcServer, Limits, bind};
use tercet_service_kit::shutdown::{Ended, Shutdown, Tasks};
use tercet_service_kit::{client, owned, server};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::server::{NamedService, UnaryService};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

pub const DOMAIN: ErrorDomain = ErrorDomain::new("test.example");
pub const NAME: &str = "tercet.test.Echo";

/// The number of calls of `Sleep` that this process has received.
pub static SLEEPS: AtomicUsize = AtomicUsize::new(0);

#[derive(Clone, Default)]
pub struct Echo {
    /// Releases `Block` and `BlockOwned`.
    pub release: CancellationToken,
    /// For `Insert`.
    pub pool: Option<PgPool>,
}

impl NamedService for Echo {
    const NAME: &'static str = NAME;
}

type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

impl Service<http::Request<Body>> for Echo {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let (method, echo) = (request.uri().path().to_owned(), self.clone());
        Box::pin(async move {
            if method.ends_with("/Watch") {
                return Ok(endless());
            }
            let mut grpc = tonic::server::Grpc::new(ProstCodec::<String, String>::default());
            Ok(grpc.unary(Method(method, echo), request).await)
        })
    }
}

/// A response with a body that never ends.
fn endless() -> http::Response<Body> {
    let body = tokio_stream::pending::<Result<axum::body::Bytes, Infallible>>();
    let body = Body::new(axum::body::Body::from_stream(body));
    http::Response::builder()
        .header("content-type", "application/grpc")
        .body(body)
        .unwrap()
}

struct Method(String, Echo);

impl UnaryService<String> for Method {
    type Response = String;
    type Future = BoxFuture<Result<Response<String>, Status>>;

    fn call(&mut self, request: Request<String>) -> Self::Future {
        let method = self.0.rsplit('/').next().unwrap().to_owned();
        let Echo { release, pool } = self.1.clone();
        Box::pin(async move {
            match method.as_str() {
                "Echo" => Ok(Response::new(request.into_inner())),
                // The server's own.
                "Address" => Ok(Response::new(request.local_addr().unwrap().to_string())),
                "Unavailable" => Err(Status::unavailable("try again")),
                // For the number of milliseconds in the message.
                "Sleep" => {
                    SLEEPS.fetch_add(1, Ordering::Relaxed);
                    let pause = request.get_ref().parse().unwrap();
                    tokio::time::sleep(Duration::from_millis(pause)).await;
                    Ok(Response::new(request.into_inner()))
                }
                // Until the test releases it.
                "Block" => {
                    release.cancelled().await;
                    Ok(Response::new(request.into_inner()))
                }
                // The same, also if the caller has gone.
                "BlockOwned" => {
                    owned(release.cancelled_owned()).await.unwrap();
                    Ok(Response::new(request.into_inner()))
                }
                // Inserts the message as a row. The second name is that of a read.
                "Insert" | "GetByInsert" => {
                    let inserted = owned(insert(pool.unwrap(), request.into_inner())).await;
                    let unavailable = |error| server::unavailable(DOMAIN, &error).into_status();
                    inserted.unwrap().map_err(unavailable)?;
                    Ok(Response::new(String::new()))
                }
                // The timeout of a call to another service from here, if that call may take 50 s.
                "NestedTimeout" => {
                    let nested = async { client::request((), Duration::from_secs(50)) };
                    let nested = owned(nested).await.unwrap();
                    let timeout = nested.metadata().get("grpc-timeout").unwrap();
                    Ok(Response::new(timeout.to_str().unwrap().to_owned()))
                }
                "Panic" => panic!("a secret of the server"),
                _ => Err(Status::unimplemented(method)),
            }
        })
    }
}

async fn insert(pool: PgPool, note: String) -> sqlx::Result<()> {
    let mut tx = pool.begin().await?;
    let insert = sqlx::query("INSERT INTO notes VALUES ($1)").bind(note);
    insert.execute(&mut *tx).await?;
    tx.commit().await
}

/// For calls that take as long as the machine needs, or that a test holds back.
pub fn without_deadline() -> Limits {
    Limits {
        deadline_max: Duration::from_hours(1),
        ..Limits::default()
    }
}

/// A server around [`Echo`], in this process.
pub struct Server {
    pub addr: SocketAddr,
    /// Releases `Block` and `BlockOwned`.
    pub release: CancellationToken,
    pub shutdown: Shutdown,
    pub stopped: JoinHandle<Result<(), Ended>>,
}

impl Server {
    #[expect(clippy::disallowed_methods, reason = "stops with the test")]
    pub async fn start(limits: Limits, grace: Duration) -> Self {
        let (listener, addr) = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let shutdown = Shutdown::new(grace);
        let mut tasks = Tasks::new(shutdown.clone());
        let release = CancellationToken::new();
        let echo = Echo {
            release: release.clone(),
            pool: None,
        };
        let grpc = GrpcServer::new(DOMAIN).limits(limits).service(echo);
        tasks.intake("grpc", grpc.serve(listener, shutdown.clone()));
        Self {
            addr,
            release,
            shutdown,
            stopped: tokio::spawn(tasks.run()),
        }
    }

    pub fn channel(&self) -> Channel {
        client::channel(&format!("http://{}", self.addr)).unwrap()
    }
}

/// Starts the stream that never ends, until the returned value is dropped.
pub async fn watch(channel: &Channel) -> tonic::Streaming<String> {
    let mut grpc = tonic::client::Grpc::new(channel.clone());
    grpc.ready().await.unwrap();
    let path = PathAndQuery::try_from(format!("/{NAME}/Watch")).unwrap();
    let codec = ProstCodec::<String, String>::default();
    let response = grpc.server_streaming(message(""), path, codec).await;
    response.unwrap().into_inner()
}

/// Calls `method` of [`Echo`] with the metadata of `request`.
pub async fn call(
    channel: &Channel,
    method: &'static str,
    request: Request<String>,
) -> Result<String, Status> {
    let mut grpc = tonic::client::Grpc::new(channel.clone());
    let ready = grpc.ready().await;
    ready.map_err(|error| Status::from_error(Box::new(error)))?;
    let path = PathAndQuery::try_from(format!("/{NAME}/{method}")).unwrap();
    let codec = ProstCodec::<String, String>::default();
    Ok(grpc.unary(request, path, codec).await?.into_inner())
}

pub fn message(text: &str) -> Request<String> {
    Request::new(text.to_owned())
}
