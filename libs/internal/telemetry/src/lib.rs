//! Logs, traces and metrics with OpenTelemetry's standard names.
//!
//! [`init`] sets up all three for a program and returns a [`Guard`] that flushes them. [`propagation`]
//! passes the trace context on: in gRPC metadata, in HTTP headers, and in maps of headers that are stored in
//! rows and sent with Kafka messages. [`spans`] adds attributes that only traces need. [`metrics`] defines the
//! services' metrics and renders them for Prometheus, together with those that libraries define.
//!
//! The settings are the `OTEL_*` variables of the OpenTelemetry specification. Without
//! `OTEL_EXPORTER_OTLP_ENDPOINT` or `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` nothing is exported. Spans still have ids
//! then, so log lines and stored contexts contain the trace's id.

#![warn(missing_docs)]

mod init;
pub mod metrics;
mod panics;
pub mod propagation;
pub mod spans;

pub use init::{Guard, InitError, LogFormat, init};
pub use panics::log_panics;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
