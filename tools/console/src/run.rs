//! `tercet console`: from its arguments to its exit code.

use std::{process::ExitCode, time::Duration};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use serde_json::json;
use tercet_client::{
    admin::Remotes,
    failure::{Exit, Failure},
    probe,
    remote::Remote,
    screen::Screen,
    settings::Global,
};
use tercet_connect::{Variables, tls::ServerTls};
use tercet_service_kit::{admin_http::healthcheck, shutdown::Shutdown};
use tercet_telemetry::LogFormat;

use crate::{Server, Settings};

/// The arguments of `tercet console`.
#[derive(Debug, Args)]
#[command(after_help = "\
If the services have authentication on, each person signs in with their own token. The console never sends
TERCET_TOKEN. CONSOLE_TLS_CERT_FILE and CONSOLE_TLS_KEY_FILE turn on HTTPS. CONSOLE_PATH_PREFIX serves the pages
below a path, such as /tercet. With TERCET_SAGAS_URL it has only the saga pages, for your own orchestrator.
Beyond the loopback it requires a token and HTTPS, unless AUTH_INSECURE is unauthenticated or plaintext-tokens.
More: tercet explain console")]
pub struct Arguments {
    #[command(flatten)]
    settings: Settings,
    /// Log format: json or pretty
    #[arg(long, env = "LOG_FORMAT", default_value = "json")]
    log_format: LogFormat,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check whether a running console answers; exit code 0 if it does
    Healthcheck,
}

impl Arguments {
    /// Serves until SIGTERM or SIGINT.
    pub async fn run(mut self, global: &Global, screen: &Screen) -> Result<ExitCode, Failure> {
        if let Some(Command::Healthcheck) = self.command {
            if ServerTls::read(&Variables::from_env(), "CONSOLE_TLS", "http/1.1")
                .is_ok_and(|it| it.is_some())
            {
                // Its certificate is not for this address, so only the port is checked.
                let listens =
                    probe::connect(&self.settings.addr.to_string(), global.timeout()).await;
                return listens
                    .map(|()| ExitCode::SUCCESS)
                    .map_err(|why| Failure::new(Exit::Failed, why));
            }
            return Ok(healthcheck(self.settings.addr).await);
        }
        let telemetry = tercet_telemetry::init("console", "console", self.log_format);
        let _flushed_on_drop = telemetry.context("cannot set up logs and traces")?;
        let shutdown = Shutdown::on_signals(Duration::ZERO).context("cannot listen for signals")?;
        let own = Remote::own_orchestrator(global)?;
        self.settings.has_only_sagas = own.is_some();
        let remotes = match own {
            Some(own) => Remotes::from_fn(|_| own.clone()),
            None => Remotes::connect(global)?,
        };
        let server = Server::bind(self.settings, remotes, global.timeout()).await?;
        let url = server.url().to_owned();
        screen.next(&json!({ "url": url }), |_, _| format!("console: {url}"));
        server
            .run(shutdown.begun())
            .await
            .context("the console stopped")?;
        Ok(ExitCode::SUCCESS)
    }
}
