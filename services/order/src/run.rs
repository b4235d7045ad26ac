//! Runs the service as a program.

use std::{ffi::OsString, pin::Pin, process::ExitCode};

use tercet_service_kit::program;

use crate::{settings::Settings, startup::build};

/// Runs order-service until it is asked to shut down. `arguments` are as from [`std::env::args_os`]: the first
/// one is the program as the user typed it, for example `tercet serve order`.
pub async fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    boxed(arguments.into_iter().collect()).await
}

/// Boxed and not generic, so that the service is compiled once, in this crate and at its level of optimisation.
fn boxed(arguments: Vec<OsString>) -> Pin<Box<dyn Future<Output = ExitCode>>> {
    let build = async |settings, shutdown| build(&settings, shutdown).await;
    Box::pin(program::run(arguments, Settings::problems, build))
}
