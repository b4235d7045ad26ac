//! One trace for each order. Its context travels as a W3C `traceparent`: in gRPC
//! and Kafka headers, and in each row that stands for later work.

use std::collections::HashMap;
use std::env;
use std::io::{self, IsTerminal};

use anyhow::{Context, Result};
use opentelemetry::{propagation::TextMapPropagator, trace::TracerProvider};
use opentelemetry_otlp::SpanExporter;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use tracing::{Level, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::filter::{LevelFilter, Targets, filter_fn};
use tracing_subscriber::{fmt, prelude::*};

pub const HEADER: &str = "traceparent";

/// Logs to stderr, and exports spans if the environment names a collector. Shutting
/// the result down exports the last ones.
pub fn init(program: &'static str) -> Result<SdkTracerProvider> {
    let resource = Resource::builder().with_service_name(program).build();
    let mut provider = SdkTracerProvider::builder().with_resource(resource);
    if env::var("OTEL_EXPORTER_OTLP_ENDPOINT").is_ok() {
        let exporter = SpanExporter::builder().with_tonic().build()?;
        provider = provider.with_batch_exporter(exporter);
    }
    let provider = provider.build();

    let levels = env::var("RUST_LOG").ok().filter(|text| !text.is_empty());
    let levels: Targets = (levels.as_deref().unwrap_or("info").parse())
        .context("RUST_LOG must be like warn, or info,sqlx=debug")?;
    // Any word is a valid name of a module, so a typo must not hide the warnings.
    let others = levels.default_level().unwrap_or(LevelFilter::WARN);
    let levels = levels.with_default(others);

    // RUST_LOG chooses only the log lines, so a quiet program still has its spans.
    let filter = filter_fn(move |item| {
        if item.is_span() {
            return *item.level() <= Level::INFO;
        }
        levels.would_enable(item.target(), item.level())
    });

    let log = fmt::layer().with_ansi(io::stderr().is_terminal());
    tracing_subscriber::registry()
        .with(filter)
        .with(log.with_writer(io::stderr))
        .with(tracing_opentelemetry::layer().with_tracer(provider.tracer(program)))
        .try_init()?;
    Ok(provider)
}

/// Returns the `traceparent` of the current span. It is empty outside a trace.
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
