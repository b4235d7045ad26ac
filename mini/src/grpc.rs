//! What all gRPC clients and servers of the shop have in common.

use std::time::Duration;

use anyhow::{Error, Result};
use tokio::net::TcpListener;
use tonic::transport::{Channel, Server, server::TcpIncoming};
use tonic::{Request, Response, Status, service::Routes};
use tonic_health::{pb::FILE_DESCRIPTOR_SET, server::health_reporter};
use tonic_reflection::server::Builder;
use tower::layer::layer_fn;
use tracing::warn;
use uuid::Uuid;

use crate::{layer::Traced, proto::DESCRIPTORS, shutdown, trace};

/// A call only waits for one transaction, so its time limit can be short.
const TIMEOUT: Duration = Duration::from_secs(2);

pub type Answer<T> = Result<Response<T>, Status>;

/// Connects at the first call, so the programs can start in any order.
pub fn channel(address: &str) -> Result<Channel> {
    let endpoint = Channel::from_shared(format!("http://{address}"))?;
    Ok(endpoint.connect_timeout(TIMEOUT).connect_lazy())
}

/// Makes a request with a deadline, as a part of the current trace.
pub fn request<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(TIMEOUT);
    if let Ok(traceparent) = trace::current().parse() {
        request.metadata_mut().insert(trace::HEADER, traceparent);
    }
    request
}

/// Serves the service `name` until the shutdown, and then finishes its open calls.
pub async fn serve(listener: TcpListener, name: &str, api: Routes) -> Result<()> {
    // By reflection, grpcurl learns the messages without the .proto file.
    let reflection = Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(FILE_DESCRIPTOR_SET)
        .with_service_name(name)
        .build_v1()?;
    // It answers SERVING for as long as the server takes calls.
    let (_reporter, health) = health_reporter();

    let connections = TcpIncoming::from(listener).with_nodelay(Some(true));
    Server::builder()
        .layer(layer_fn(Traced))
        .add_routes(api.add_service(reflection).add_service(health))
        .serve_with_incoming_shutdown(connections, shutdown::requested())
        .await?;
    Ok(())
}

/// Reads an order's id, or gives the status with which to reject the call.
pub fn parse_id(id: &str) -> Result<Uuid, Status> {
    id.parse().map_err(|_| Status::invalid_argument("id must be a UUID"))
}

/// Logs the cause, and keeps it from the caller.
pub fn unavailable(error: impl Into<Error>) -> Status {
    warn!("call failed: {:#}", error.into());
    Status::unavailable("the call failed, and is safe to repeat")
}
