//! The program `gateway-sim`: from its arguments to its exit code.

use std::{ffi::OsString, pin::Pin, process::ExitCode};

use anyhow::Context as _;
use clap::Parser as _;
use tercet_service_kit::admin_http::healthcheck;
use tokio_util::sync::CancellationToken;

use crate::{
    settings::{Command, Settings, WebhookSettings},
    startup::build,
};

/// A card processor simulator: a subset of Stripe's HTTP API, with test cards that misbehave on purpose.
#[derive(clap::Parser)]
#[command(
    name = "gateway-sim",
    version,
    after_help = "\
Variables only: GATEWAY_TLS_ADDR, GATEWAY_TLS_CERT_FILE and GATEWAY_TLS_KEY_FILE add an address for https.
GATEWAY_BROWSER_URL is where a customer's browser reaches the page of a challenge."
)]
struct Arguments {
    #[command(flatten)]
    settings: Settings,
    #[command(flatten)]
    webhooks: WebhookSettings,
}

/// Runs the simulator until its process is stopped.
///
/// `arguments` are as from [`std::env::args_os`]. The first one is the program's name as the user
/// typed it, for example `tercet serve gateway-sim`; `--help` and wrong settings show it.
pub async fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    boxed(arguments.into_iter().collect()).await
}

/// Boxed and not generic, so that the simulator is compiled once, in this crate and at its level of optimisation.
fn boxed(arguments: Vec<OsString>) -> Pin<Box<dyn Future<Output = ExitCode> + Send>> {
    Box::pin(parse_and_run(arguments))
}

async fn parse_and_run(arguments: Vec<OsString>) -> ExitCode {
    let Arguments { settings, webhooks } = match Arguments::try_parse_from(arguments) {
        Ok(arguments) => arguments,
        Err(answer) => {
            // Fails only if the output is closed.
            drop(answer.print());
            return u8::try_from(answer.exit_code()).map_or(ExitCode::FAILURE, ExitCode::from);
        }
    };
    if let Some(Command::Healthcheck) = settings.command {
        return healthcheck(settings.addr).await;
    }
    match serve(settings, webhooks).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("gateway-sim: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn serve(settings: Settings, webhooks: WebhookSettings) -> anyhow::Result<()> {
    let (id, format) = (&settings.instance_id, settings.log_format);
    let _flushed_on_drop = tercet_telemetry::init("gateway-sim", id, format)?;
    let application = build(settings).await.context("cannot start")?;
    let application = application.with_webhooks(webhooks);
    tracing::info!(addr = %application.addr(), "gateway-sim listening");
    application.run(CancellationToken::new()).await?;
    Ok(())
}
