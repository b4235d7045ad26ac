//! A service as a program: its settings, telemetry, then the service until it is shut down.
//!
//! ```no_run
//! use std::{io::Error, process::ExitCode};
//!
//! use tercet_service_kit::{program, server::{ErrorDomain, GrpcServer}, shutdown::Shutdown, startup::Application};
//!
//! tercet_service_kit::service_settings! {
//!     /// Returns what it is sent.
//!     pub struct Settings for "echo-service" {
//!         prefix: "ECHO",
//!         grpc_addr: "127.0.0.1:50060",
//!         admin_addr: "127.0.0.1:9160",
//!         database_url: "postgres://echo_service:echo_service@127.0.0.1:5432/echo",
//!         migrate_url: "postgres://echo_owner:echo_owner@127.0.0.1:5432/echo",
//!         database_connections: 16 of 2..,
//!     }
//!
//!     /// Added to each answer.
//!     #[arg(long, env = "ECHO_GREETING", default_value = "")]
//!     pub greeting: String,
//! }
//!
//! async fn build(settings: Settings, shutdown: Shutdown) -> Result<Option<Application>, Error> {
//!     let startup = settings.begin(shutdown).await?;
//!     Ok(Some(startup.serve(GrpcServer::new(ErrorDomain::new("example.com")))?))
//! }
//!
//! #[tokio::main]
//! async fn main() -> ExitCode {
//!     program::run(std::env::args_os(), |_| Vec::new(), build).await
//! }
//! ```

use std::{error::Error, ffi::OsString, net::SocketAddr, process::ExitCode, time::Duration};

use tercet_error_chain::chain;
use tercet_telemetry::LogFormat;

use crate::{admin_http, settings, shutdown::Shutdown, startup::Application};

/// The settings of a service. [`service_settings!`](crate::service_settings) implements it.
pub trait ServiceSettings: clap::Parser {
    /// The service's name, for example `order-service`.
    const NAME: &'static str;

    /// Sets the defaults that depend on other settings.
    fn complete(&mut self) {}

    /// The settings that every program has.
    fn process(&self) -> Process<'_>;
}

/// The settings that every program has.
#[derive(Debug, Clone, Copy)]
pub struct Process<'a> {
    /// A command to run instead of serving.
    pub command: Option<Command>,
    /// The address of `/metrics`, `/healthz` and `/readyz`.
    pub admin_addr: SocketAddr,
    /// The name of this process.
    pub instance_id: &'a str,
    /// The format of its log.
    pub log_format: LogFormat,
    /// The time limit of a graceful shutdown.
    pub shutdown_grace: Duration,
}

/// A command to run instead of serving.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::Subcommand)]
pub enum Command {
    /// Check whether a running service is ready; exit code 0 if it is
    Healthcheck,
}

/// Runs a service until it is asked to shut down, and returns the exit code of the process.
///
/// `arguments` are as from [`std::env::args_os`]. The first one is the program as the user typed it, which help and
/// errors show. `check` returns the problems of the settings as a whole. `build` starts the service; it returns `None`
/// if there is nothing to run.
pub async fn run<S: ServiceSettings, E: Error>(
    arguments: impl IntoIterator<Item = OsString>,
    check: impl FnOnce(&S) -> Vec<String>,
    build: impl AsyncFnOnce(S, Shutdown) -> Result<Option<Application>, E>,
) -> ExitCode {
    let mut settings: S = match settings::parse_service(arguments, check) {
        Ok(settings) => settings,
        Err(exit_code) => return exit_code,
    };
    settings.complete();
    let process = settings.process();
    if let Some(Command::Healthcheck) = process.command {
        return admin_http::healthcheck(process.admin_addr).await;
    }
    let telemetry = tercet_telemetry::init(S::NAME, process.instance_id, process.log_format);
    let _flushed_when_dropped = match telemetry {
        Ok(guard) => guard,
        Err(error) => {
            eprintln!("{}: {}", S::NAME, chain(&error));
            return ExitCode::FAILURE;
        }
    };
    tercet_telemetry::log_panics();
    // A service has one database, so the port is enough, and works without DNS.
    tercet_postgres_liveness::match_servers_by_port();
    let grace = process.shutdown_grace;
    match serve(settings, grace, build).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(error, "{} stopped", S::NAME);
            ExitCode::FAILURE
        }
    }
}

async fn serve<S, E: Error>(
    settings: S,
    grace: Duration,
    build: impl AsyncFnOnce(S, Shutdown) -> Result<Option<Application>, E>,
) -> Result<(), String> {
    let shutdown = Shutdown::on_signals(grace)
        .map_err(|error| format!("cannot listen for SIGTERM and SIGINT: {}", chain(&error)))?;
    let application = build(settings, shutdown).await;
    match application.map_err(|error| format!("cannot start: {}", chain(&error)))? {
        Some(application) => application.run().await.map_err(|error| chain(&error)),
        None => Ok(()),
    }
}
