//! What all gRPC clients and servers of the shop have in common.

use std::{net::SocketAddr, time::Duration};

use anyhow::{Context, Error, Result};
use tonic::transport::{Channel, Server};
use tonic::{Request, Response, Status, codegen::http, service::Routes};
use tonic_reflection::server::Builder;
use tracing::{Span, info_span, warn};
use uuid::Uuid;

use crate::{proto::DESCRIPTORS, trace};

/// A call only waits for one transaction, so its time limit can be short.
const TIMEOUT: Duration = Duration::from_secs(2);

pub type Answer<T> = Result<Response<T>, Status>;

/// Connects at the first call, so the programs can start in any order.
pub fn channel(address: SocketAddr) -> Result<Channel> {
    let endpoint = Channel::from_shared(format!("http://{address}"))?;
    Ok(endpoint.connect_timeout(TIMEOUT).connect_lazy())
}

/// A request with a deadline, as a part of the current trace.
pub fn request<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(TIMEOUT);
    if let Ok(traceparent) = trace::current().parse() {
        request.metadata_mut().insert(trace::HEADER, traceparent);
    }
    request
}

/// Serves `api` with reflection, by which grpcurl learns its messages.
pub async fn serve(address: SocketAddr, api: Routes) -> Result<()> {
    let reflection = Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .build_v1()?;

    Server::builder()
        .trace_fn(span_of_call)
        .add_routes(api.add_service(reflection))
        .serve(address)
        .await
        .with_context(|| format!("cannot serve gRPC at {address}"))
}

fn span_of_call(call: &http::Request<()>) -> Span {
    let parent = call.headers().get(trace::HEADER).and_then(|it| it.to_str().ok());
    let span = info_span!("call", otel.name = call.uri().path());
    trace::resume(parent.unwrap_or_default(), span)
}

pub fn parse_id(id: &str) -> Result<Uuid, Status> {
    id.parse().map_err(|_| Status::invalid_argument("id must be a UUID"))
}

/// Logs the cause, and keeps it from the caller.
pub fn unavailable(error: impl Into<Error>) -> Status {
    warn!("call failed: {:#}", error.into());
    Status::unavailable("the call failed, and is safe to repeat")
}
