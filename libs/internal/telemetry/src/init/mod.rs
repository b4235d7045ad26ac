//! Sets up logs, traces and metrics for one program.

mod collector;
mod exporter;
mod lines;
mod resource;
mod sampler;

use std::time::Duration;

use opentelemetry::global;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_otlp::ExporterBuildError;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tercet_connect::{Invalid, Variables};
use tracing::Metadata;
use tracing::subscriber::SetGlobalDefaultError;
use tracing_subscriber::filter::{FilterExt, LevelFilter, ParseError, filter_fn};
use tracing_subscriber::fmt::format::JsonFields;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::{EnvFilter, Layer, fmt};

use self::{collector::Collector, exporter::Exporter};
use crate::metrics::definitions::BUILD_INFO;
use crate::{metrics, spans};

/// The time to export the last spans. An unreachable collector must not delay the exit for longer.
const FLUSH_WITHIN: Duration = Duration::from_secs(3);
/// `service.namespace`, and the name of the tracer.
const NAMESPACE: &str = "tercet";

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum LogFormat {
    /// One JSON object per line.
    #[default]
    Json,
    /// Text, for a terminal.
    Pretty,
}

/// Why telemetry cannot be set up.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InitError {
    /// `RUST_LOG` cannot be parsed.
    #[error("RUST_LOG is not a valid log filter")]
    Filter(#[source] ParseError),
    /// The variable asks for a protocol that is not supported.
    #[error("OTEL_EXPORTER_OTLP_PROTOCOL is {0}, but only grpc and http/protobuf are supported")]
    Protocol(String),
    /// The `OTEL_EXPORTER_OTLP_*` variables are not valid.
    #[error("cannot set up the OTLP exporter")]
    Exporter(#[from] ExporterBuildError),
    /// A variable, or the file that it names, is not valid.
    #[error(transparent)]
    Variable(#[from] Invalid),
    /// It was already set up in this process.
    #[error("telemetry is already set up")]
    Twice(#[from] SetGlobalDefaultError),
}

impl InitError {
    /// Always false: these are errors in the variables or in the program.
    pub fn is_transient(&self) -> bool {
        false
    }
}

/// Flushes the last spans when dropped. Keep it until the program exits.
#[derive(Debug)]
#[must_use]
pub struct Guard {
    provider: SdkTracerProvider,
}

impl Guard {
    /// Exports the last spans, within 3 s. Dropping the guard does the same.
    pub fn shutdown(self) {
        drop(self);
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        if let Err(error) = self.provider.shutdown_with_timeout(FLUSH_WITHIN) {
            tracing::warn!(%error, "cannot export the last spans");
        }
    }
}

/// Sets up telemetry: logs to stdout, filtered by `RUST_LOG` (default `info`); spans to
/// `OTEL_EXPORTER_OTLP_ENDPOINT`, if that is set and `OTEL_SDK_DISABLED` is not `true`; metrics to
/// [`metrics::render`]. Call it inside a multi-threaded tokio runtime: the exporter uses it, also while the
/// [`Guard`] waits.
///
/// `instance_id` distinguishes the instances of a service: `service.instance.id`.
///
/// # Errors
/// A variable is not valid, or telemetry is already set up.
pub fn init(
    service: &'static str,
    instance_id: &str,
    format: LogFormat,
) -> Result<Guard, InitError> {
    let variables = Variables::from_env();
    let variable = |name: &str| variables.get(name).map(str::to_owned);
    let filter = match variable(EnvFilter::DEFAULT_ENV) {
        Some(given) => EnvFilter::builder()
            .parse(given)
            .map_err(InitError::Filter)?,
        None => EnvFilter::new("info"),
    };
    let resource = resource::of(service, instance_id, variable);
    metrics::install(&resource);
    global::set_text_map_propagator(TraceContextPropagator::new());
    let collector = Collector::read(&variables)?;
    let exports = collector.is_some();
    // Without an exporter, spans still have ids for logs and stored contexts.
    let mut provider = SdkTracerProvider::builder().with_resource(resource.clone());
    if variable("OTEL_TRACES_SAMPLER").is_none() {
        provider = provider.with_sampler(sampler::WithoutPolls);
    }
    if let Some(collector) = collector {
        provider = provider.with_batch_exporter(Exporter::new(collector, resource)?);
    }
    let provider = provider.build();
    let tracer = provider.tracer(NAMESPACE);
    if exports {
        // Libraries use the global provider. Without this it is a no-op.
        global::set_tracer_provider(provider.clone());
        spans::install(tracer.clone());
    }

    let logs = match format {
        LogFormat::Json => fmt::layer()
            .fmt_fields(JsonFields::new())
            .event_format(lines::Json::default())
            .boxed(),
        LogFormat::Pretty => fmt::layer()
            .with_ansi(false)
            .event_format(lines::Pretty::default())
            .boxed(),
    };
    // The SDK logs each failed export. `Exporter` logs the first one.
    let is_not_repeated = filter_fn(|it| it.name() != "BatchSpanProcessor.ExportError");
    // RUST_LOG filters log lines only. Without the spans, the remaining lines would lose their ids, and the
    // callers' traces would end here.
    let kept = |what: fn(&Metadata<'_>) -> bool| {
        let is_kept = move |it: &Metadata<'_>| *it.level() <= LevelFilter::INFO && what(it);
        filter_fn(is_kept).with_max_level_hint(LevelFilter::INFO)
    };
    // Exported traces contain the log lines, too. Source location, thread and idle time have no standard
    // attribute names, and would double the cost.
    let traced = if exports { is_anything } else { is_span };
    let traces = tracing_opentelemetry::layer()
        .with_location(false)
        .with_threads(false)
        .with_target(false)
        .with_tracked_inactivity(false)
        .with_tracer(tracer);
    let subscriber = tracing_subscriber::registry()
        .with(traces.with_filter(kept(traced)))
        .with(logs.with_filter(filter.and(is_not_repeated).or(kept(is_span))));
    // Not `try_init`: it also subscribes to the `log` crate, and each of those records that is filtered out
    // disables the thread's next span, because the layers' filters keep the result.
    tracing::subscriber::set_global_default(subscriber)?;
    BUILD_INFO.record(
        1.0,
        &[("service_name", service), ("version", resource::VERSION)],
    );
    if resource::IS_UNOPTIMISED {
        tracing::warn!(
            "unoptimised build, not for production or benchmarks: use `docker build`, or TERCET_PROFILE=release for Compose"
        );
    }
    Ok(Guard { provider })
}

fn is_span(metadata: &Metadata<'_>) -> bool {
    metadata.is_span()
}

fn is_anything(_: &Metadata<'_>) -> bool {
    true
}
