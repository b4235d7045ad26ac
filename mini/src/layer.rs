//! A tower layer that traces and logs each gRPC call.
//!
//! To tower, a server is a `Service`: an async function from a request to a
//! response. A layer wraps one service in another, so this code runs around every
//! handler of every program, and no handler can forget it.

use std::task::{Context, Poll};
use std::time::Instant;

use futures::future::BoxFuture;
use tonic::codegen::http::{Request, Response};
use tonic::{Code, Status};
use tower::Service;
use tracing::{Instrument, info, info_span};

use crate::trace;

/// The inner service, with a span and a log line for each call.
#[derive(Clone)]
pub struct Traced<S>(pub S);

impl<S, In, Out> Service<Request<In>> for Traced<S>
where
    S: Service<Request<In>, Response = Response<Out>, Future: Send + 'static>,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<S::Response, S::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, request: Request<In>) -> Self::Future {
        let method = request.uri().path();
        // Traces of polls and of reflection would hide the orders in Jaeger's list.
        if method.ends_with("/GetOrder") || !method.starts_with("/shop.") {
            return Box::pin(self.0.call(request));
        }

        let header = request.headers().get(trace::HEADER);
        let parent = header.and_then(|value| value.to_str().ok()).unwrap_or("");
        let span = trace::resume(parent, info_span!("call", otel.name = method));

        let (start, answer) = (Instant::now(), self.0.call(request));
        let logged = async move {
            let response = answer.await?;
            // Only a failed call has its status among the headers.
            let status = Status::from_header_map(response.headers());
            let code = status.map_or(Code::Ok, |status| status.code());
            info!(?code, elapsed = ?start.elapsed(), "call answered");
            Ok(response)
        };
        Box::pin(logged.instrument(span))
    }
}
