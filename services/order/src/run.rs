//! Runs the service as a program.

use std::{ffi::OsString, process::ExitCode};

use tercet_service_kit::program;

use crate::{layers::settings::Settings, startup::build};

/// Runs order-service until it is asked to shut down. `arguments` are as from [`std::env::args_os`]: the first
/// one is the program as the user typed it, for example `tercet serve order`.
pub async fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let build = async |settings, shutdown| build(&settings, shutdown).await;
    program::run(arguments, Settings::problems, build).await
}
