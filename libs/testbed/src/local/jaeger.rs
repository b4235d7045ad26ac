use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use nix::sys::signal::Signal;
use tempfile::TempDir;
use tokio::net::TcpStream;

use super::daemon::Daemon;
use super::{docker, free_port, programs};
use crate::process::Ready;

/// As in docker-compose.yml.
const IMAGE: &str = "jaegertracing/jaeger:2.13.0";
const NO_JAEGER_WITH_PAGE: &str = "Jaeger is not on PATH, and Docker is not running: start Docker, or put \
    jaeger 2 on PATH (https://www.jaegertracing.io/download)";
const READY_WITHIN: Duration = Duration::from_secs(30);
/// Kept in memory. More than any test or demo has.
const TRACES_MAX: u32 = 20_000;

/// A private Jaeger, which receives spans by OTLP over gRPC and has a query API. It keeps them in memory. The drop
/// stops it and waits until it has exited.
#[derive(Debug)]
pub struct LocalJaeger {
    otlp: String,
    query: String,
    // Dropped in this order: the server stops before its folder is removed.
    _server: Daemon,
    _folder: TempDir,
}

impl LocalJaeger {
    /// Checks that Jaeger is installed: on PATH, or in Tercet's cache (`scripts/setup.sh jaeger`).
    ///
    /// # Errors
    /// It is not. The error says how to install it.
    pub fn find() -> anyhow::Result<()> {
        programs::jaeger().map(drop)
    }

    /// Starts it and waits until it accepts spans and queries.
    ///
    /// # Errors
    /// It is not installed, or does not start; the error shows the end of its log.
    pub async fn start() -> anyhow::Result<Self> {
        Self::start_with(|settings| settings).await
    }

    /// The same with a changed configuration file.
    pub async fn start_with(adjust: impl FnOnce(String) -> String) -> anyhow::Result<Self> {
        Self::start_program(&programs::jaeger()?, free_port(), adjust).await
    }

    /// Starts it with its web page on `port`: the one on PATH, or else in Docker. The one in Tercet's cache has no page.
    ///
    /// # Errors
    /// There is neither, or it does not start.
    pub async fn start_with_page(port: u16) -> anyhow::Result<Self> {
        if let Some(program) = programs::on_path("jaeger") {
            return Self::start_program(&program, port, |settings| settings).await;
        }
        ensure!(docker::is_running().await, NO_JAEGER_WITH_PAGE);
        let (folder, otlp) = (TempDir::with_prefix("tercet-jaeger-")?, free_port());
        let ports = [docker::publish(otlp, 4317), docker::publish(port, 16_686)];
        let server = docker::start(IMAGE, &ports, &[], folder.path()).await?;
        Self::when_ready(server, folder, otlp, port).await
    }

    async fn start_program(
        program: &Path,
        query: u16,
        adjust: impl FnOnce(String) -> String,
    ) -> anyhow::Result<Self> {
        let (folder, otlp) = (TempDir::with_prefix("tercet-jaeger-")?, free_port());
        let config = folder.path().join("jaeger.yaml");
        std::fs::write(&config, adjust(settings(otlp, query, free_port())))?;

        let mut command = Command::new(program);
        command.arg("--config").arg(&config);
        command.current_dir(folder.path());
        // SIGKILL: it has no data to save, and its graceful shutdown takes ten seconds.
        let server = Daemon::start("Jaeger", command, folder.path(), Signal::SIGKILL)?;
        Self::when_ready(server, folder, otlp, query).await
    }

    async fn when_ready(
        mut server: Daemon,
        folder: TempDir,
        otlp: u16,
        query: u16,
    ) -> anyhow::Result<Self> {
        let query_api = Ready::Http {
            address: ([127, 0, 0, 1], query).into(),
            path: "/api/v3/services".to_owned(),
        };
        server
            .wait_ready(READY_WITHIN, async || {
                query_api.probe().await?;
                let otlp = TcpStream::connect(("127.0.0.1", otlp)).await;
                otlp.map(drop).map_err(|error| error.to_string())
            })
            .await?;
        Ok(Self {
            otlp: format!("http://127.0.0.1:{otlp}"),
            query: format!("http://127.0.0.1:{query}"),
            _server: server,
            _folder: folder,
        })
    }

    /// The value of `OTEL_EXPORTER_OTLP_ENDPOINT`.
    pub fn otlp_url(&self) -> &str {
        &self.otlp
    }

    /// The URL of its web page and of its query API: `/api/traces/{trace id}`.
    pub fn query_url(&self) -> &str {
        &self.query
    }
}

fn settings(otlp: u16, query: u16, query_grpc: u16) -> String {
    format!(
        "service:
  extensions: [jaeger_storage, jaeger_query]
  pipelines:
    traces:
      receivers: [otlp]
      exporters: [jaeger_storage_exporter]
  telemetry:
    metrics:
      level: none
extensions:
  jaeger_storage:
    backends:
      memory:
        memory:
          max_traces: {TRACES_MAX}
  jaeger_query:
    storage:
      traces: memory
    http:
      endpoint: 127.0.0.1:{query}
    grpc:
      endpoint: 127.0.0.1:{query_grpc}
receivers:
  otlp:
    protocols:
      grpc:
        endpoint: 127.0.0.1:{otlp}
exporters:
  jaeger_storage_exporter:
    trace_storage: memory
"
    )
}
