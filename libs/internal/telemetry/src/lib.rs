//! Logs, traces and metrics with OpenTelemetry's standard names.
//!
//! [`init`] sets up all three for a program and returns a [`Guard`] that flushes them. [`propagation`]
//! passes the trace context on: in gRPC metadata, in HTTP headers, and in maps of headers that are stored in
//! rows and sent with Kafka messages. [`spans`] adds attributes that only traces need. [`metrics`] defines the
//! services' metrics and renders them for Prometheus, together with those that libraries define.
//!
//! The settings are the `OTEL_*` variables of the OpenTelemetry specification.
//!
//! - Spans are exported if `OTEL_EXPORTER_OTLP_ENDPOINT` is set, unless `OTEL_SDK_DISABLED=true` or
//!   `OTEL_TRACES_EXPORTER=none`. Without export they still have ids, which every log line and every stored context
//!   contains. So a trace continues behind a service that does not export.
//! - `OTEL_EXPORTER_OTLP_PROTOCOL` is `grpc` (the default) or `http/protobuf`. If spans are exported, any other value,
//!   such as `http/json`, is an error at startup, because the spans would be lost silently.
//! - A span that is marked with `spans::mark_as_poll` begins no trace, unless `OTEL_TRACES_SAMPLER` is set.
//! - A log line inside a span has `trace_id` and all fields of the surrounding spans, so an id is set once, on the
//!   span. A JSON line also has `span_id`. `RUST_LOG` filters log lines, never spans: a service that logs only warnings
//!   still names the order and still continues its callers' traces.
//! - `service.name`, `.namespace`, `.version` and `.instance.id` are set; `OTEL_RESOURCE_ATTRIBUTES` and
//!   `OTEL_SERVICE_NAME` override them.
//! - Only `init` replaces a global meter provider. If the application has set its own before Tercet's first metric,
//!   Tercet's metrics go to that provider, and not to `metrics::render`. If none is set by then, Tercet's is installed.
//!
//! In `main`, on tokio's multi-threaded runtime, before anything logs:
//!
//! ```rust,no_run
//! use std::collections::BTreeMap;
//!
//! use tercet_telemetry::{InitError, LogFormat, init, propagation};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), InitError> {
//!     let _telemetry = init("order-service", "orders-1", LogFormat::Json)?;
//!     reserve_stock("order-7", &BTreeMap::new());
//!     Ok(())
//! }
//!
//! fn reserve_stock(id: &str, stored_headers: &BTreeMap<String, String>) {
//!     let span = tracing::info_span!("reserve_stock", tercet.order.id = %id);
//!     propagation::set_parent(&span, stored_headers);       // before the span is entered
//!     let _entered = span.enter();
//!     let headers = propagation::current_headers();         // inside the span: to store, or to send
//! }
//! ```

#![warn(missing_docs)]

mod init;
pub mod metrics;
mod panics;
pub mod propagation;
pub mod spans;

pub use init::{Guard, InitError, LogFormat, init};
pub use panics::log_panics;
