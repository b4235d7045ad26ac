use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;
use tempfile::TempDir;
use tokio::net::TcpStream;

use super::daemon::Daemon;
use super::{free_port, programs};
use crate::process::Ready;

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
    /// Checks that Jaeger is installed: on PATH, or in Tercet's cache (`tools/setup.sh jaeger`).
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
        let program = programs::jaeger()?;
        let folder = tempfile::Builder::new()
            .prefix("tercet-jaeger-")
            .tempdir()?;
        let (otlp, query, query_grpc) = (free_port(), free_port(), free_port());
        let config = folder.path().join("jaeger.yaml");
        std::fs::write(&config, adjust(settings(otlp, query, query_grpc)))?;

        let mut command = Command::new(&program);
        command.arg("--config").arg(&config);
        command.current_dir(folder.path());
        // SIGKILL: it has no data to save, and its graceful shutdown takes ten seconds.
        let mut server = Daemon::start("Jaeger", command, folder.path(), Signal::SIGKILL)?;
        let query_api = Ready::Http {
            address: ([127, 0, 0, 1], query).into(),
            path: "/api/services".to_owned(),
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
