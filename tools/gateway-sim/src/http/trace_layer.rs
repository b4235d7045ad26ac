//! A server span for each request, in the caller's trace.

use axum::{
    extract::{MatchedPath, Request},
    middleware::Next,
    response::Response,
};
use tercet_telemetry::{
    propagation,
    spans::{self, KeyValue},
};
use tracing::Instrument as _;

pub(super) async fn trace(route: MatchedPath, request: Request, next: Next) -> Response {
    let span = tracing::info_span!("http", otel.kind = "server");
    spans::mark_as_poll(&span);
    propagation::set_parent_from_http(&span, request.headers());
    spans::describe(&span, |span| {
        let (method, route) = (request.method().to_string(), route.as_str().to_owned());
        span.update_name(format!("{method} {route}"));
        span.set_attribute(KeyValue::new("http.request.method", method));
        span.set_attribute(KeyValue::new("http.route", route));
        span.set_attribute(KeyValue::new("url.path", request.uri().path().to_owned()));
    });
    let response = next.run(request).instrument(span.clone()).await;
    spans::answered(&span, response.status());
    response
}
