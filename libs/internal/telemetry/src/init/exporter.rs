//! Sends spans by OTLP with the present credentials, and logs when that begins and ends to fail.

use std::sync::atomic::{AtomicBool, Ordering};

use opentelemetry_otlp::{WithExportConfig as _, WithHttpConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::{
    Resource,
    error::{OTelSdkError, OTelSdkResult},
    trace::{SpanData, SpanExporter},
};
use tercet_connect::{Invalid, Reloading, grpc, http};
use tokio::runtime::Handle;
use tonic::metadata::MetadataMap;

use super::collector::{Collector, Protocol};

#[derive(Debug)]
pub(super) struct Exporter {
    collector: Collector,
    otlp: Reloading<opentelemetry_otlp::SpanExporter>,
    runtime: Handle,
    is_failing: AtomicBool,
}

impl Exporter {
    pub(super) fn new(collector: Collector, resource: Resource) -> Result<Self, Invalid> {
        let copy = collector.clone();
        Ok(Self {
            otlp: Reloading::new(collector.files(), move || otlp(&copy, &resource))?,
            collector,
            runtime: Handle::current(),
            is_failing: AtomicBool::new(false),
        })
    }

    /// The OTLP exporter does not return the cause of a failed connection.
    fn explain(&self, error: &OTelSdkError) -> String {
        let Collector { url, tls, .. } = &self.collector;
        let address = url.host_str().zip(url.port_or_known_default());
        address
            .filter(|_| url.scheme() == "https")
            .and_then(|(host, port)| tls.diagnose(&format!("{host}:{port}")))
            .unwrap_or_else(|| {
                let endpoint = tls.names().address;
                format!("{error}; check {endpoint}, OTEL_EXPORTER_OTLP_PROTOCOL and OTEL_EXPORTER_OTLP_HEADERS")
            })
    }
}

impl SpanExporter for Exporter {
    /// Runs on the batch processor's own thread, which may block and has no runtime.
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let result = self
            .runtime
            .block_on(async { self.otlp.get().export(batch).await });
        match (
            &result,
            self.is_failing.swap(result.is_err(), Ordering::Relaxed),
        ) {
            (Err(error), false) => {
                let error = self.explain(error);
                tracing::warn!(error, "trace export failed, dropping spans");
            }
            (Ok(()), true) => tracing::info!("trace export resumed"),
            _ => {}
        }
        result
    }
}

fn otlp(
    collector: &Collector,
    resource: &Resource,
) -> Result<opentelemetry_otlp::SpanExporter, Invalid> {
    let Collector {
        url, tls, timeout, ..
    } = collector;
    let (builder, headers) = (
        opentelemetry_otlp::SpanExporter::builder(),
        collector.headers()?,
    );
    let built = match collector.protocol {
        Protocol::Grpc => {
            let channel = grpc::channel(url.as_str(), tls, |it| {
                it.timeout(*timeout).connect_timeout(*timeout)
            })
            .map_err(|error| Invalid::new(tls.names().address, error))?;
            builder
                .with_tonic()
                .with_channel(channel)
                .with_metadata(MetadataMap::from_headers(headers))
                .build()
        }
        Protocol::Http => {
            let client =
                http::client(url, tls, |it| it.timeout(*timeout).default_headers(headers))?;
            builder
                .with_http()
                .with_endpoint(url.as_str())
                .with_http_client(client)
                .build()
        }
    };
    let mut exporter = built.map_err(|error| Invalid::new("OTEL_EXPORTER_OTLP_*", error))?;
    exporter.set_resource(resource);
    Ok(exporter)
}
