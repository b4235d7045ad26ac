//! One trace for each order. Its context travels as a W3C `traceparent`: in gRPC
//! and Kafka headers, and in each row that stands for later work.

use std::collections::HashMap;
use std::{env, io};

use anyhow::Result;
use opentelemetry::{propagation::TextMapPropagator, trace::TracerProvider};
use opentelemetry_otlp::SpanExporter;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use tracing::{Span, level_filters::LevelFilter};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::{fmt, prelude::*};

pub const HEADER: &str = "traceparent";

/// Logs to stderr, and exports spans if the environment names a collector.
pub fn init(program: &'static str) -> Result<()> {
    let resource = Resource::builder().with_service_name(program).build();
    let mut provider = SdkTracerProvider::builder().with_resource(resource);
    if env::var("OTEL_EXPORTER_OTLP_ENDPOINT").is_ok() {
        let exporter = SpanExporter::builder().with_tonic().build()?;
        provider = provider.with_batch_exporter(exporter);
    }
    let tracer = provider.build().tracer(program);

    tracing_subscriber::registry()
        .with(LevelFilter::INFO)
        .with(fmt::layer().with_writer(io::stderr))
        .with(tracing_opentelemetry::layer().with_tracer(tracer))
        .try_init()?;
    Ok(())
}

/// The `traceparent` of the current span. It is empty outside a trace.
pub fn current() -> String {
    let mut headers = HashMap::new();
    let context = Span::current().context();
    TraceContextPropagator::new().inject_context(&context, &mut headers);
    headers.remove(HEADER).unwrap_or_default()
}

/// Makes `span` a child of the span that `traceparent` names.
pub fn resume(traceparent: &str, span: Span) -> Span {
    let headers = HashMap::from([(HEADER.to_owned(), traceparent.to_owned())]);
    // This fails if tracing is off, which is no reason to stop an order.
    let _ = span.set_parent(TraceContextPropagator::new().extract(&headers));
    span
}
