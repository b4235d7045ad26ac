//! The HTTP endpoints for operation: `/metrics`, `/healthz`, `/readyz`.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde::Serialize;
use tercet_telemetry::metrics::Gauge;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::shutdown::Shutdown;
use crate::work::Board;

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Only the status line is needed.
const PROBE_BYTES_MAX: u64 = 4096;
/// The time for running requests to finish at shutdown. An idle connection must not delay it for longer.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

static READINESS_CHECK: Gauge = Gauge::new(
    "tercet.readiness_check",
    "",
    "A check of /readyz: 1 if it passes",
);

/// The service's readiness checks by name. All clones share them.
#[derive(Debug, Clone)]
pub struct Readiness {
    checks: Arc<Mutex<BTreeMap<&'static str, Check>>>,
    changed: watch::Sender<()>,
    pub(crate) board: Board,
}

// The channel holds no value that a panic could leave inconsistent.
impl std::panic::UnwindSafe for Readiness {}
impl std::panic::RefUnwindSafe for Readiness {}

impl Readiness {
    /// Not ready until each check in `names` has been set to `Ok`.
    pub fn new(names: impl IntoIterator<Item = &'static str>) -> Self {
        let starting = names
            .into_iter()
            .map(|name| (name, Check::new(name, Err("starting".to_owned()), true)))
            .collect();
        Self {
            checks: Arc::new(Mutex::new(starting)),
            changed: watch::Sender::new(()),
            board: Board::default(),
        }
    }

    /// Sets a check, and logs a change.
    pub fn set(&self, name: &'static str, state: Result<(), String>) {
        self.update(&Check::new(name, state, true));
    }

    /// Like [`set`](Self::set), for something without which the service can still take requests.
    pub fn set_optional(&self, name: &'static str, state: Result<(), String>) {
        self.update(&Check::new(name, state, false));
    }

    fn update(&self, check: &Check) {
        let mut checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        if checks.insert(check.name, check.clone()).as_ref() == Some(check) {
            return;
        }
        self.changed.send_replace(());
        match &check.reason {
            None => tracing::info!(check = check.name, "ready"),
            Some(reason) if check.required => {
                tracing::warn!(check = check.name, reason, "not ready");
            }
            Some(reason) => tracing::warn!(check = check.name, reason, "degraded"),
        }
    }

    /// Whether all checks are `Ok`, except the optional ones.
    pub fn is_ready(&self) -> bool {
        self.report().ready
    }

    /// Is notified whenever a check has changed.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// The checks that are not `Ok`, as `name: reason`.
    pub fn failed_checks(&self) -> Vec<String> {
        let describe = |check: Check| Some(format!("{}: {}", check.name, check.reason?));
        let checks = self.report().checks.into_iter();
        checks.filter_map(describe).collect()
    }

    fn report(&self) -> Report {
        let checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        Report {
            ready: checks.values().all(|check| check.ready || !check.required),
            checks: checks.values().cloned().collect(),
        }
    }
}

#[derive(Serialize)]
struct Report {
    ready: bool,
    checks: Vec<Check>,
}

#[derive(Serialize)]
struct ReadyzBody {
    #[serde(flatten)]
    report: Report,
    work: Vec<WorkEntry>,
}

#[derive(Serialize)]
struct WorkEntry {
    name: String,
    seconds_since_success: Option<u64>,
    last_error: Option<String>,
    #[serde(flatten)]
    rounds: Option<WorkRounds>,
}

#[derive(Serialize)]
struct WorkRounds {
    rounds: u64,
    round_seconds: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Check {
    name: &'static str,
    ready: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    required: bool,
}

impl Check {
    fn new(name: &'static str, state: Result<(), String>, required: bool) -> Self {
        Self {
            name,
            ready: state.is_ok(),
            reason: state.err(),
            required,
        }
    }
}

/// Serves until [`Shutdown::workers`]. `/readyz` returns 503 as soon as the shutdown has begun.
///
/// # Errors
/// The listener fails.
pub async fn serve(
    listener: TcpListener,
    readiness: Readiness,
    shutdown: Shutdown,
) -> std::io::Result<()> {
    let router = Router::new()
        .route("/healthz", get(async || "ok\n"))
        .route("/readyz", get(readyz))
        .route("/metrics", get(metrics))
        .with_state(readiness.clone());
    let workers = shutdown.workers();
    let serving = axum::serve(listener, router)
        .with_graceful_shutdown(workers.clone().cancelled_owned())
        .into_future();
    let not_ready = async {
        shutdown.begun().cancelled().await;
        readiness.set("shutdown", Err("shutting down".to_owned()));
        std::future::pending::<()>().await;
    };
    let drain_timeout = async {
        workers.cancelled().await;
        tokio::time::sleep(DRAIN_TIMEOUT).await;
    };
    tokio::select! {
        served = serving => served,
        () = not_ready => Ok(()),
        () = drain_timeout => Ok(()),
    }
}

/// `/readyz?all` also fails for an optional check, except for each that `&exclude=NAME` names.
async fn readyz(State(readiness): State<Readiness>, RawQuery(query): RawQuery) -> Response {
    let report = readiness.report();
    let has = |part: &str| {
        query
            .iter()
            .flat_map(|it| it.split('&'))
            .any(|it| it == part)
    };
    let counts = |check: &Check| !check.ready && !has(&format!("exclude={}", check.name));
    let is_degraded = report.checks.iter().any(counts);
    let status = if report.ready && !(is_degraded && has("all")) {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    let entries = readiness.board.entries().into_iter().map(|it| WorkEntry {
        name: it.name,
        seconds_since_success: it.seconds_since_success,
        last_error: it.last_error,
        rounds: (it.rounds > 0).then_some(WorkRounds {
            rounds: it.rounds,
            round_seconds: it.round_seconds,
        }),
    });
    let work = entries.collect();
    (status, Json(ReadyzBody { report, work })).into_response()
}

async fn metrics(State(readiness): State<Readiness>) -> Response {
    for check in readiness.report().checks {
        READINESS_CHECK.record(f64::from(check.ready), &[("check", check.name)]);
    }
    match tercet_telemetry::metrics::render() {
        Ok((text, content_type)) => ([(header::CONTENT_TYPE, content_type)], text).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot render metrics");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

/// The `healthcheck` command: requests `/readyz` from the service with the admin address `address`. With it an
/// image needs neither a shell nor curl.
pub async fn healthcheck(address: SocketAddr) -> ExitCode {
    match tokio::time::timeout(PROBE_TIMEOUT, probe(address)).await {
        Ok(Ok(answer)) if answer.starts_with("HTTP/1.1 200") => ExitCode::SUCCESS,
        Ok(Ok(answer)) => {
            eprintln!("not ready: {}", answer.lines().last().unwrap_or_default());
            ExitCode::FAILURE
        }
        Ok(Err(error)) => {
            eprintln!("cannot connect to {address}: {error}");
            ExitCode::FAILURE
        }
        Err(_elapsed) => {
            eprintln!("no answer from {address} within {PROBE_TIMEOUT:?}");
            ExitCode::FAILURE
        }
    }
}

async fn probe(address: SocketAddr) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(connectable(address).as_slice()).await?;
    let request = "GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream
        .take(PROBE_BYTES_MAX)
        .read_to_end(&mut answer)
        .await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// Where to connect to a service that listens on `address`: on the loopback, if it listens on all interfaces.
fn connectable(address: SocketAddr) -> Vec<SocketAddr> {
    let ipv4 = SocketAddr::from((Ipv4Addr::LOCALHOST, address.port()));
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => vec![ipv4],
        // A container without IPv6 has no `::1`.
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => {
            vec![(Ipv6Addr::LOCALHOST, address.port()).into(), ipv4]
        }
        _ => vec![address],
    }
}
