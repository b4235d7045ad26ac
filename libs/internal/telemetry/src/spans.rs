//! Span attributes that only traces need. They are set only if spans are exported, and cost nothing otherwise.
//!
//! A field of a `tracing` span is part of every log line inside that span, so it is always formatted. Use
//! fields for ids, and this module for addresses, status codes and span names.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::OnceLock;

use opentelemetry::trace::{Span as _, SpanKind, SpanRef, Status, TraceContextExt, Tracer};
use opentelemetry_sdk::trace::SdkTracer;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

pub use opentelemetry::KeyValue;

use crate::propagation;

/// Set only if spans are exported.
static TRACER: OnceLock<SdkTracer> = OnceLock::new();

pub(crate) fn install(tracer: SdkTracer) {
    TRACER.get_or_init(|| tracer);
}

/// Calls `describe` with `span`, if spans are exported. The parent of `span` cannot be changed afterwards.
pub fn describe(span: &Span, describe: impl FnOnce(SpanRef<'_>)) {
    if TRACER.get().is_some() {
        describe(span.context().span());
    }
}

/// Whether `span` is sampled and has a collector. The parent of `span` cannot be changed afterwards.
pub fn is_exported(span: &Span) -> bool {
    TRACER.get().is_some() && span.context().span().span_context().is_sampled()
}

/// In the parent context of a span that [`mark_as_poll`] has marked.
pub(crate) struct Poll;

/// Exports `span` only as a part of another trace, unless `OTEL_TRACES_SAMPLER` is set. Otherwise a call that is
/// repeated all day would fill the list of traces. Call it before the span gets a parent or is described.
pub fn mark_as_poll(span: &Span) {
    if TRACER.get().is_some() {
        // Fails only if tracing is off.
        let _ = span.set_parent(Span::current().context().with_value(Poll));
    }
}

/// Marks `span` as failed. `reason` is a constant: a status code or a kind of error.
pub fn failed(span: &Span, reason: &str) {
    describe(span, |span| {
        span.set_attribute(KeyValue::new("error.type", reason.to_owned()));
        span.set_status(Status::error(reason.to_owned()));
    });
}

/// Records the status of an HTTP call, and a failure for 5xx. A client, for which 4xx is a failure too, also calls
/// [`failed`].
pub fn answered(span: &Span, status: http::StatusCode) {
    describe(span, |span| {
        let code = i64::from(status.as_u16());
        span.set_attribute(KeyValue::new("http.response.status_code", code));
    });
    if status.is_server_error() {
        failed(span, status.as_str());
    }
}

/// The attributes of a client's span that name the server.
pub fn server(host: &str, port: u16) -> [KeyValue; 2] {
    [
        KeyValue::new("server.address", host.to_owned()),
        KeyValue::new("server.port", i64::from(port)),
    ]
}

/// Returns the trace context for a message that is being created for `topic`; its consumers continue this trace.
/// If spans are exported, it is the context of a new `create` span, because the batch that sends the message
/// later may be in another trace. Otherwise it is that of the current span.
pub fn created(
    topic: &str,
    message_id: &dyn Display,
    event_type: &str,
) -> BTreeMap<String, String> {
    tracing::debug!(tercet.message.id = %message_id, event_type, "event created");
    let Some(tracer) = TRACER.get() else {
        return propagation::current_headers();
    };
    let parent = Span::current().context();
    let mut span = tracer
        .span_builder(format!("create {topic}"))
        .with_kind(SpanKind::Producer)
        .with_attributes([
            KeyValue::new("messaging.system", "kafka"),
            KeyValue::new("messaging.operation.name", "create"),
            KeyValue::new("messaging.operation.type", "create"),
            KeyValue::new("messaging.destination.name", topic.to_owned()),
            KeyValue::new("messaging.message.id", message_id.to_string()),
            KeyValue::new("cloudevents.event_type", event_type.to_owned()),
        ])
        .start_with_context(tracer, &parent);
    span.end();
    propagation::headers_of(&parent.with_remote_span_context(span.span_context().clone()))
}
